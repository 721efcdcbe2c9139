using System.Text;
using System.Text.RegularExpressions;
using MiniMilvus.Analysis.Normalization;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>
/// Segments Chinese text as jieba-rs does in Milvus: by dictionary first, then by a hidden Markov model for runs of single characters.
/// Spaces and punctuation are tokens, and positions count characters. Unlike jieba-rs, version 3 never splits a run of letters.
/// </summary>
internal sealed partial class JiebaTokenizer
{
    private const string DefaultDictionary = "_default_";

    // Hangul remains one token per syllable, because Korean attaches particles to its words.
    private const string Letter = $@"[\p{{L}}\p{{M}}-[{DictionaryPhrases.Unspaced}\uAC00-\uD7AF]]";

    private readonly Lazy<JiebaDictionary> _dictionary;
    private readonly bool _isSearchMode;
    private readonly bool _usesHmm;
    private readonly bool _keepsLettersTogether;
    private readonly bool _ignoresCase;

    public JiebaTokenizer(AnalyzerOptions options, AnalyzerContext context)
    {
        (_keepsLettersTogether, _ignoresCase) = (context.Normalizes, context.IgnoresCase);
        _usesHmm = options.Find("hmm")?.AsFlag() ?? true;
        _isSearchMode = options.Find("mode")?.AsText() switch
        {
            null or "search" => true,
            "exact" => false,
            _ => throw options.Get("mode").Unexpected("search or exact"),
        };
        var words = options.Find("dict")?.Items().Select(item => item.AsWord()).ToList() ?? [DefaultDictionary];
        if (words.Contains("_extend_default_"))
        {
            throw options.Unsupported("dictionary", "_extend_default_", [DefaultDictionary, "custom words"]);
        }

        _dictionary = new(() =>
        {
            var dictionary = new JiebaDictionary(words.Contains(DefaultDictionary) ? JiebaDictionary.Default : null);
            if (_ignoresCase)
            {
                dictionary.AddLowerCaseForms();
            }

            words.Where(word => word != DefaultDictionary)
                .Select(word => context.Normalizes ? Spellings.Normalized.Apply(word) : word)
                .Select(word => _ignoresCase ? Spellings.CaseFolded.Apply(word) : word)
                .Where(word => word.Length > 0).ToList().ForEach(dictionary.Add);
            return dictionary;
        });
    }

    public IEnumerable<TextToken> Tokenize(string text) => _ignoresCase
        ? Spellings.CaseFolded.Tokenize(text, Split).Select(token => token with { Text = text.Substring(token.Start, token.Length) })
        : Split(text);

    private IEnumerable<TextToken> Split(string text)
    {
        var (start, position) = (0, 0);
        foreach (var word in Split(text, Blocks(), Segment))
        {
            // Search mode also emits the dictionary words of two and three characters within a longer word.
            for (var length = 2; _isSearchMode && length <= 3 && length < word.Length; length++)
            {
                for (var at = 0; at + length <= word.Length; at++)
                {
                    if (_dictionary.Value.Contains(word.AsSpan(at, length)) && IsBoundary(word, at) && IsBoundary(word, at + length))
                    {
                        yield return new TextToken(word.Substring(at, length), position + at, start + at, length, length);
                    }
                }
            }

            var characters = word.EnumerateRunes().Count();
            yield return new TextToken(word, position, start, word.Length, characters);
            (start, position) = (start + word.Length, position + characters);
        }
    }

    private List<string> Segment(string block)
    {
        var (words, singles) = (new List<string>(), new StringBuilder());
        foreach (var word in _dictionary.Value.Segment(block, (start, end) => IsBoundary(block, start) && IsBoundary(block, end)))
        {
            var isSingle = word.Length == 1 || (word.Length == 2 && char.IsHighSurrogate(word[0]));
            if (isSingle && (_usesHmm || char.IsAsciiLetterOrDigit(Masked(word)[0])))
            {
                singles.Append(word);
                continue;
            }

            words.AddRange([.. Join(singles.ToString()), word]);
            singles.Clear();
        }

        words.AddRange(Join(singles.ToString()));
        return words;
    }

    /// <summary>Forms words from a run of characters that the dictionary left single.</summary>
    private IEnumerable<string> Join(string singles) =>
        singles.Length == 0 ? []
        : !_usesHmm ? [singles]
        : _dictionary.Value.Contains(singles) ? singles.EnumerateRunes().Select(rune => rune.ToString())
        : Split(singles, _keepsLettersTogether ? RunsSplitAtDashes() : Runs(), han => JiebaHmm.Model.Segment(han));

    /// <summary>Splits a text into the matches of a pattern, and segments those that match its group.</summary>
    private IEnumerable<string> Split(string text, Regex pattern, Func<string, IEnumerable<string>> segment) => pattern
        .Matches(Masked(text)).Select(match => (Text: text.Substring(match.Index, match.Length), IsGroup: match.Groups[1].Success))
        .SelectMany(part => part.IsGroup ? segment(part.Text) : [part.Text]);

    /// <summary>Lets the rules for ASCII letters apply to every alphabet.</summary>
    private string Masked(string text) => _keepsLettersTogether && !Ascii.IsValid(text) ? AnyLetter().Replace(text, "a") : text;

    private bool IsBoundary(string text, int at) =>
        !_keepsLettersTogether || at == 0 || at == text.Length || AnyLetter().Count(text.AsSpan(at - 1, 2)) < 2;

    [GeneratedRegex(Letter)]
    private static partial Regex AnyLetter();

    /// <summary>A block of Chinese characters and ASCII words, or any other single character.</summary>
    [GeneratedRegex(@"(?<block>(?>[\u3400-\u4DBF\u4E00-\u9FFF\uF900-\uFAFFa-zA-Z0-9+#&._%-]+|[\uD840-\uD87E][\uDC00-\uDFFF])+)"
        + @"|\r\n|[\uD800-\uDBFF][\uDC00-\uDFFF]|.", RegexOptions.Singleline)]
    private static partial Regex Blocks();

    /// <summary>Chinese characters, an ASCII word or number such as <c>v2.5</c> or <c>30%</c>, or what lies between them.</summary>
    [GeneratedRegex(@"(?<han>[\u4E00-\u9FD5]+)|[a-zA-Z0-9]+(?:[^\u4E00-\u9FD5][0-9]+)?%?|[^\u4E00-\u9FD5a-zA-Z0-9]+")]
    private static partial Regex Runs();

    /// <summary>Only a point joins a number, so <c>COVID-19</c> and <c>1990-2000</c> are found by each part.</summary>
    [GeneratedRegex(@"(?<han>[\u4E00-\u9FD5]+)|[a-zA-Z0-9]+(?:\.[0-9]+)?%?|[^\u4E00-\u9FD5a-zA-Z0-9]+")]
    private static partial Regex RunsSplitAtDashes();
}
