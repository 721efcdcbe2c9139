using System.Text.RegularExpressions;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>
/// The letters of alphabets, whose runs <see cref="JiebaTokenizer"/> keeps together from version 3 on. Hangul remains one token per
/// syllable, because Korean attaches particles to its words.
/// </summary>
internal static partial class JiebaLetters
{
    private static readonly bool[] s_isLetter = [.. Enumerable.Range(0, char.MaxValue + 1).Select(code => Letter().IsMatch([(char)code]))];

    /// <summary>Replaces every letter by an ASCII letter, so that the rules for ASCII apply to every alphabet.</summary>
    public static string Mask(string text) => string.Create(text.Length, text, static (masked, text) =>
    {
        for (var at = 0; at < masked.Length; at++)
        {
            masked[at] = s_isLetter[text[at]] ? 'a' : text[at];
        }
    });

    /// <summary>Whether a part of a text starts or ends between two letters.</summary>
    public static bool SplitsRun(ReadOnlySpan<char> text, int start, int end) => IsWithinRun(text, start) || IsWithinRun(text, end);

    private static bool IsWithinRun(ReadOnlySpan<char> text, int at) =>
        at > 0 && at < text.Length && s_isLetter[text[at - 1]] && s_isLetter[text[at]];

    [GeneratedRegex($@"[\p{{L}}\p{{M}}-[{DictionaryPhrases.Unspaced}\uAC00-\uD7AF]]")]
    private static partial Regex Letter();
}
