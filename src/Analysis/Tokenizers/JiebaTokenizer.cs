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

    public IEnumerable<Word> Tokenize(string text)
    {
        if (!_ignoresCase)
        {
            return Split(text);
        }

        var folded = Spellings.CaseFolded.Rewrite(text);
        return folded.WithOriginalOffsets(Split(folded.Text));
    }

    private IEnumerable<Word> Split(string text)
    {
        var (start, position) = (0, 0);
        foreach (var wordLength in FindWords(text))
        {
            // Search mode also emits the dictionary words of two and three characters within a longer word.
            for (var length = 2; _isSearchMode && length <= 3 && length < wordLength; length++)
            {
                for (var at = 0; at + length <= wordLength; at++)
                {
                    if (IsInnerWord(text.AsSpan(start, wordLength), at, length))
                    {
                        yield return new Word(position + at, start + at, length, length);
                    }
                }
            }

            var characters = CodePoints.Count(text.AsSpan(start, wordLength));
            yield return new Word(position, start, wordLength, characters);
            (start, position) = (start + wordLength, position + characters);
        }
    }

    private bool IsInnerWord(ReadOnlySpan<char> word, int at, int length) =>
        _dictionary.Value.Contains(word.Slice(at, length)) && !(_keepsLettersTogether && JiebaLetters.SplitsRun(word, at, at + length));

    /// <summary>The lengths of the words, which cover the text. Patterns are matched against a masked copy of it.</summary>
    private List<int> FindWords(string text)
    {
        var masked = _keepsLettersTogether ? JiebaLetters.Mask(text) : text;
        var lengths = new List<int>(text.Length / 2);
        foreach (var match in Blocks().EnumerateMatches(masked))
        {
            var block = text.AsSpan(match.Index, match.Length);
            if (block is [_] or "\r\n")
            {
                lengths.Add(block.Length);
            }
            else
            {
                Segment(block, masked.AsSpan(match.Index, match.Length), lengths);
            }
        }

        return lengths;
    }

    private void Segment(ReadOnlySpan<char> block, ReadOnlySpan<char> masked, List<int> lengths)
    {
        var ends = _dictionary.Value.Segment(block, _keepsLettersTogether);
        var firstSingle = 0;
        for (var start = 0; start < block.Length; start = ends[start])
        {
            var length = ends[start] - start;
            var isSingle = length == 1 || (length == 2 && char.IsHighSurrogate(block[start]));
            if (isSingle && (_usesHmm || char.IsAsciiLetterOrDigit(masked[start])))
            {
                continue;
            }

            Join(block[firstSingle..start], masked[firstSingle..start], lengths);
            lengths.Add(length);
            firstSingle = ends[start];
        }

        Join(block[firstSingle..], masked[firstSingle..], lengths);
    }

    /// <summary>Forms words from a run of characters that the dictionary left single.</summary>
    private void Join(ReadOnlySpan<char> singles, ReadOnlySpan<char> masked, List<int> lengths)
    {
        if (singles.IsEmpty)
        {
            return;
        }

        if (!_usesHmm || singles.Length == 1)
        {
            lengths.Add(singles.Length);
            return;
        }

        if (_dictionary.Value.Contains(singles))
        {
            foreach (var rune in singles.EnumerateRunes())
            {
                lengths.Add(rune.Utf16SequenceLength);
            }

            return;
        }

        foreach (var run in (_keepsLettersTogether ? RunsSplitAtDashes() : Runs()).EnumerateMatches(masked))
        {
            if (masked[run.Index] is >= '\u4E00' and <= '\u9FD5')
            {
                JiebaHmm.Model.Segment(singles.Slice(run.Index, run.Length), lengths);
            }
            else
            {
                lengths.Add(run.Length);
            }
        }
    }

    /// <summary>A block of Chinese characters and ASCII words, or any other single character.</summary>
    [GeneratedRegex(@"(?>[\u3400-\u4DBF\u4E00-\u9FFF\uF900-\uFAFFa-zA-Z0-9+#&._%-]+|[\uD840-\uD87E][\uDC00-\uDFFF])+"
        + @"|\r\n|[\uD800-\uDBFF][\uDC00-\uDFFF]|.", RegexOptions.Singleline)]
    private static partial Regex Blocks();

    /// <summary>Chinese characters, an ASCII word or number such as <c>v2.5</c> or <c>30%</c>, or what lies between them.</summary>
    [GeneratedRegex(@"[\u4E00-\u9FD5]+|[a-zA-Z0-9]+(?:[^\u4E00-\u9FD5][0-9]+)?%?|[^\u4E00-\u9FD5a-zA-Z0-9]+")]
    private static partial Regex Runs();

    /// <summary>Only a point joins a number, so <c>COVID-19</c> and <c>1990-2000</c> are found by each part.</summary>
    [GeneratedRegex(@"[\u4E00-\u9FD5]+|[a-zA-Z0-9]+(?:\.[0-9]+)?%?|[^\u4E00-\u9FD5a-zA-Z0-9]+")]
    private static partial Regex RunsSplitAtDashes();
}
