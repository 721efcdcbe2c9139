using System.Globalization;
using System.Text;

namespace MiniMilvus.Core.Texts;

/// <summary>Tokenizers that split at separator characters. Shared by all analyzer versions, so their output must not change.</summary>
internal static class WordSplitter
{
    /// <summary>Runs of letters and digits. Combining marks, such as accents and Indic vowel signs, stay with their letter.</summary>
    public static IEnumerable<Word> Standard(string text) => Split(text, EndOfLetters);

    public static IEnumerable<Word> At(string text, Func<char, bool> isSeparator) =>
        Split(text, (_, start) => NextSeparator(text, start, isSeparator));

    /// <param name="endOfWord">Given the text and an offset, returns the end of the word there, or that offset if there is none.</param>
    private static IEnumerable<Word> Split(string text, Func<string, int, int> endOfWord)
    {
        var position = 0;
        var start = 0;
        while (start < text.Length)
        {
            var end = endOfWord(text, start);
            if (end > start)
            {
                yield return new Word(position++, start, end - start);
            }

            start = end + 1;
        }
    }

    private static int NextSeparator(string text, int at, Func<char, bool> isSeparator)
    {
        while (at < text.Length && !isSeparator(text[at]))
        {
            at++;
        }

        return at;
    }

    private static int EndOfLetters(string text, int start)
    {
        var at = start;
        while (at < text.Length)
        {
            if (char.IsAsciiLetterOrDigit(text[at]))
            {
                at++;
            }
            else if (!char.IsAscii(text[at]) && Rune.TryGetRuneAt(text, at, out var rune) && IsWordCharacter(rune, isFirst: at == start))
            {
                at += rune.Utf16SequenceLength;
            }
            else
            {
                break;
            }
        }

        return at;
    }

    private static bool IsWordCharacter(Rune rune, bool isFirst) => Rune.IsLetterOrDigit(rune) || IsNumberOrMark(rune, isFirst);

    private static bool IsNumberOrMark(Rune rune, bool isFirst) => Rune.GetUnicodeCategory(rune) switch
    {
        UnicodeCategory.LetterNumber or UnicodeCategory.OtherNumber => true,
        UnicodeCategory.NonSpacingMark or UnicodeCategory.SpacingCombiningMark => !isFirst,
        _ => false,
    };
}
