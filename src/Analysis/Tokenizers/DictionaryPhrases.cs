using System.Text.RegularExpressions;
using MiniMilvus.Analysis.Normalization;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>The <see cref="PhraseRules"/> of the tokenizers icu and jieba.</summary>
internal static partial class DictionaryPhrases
{
    /// <summary>Scripts without spaces, for a character class: Thai, Lao, Burmese, Khmer, kana and Han.</summary>
    public const string Unspaced =
        @"\u0E00-\u0EFF\u1000-\u109F\u1780-\u17FF\u3005-\u3007\u3041-\u30FA\u30FC-\u30FF\u3400-\u9FFF\uF900-\uFAFF";

    /// <summary>
    /// Assigns positions that do not depend on spelling: one for each word, or for each character of a script without spaces, where words
    /// overlap. White space has none, and punctuation shares the position of the next word.
    /// </summary>
    public static IEnumerable<Word> Renumber(string text, Tokenizer tokenizer)
    {
        var tokens = tokenizer(text).ToList();
        var unitsBefore = new int[text.Length + 1];
        foreach (var word in tokens.Where(token => !IsSpace(token) && !CodePoints.ArePunctuation(token.In(text))))
        {
            unitsBefore[word.Start + 1] = 1;
        }

        foreach (var character in UnspacedCharacter().EnumerateMatches(text))
        {
            unitsBefore[character.Index + 1] = 1;
        }

        for (var at = 1; at < unitsBefore.Length; at++)
        {
            unitsBefore[at] += unitsBefore[at - 1];
        }

        return tokens.Select(token => token with { Position = IsSpace(token) ? TextToken.NoPosition : unitsBefore[token.Start] });

        bool IsSpace(Word token) => token.In(text).IsWhiteSpace();
    }

    /// <summary>The prefix, a soft hyphen, is in no normalized token, so text_match never finds these terms.</summary>
    public static IEnumerable<string> CharacterTerms(string text) =>
        UnspacedCharacter().Matches(Spellings.Normalized.Apply(text)).Select(character => $"\u00AD{character.ValueSpan}");

    /// <summary>Puts exactly one space around each word of other scripts, so that "5年" occurs in "5 年" but not in "15年".</summary>
    public static string Delimit(string text) => Spaces().Replace(SpacedWord().Replace(text.Trim(), " $0 "), " ");

    [GeneratedRegex($@"[{Unspaced}]|[\uD840-\uD888][\uDC00-\uDFFF]")]
    private static partial Regex UnspacedCharacter();

    [GeneratedRegex($@"[\p{{L}}\p{{M}}\p{{N}}-[{Unspaced}]]+")]
    private static partial Regex SpacedWord();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
