using System.Text.RegularExpressions;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Answering;

// A question is searched alone, and together with the subject of the last question that stood alone. It is a follow-up only if the
// second search is clearly better. No language model is needed:
//
//   question                       searched as                              why
//   How long is the sabbatical?    the same                                 "sabbatical" heads its answer, and becomes the subject
//   How often can I take it?       How often can I take it? (sabbatical)    alone, it finds nothing as similar
//   Who approves the request?      either                                   a passage about the subject must have its words too
//   What is this?                  the same                                 a heading asks just that
//   When is the office in Ghent    the same                                 it names its own subject
//   closed?

internal sealed record Retrieval(Question Question, ReadOnlyMemory<float> Vector, IReadOnlyList<StoredPassage> Hits);

/// <summary>Decides whether a question continues the subject of a conversation.</summary>
internal static partial class FollowUp
{
    /// <summary>A question with a pronoun and at most this many terms needs none of them in a passage about the subject.</summary>
    private const int DependentTermsMax = 2;

    /// <summary>A question with more terms and no pronoun stands alone.</summary>
    private const int EllipticTermsMax = 3;

    private const int SubjectWordsMax = 8;
    private const int ComparedHits = 5;

    /// <summary>The gain in cosine similarity that makes a search clearly better.</summary>
    private const double GainMin = 0.05;

    /// <summary>Deducted from a passage that a question with a pronoun finds alone, because it may be about anything.</summary>
    private const double PronounPenalty = 0.2;

    /// <summary>Stands in for a similarity that the model cannot measure. Only a heading that repeats the question beats it.</summary>
    private const double UnmeasuredSimilarity = 0.99;

    /// <param name="subject">Empty at the start of a conversation.</param>
    public static async Task<(Retrieval Reading, bool IsFollowUp)> ResolveAsync(
        string question, string subject, Func<string, Task<Retrieval>> retrieve)
    {
        var language = LanguageOf($"{question} {subject}");
        var (own, earlier) = (language.Terms(question).ToHashSet(), language.Terms(subject).ToHashSet());
        // After a noun, a pronoun usually refers to that noun.
        var refersBack = Reference().Match(question) is { Success: true } word && language.Terms(question[..word.Index]).Length <= 2
            && !Name().IsMatch(question[..word.Index]);
        var namesSubject = own.Count > EllipticTermsMax || (own.Count > 0 && language != TextLanguage.German && Name().IsMatch(question));
        var alone = await retrieve(question);
        if (earlier.IsSubsetOf(own) || (namesSubject && !refersBack))
        {
            return (alone, false);
        }
        var together = await retrieve($"{question} ({subject})");
        if (!IsChosenBySubject() && !(KeepsWords() && IsMoreSimilar()))
        {
            return (alone, false);
        }
        // Headings are compared with the question as it was typed. With the subject, it would resemble the previous question.
        var typed = alone.Hits.ToDictionary(hit => hit.Id, hit => hit.QuestionSimilarity);
        var hits = together.Hits.Select(hit => hit with { QuestionSimilarity = typed.GetValueOrDefault(hit.Id) });
        return (together with { Hits = [.. hits] }, true);

        // The sections of several products may each ask "How much does it cost?".
        bool IsChosenBySubject()
        {
            if (alone.Hits.MaxBy(hit => hit.QuestionSimilarity) is not { } best || best.QuestionSimilarity < Ranker.SameQuestionMin)
            {
                return false;
            }
            var same = alone.Hits.Where(hit => hit.Passage.Questions().SequenceEqual(best.Passage.Questions()));
            return same.DistinctBy(SubjectTermsIn).Count() > 1;
        }

        bool KeepsWords()
        {
            if (own.Count == 0 || (refersBack && own.Count <= DependentTermsMax))
            {
                return true;
            }
            var byItself = alone.Hits.Take(ComparedHits).Select(OwnTermsIn).DefaultIfEmpty().Max();
            var withSubject = together.Hits.Take(ComparedHits).Where(IsAboutSubject).Select(OwnTermsIn).DefaultIfEmpty().Max();
            return withSubject > 0 && withSubject >= (refersBack ? byItself / 2 : byItself);
        }

        bool IsMoreSimilar()
        {
            var isMeasured = together.Question.Scoring != Scoring.Words;
            var penalty = refersBack || own.Count == 0 ? PronounPenalty : 0;
            var byItself = alone.Hits.Select(hit => Math.Max(hit.QuestionSimilarity, isMeasured ? hit.Score - penalty : 0));
            // The subject alone finds the previous answer again. An answer to another question therefore needs the words of this one.
            var withSubject = together.Hits
                .Where(hit => IsAboutSubject(hit) && (hit.Passage.Questions().Count == 0 || own.IsSubsetOf(TermsOf(hit))))
                .Select(hit => isMeasured && hit.HasVector ? hit.Score : UnmeasuredSimilarity);
            return withSubject.DefaultIfEmpty().Max() >= byItself.DefaultIfEmpty().Max() + GainMin;
        }

        bool IsAboutSubject(StoredPassage hit)
        {
            var found = SubjectTermsIn(hit);
            return found == earlier.Count || (refersBack && 2 * found >= earlier.Count)
                || earlier.Overlaps(language.Terms(hit.Passage.Heading));
        }

        int SubjectTermsIn(StoredPassage hit) => earlier.Count(TermsOf(hit).Contains);

        // Terms in the headings count twice.
        int OwnTermsIn(StoredPassage hit) => own.Count(TermsOf(hit).Contains) + own.Intersect(language.Terms(hit.Passage.Heading)).Count();

        HashSet<string> TermsOf(StoredPassage hit) => [.. language.Terms(hit.Passage.CleanText), .. language.Terms(hit.Passage.Heading)];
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
