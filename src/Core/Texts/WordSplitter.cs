using System.Globalization;
using System.Text;

namespace MiniMilvus.Core.Texts;

/// <summary>Tokenizers that split at separator characters. Shared by all analyzer versions, so their output must not change.</summary>
public static class WordSplitter
{
    /// <summary>Runs of letters and digits. Combining marks, such as accents and Indic vowel signs, stay with their letter.</summary>
    public static IEnumerable<TextToken> Standard(string text) => Split(text, IsWordCharacter);

    public static IEnumerable<TextToken> At(string text, Func<Rune, bool> isSeparator) => Split(text, (rune, _) => !isSeparator(rune));

    private static IEnumerable<TextToken> Split(string text, Func<Rune, bool, bool> isPart)
    {
        var (start, at, position) = (0, 0, 0);
        foreach (var rune in text.EnumerateRunes())
        {
            if (!isPart(rune, at == start))
            {
                if (at > start)
                {
                    yield return new TextToken(text[start..at], position++, start, at - start);
                }

                start = at + rune.Utf16SequenceLength;
            }

            at += rune.Utf16SequenceLength;
        }

        if (at > start)
        {
            yield return new TextToken(text[start..], position, start, at - start);
        }
    }

    private static bool IsWordCharacter(Rune rune, bool isFirst) =>
        rune.IsAscii ? char.IsAsciiLetterOrDigit((char)rune.Value) : Rune.IsLetterOrDigit(rune) || IsNumberOrMark(rune, isFirst);

    private static bool IsNumberOrMark(Rune rune, bool isFirst) => Rune.GetUnicodeCategory(rune) switch
    {
        UnicodeCategory.LetterNumber or UnicodeCategory.OtherNumber => true,
        UnicodeCategory.NonSpacingMark or UnicodeCategory.SpacingCombiningMark => !isFirst,
        _ => false,
    };
}
