using System.Text.RegularExpressions;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

// A follow-up is searched together with the subject of the last question that stood alone. No language model is needed:
//
//   question                       searched as                              why
//   How long is the sabbatical?    the same                                 "sabbatical" heads its answer, and becomes the subject
//   How often can I take it?       How often can I take it? (sabbatical)    a pronoun, and too few words to name a subject
//   Who approves the request?      either                                   both are searched, and the better match is taken
//   When is the office in Ghent    the same                                 it names its own subject
//   closed?

internal sealed record Retrieval(string Query, ReadOnlyMemory<float> Vector, IReadOnlyList<StoredPassage> Hits);

/// <summary>Decides whether a question continues the subject of a conversation.</summary>
internal static partial class FollowUp
{
    /// <summary>A question with a pronoun and at most this many terms cannot stand alone.</summary>
    private const int DependentTermsMax = 2;

    /// <summary>A question with more terms and no pronoun stands alone.</summary>
    private const int EllipticTermsMax = 3;

    private const int SubjectWordsMax = 8;
    private const int ComparedHits = 5;

    /// <param name="subject">Empty at the start of a conversation.</param>
    public static async Task<(Retrieval Reading, bool IsFollowUp)> ResolveAsync(
        string question, string subject, Func<string, Task<Retrieval>> retrieve)
    {
        var language = LanguageOf($"{question} {subject}");
        var (own, earlier) = (language.Terms(question).ToHashSet(), language.Terms(subject).ToHashSet());
        if (earlier.Count == 0 || earlier.IsSubsetOf(own))
        {
            return (await retrieve(question), earlier.Count > 0);
        }
        // After a noun, a pronoun usually refers to that noun.
        var refersBack = Reference().Match(question) is { Success: true } word && language.Terms(question[..word.Index]).Length <= 2
            && !Name().IsMatch(question[..word.Index]);
        var continued = $"{question} ({subject})";
        if (own.Count == 0 || (refersBack && own.Count <= DependentTermsMax))
        {
            return (await retrieve(continued), true);
        }
        var alone = await retrieve(question);
        if (!refersBack && (own.Count > EllipticTermsMax || (language != TextLanguage.German && Name().IsMatch(question))))
        {
            return (alone, false);
        }
        var together = await retrieve(continued);
        var (matchAlone, matchTogether) = (Match(alone.Hits, []), Match(together.Hits, earlier));
        return matchTogether > 0 && matchTogether >= (refersBack ? matchAlone / 2 : matchAlone) ? (together, true) : (alone, false);

        // How many of the question's own terms occur in the best hit about a subject. Those in its headings count twice.
        int Match(IEnumerable<StoredPassage> hits, HashSet<string> about) => (
            from hit in hits.Take(ComparedHits)
            let headings = language.Terms(hit.Passage.Heading)
            let all = language.Terms(hit.Passage.CleanText).Concat(headings).ToHashSet()
            where about.IsSubsetOf(all) || about.Overlaps(headings) || (refersBack && 2 * about.Count(all.Contains) >= about.Count)
            select own.Count(all.Contains) + own.Count(headings.Contains)).DefaultIfEmpty().Max();
    }

    /// <summary>Whether a question has its own words, and a passage with most of them answers it. Otherwise it may be a request.</summary>
    public static bool IsSpecific(string question, bool isMatched) =>
        isMatched && LanguageOf(question).Terms(question).Length > DependentTermsMax;

    /// <summary>Moves the conversation to the subject and the document of the answer, unless the text is a follow-up or a remark.</summary>
    /// <param name="hasWords">Whether the quoted passage has most of the words that were searched.</param>
    public static Conversation Advance(Conversation earlier, string text, Answer answer, bool hasWords, IEnumerable<StoredPassage> hits)
    {
        var (language, best) = (LanguageOf(text), answer.Quotes.FirstOrDefault());
        var terms = language.Terms(text);
        // A few words match some sentence by chance, so they must also be a question or occur in a heading.
        bool[] signs = [!answer.IsUnsure, hasWords && terms.Length > DependentTermsMax, text.AsSpan().ContainsAny("?？؟"),
            terms.Length > EllipticTermsMax, terms.Intersect(language.Terms(best?.Heading ?? "")).Any()];
        if (best is not null && !answer.Context!.IsFollowUp && signs.Count(sign => sign) >= 2)
        {
            earlier = earlier with { Subject = SubjectOf(text, best), Documents = [new(best.Source, best.Path)] };
        }
        var named = hits.Select(hit => new DocumentId(hit.Source, hit.Path)).Distinct().ToLookup(
            file => language.Terms(NameOf(file)).Select(term => terms.Contains(term) ? 1.0 : 0).DefaultIfEmpty().Average());
        var share = named.Select(group => group.Key).DefaultIfEmpty().Max();
        return share == 0 || named[share].Take(2).ToList() is not [var first, ..] files || files.SequenceEqual(earlier.Documents) ? earlier
            : share == 1 ? earlier with { Subject = NameOf(first), Documents = files }
            : earlier with { Documents = [.. earlier.Documents.Take(1).Union(files)] }; // Part of a name may occur by chance.
    }

    public static string NameOf(DocumentId file) => Path.GetFileNameWithoutExtension(file.Path).Replace('_', ' ');

    /// <summary>
    /// The words of a question that occur in the headings of its answer or, if there are none, all but its stop words. The subject thus
    /// holds no text of a document, which could be withdrawn later.
    /// </summary>
    private static string SubjectOf(string question, Quote best)
    {
        var language = LanguageOf(question);
        var terms = language.Terms(question);
        var inHeadings = terms.Intersect(language.Terms(best.Heading)).ToArray();
        return string.Join(' ', language.Find(question, inHeadings.Length > 0 ? inHeadings : terms)
            .Select(token => question.Substring(token.Start, token.Length)).Distinct().Take(SubjectWordsMax));
    }

    private static TextLanguage LanguageOf(string text) => LanguageDetector.Detect(text) ?? TextLanguage.English;

    // English, German, Spanish, French and Chinese. "Is it safe to swim?" and "Gibt es ein Bad?" refer to nothing.
    [GeneratedRegex(
        @"^\W*(and|but|what about|how about|und|aber|y|et)\b|\b(it(?! \w+ to\b)|its|they|them|their|he|him|his|she|her|this|that|these"
        + @"|those|(?<!gibt )es(?= \p{Ll}+\?|\?)|er|ihn|ihm|sie|dies\w*|dort|da(für|von|bei|mit|zu)|eso|esto|él|ella|ellos|sus?|cela|ça)\b"
        + @"|\b((?<!(is|are) )there|ones?|das)\W*$|[它他她这那]",
        RegexOptions.IgnoreCase)]
    private static partial Regex Reference();

    [GeneratedRegex(@"\s(\p{Lu}\w|\d)")]
    private static partial Regex Name();
}
