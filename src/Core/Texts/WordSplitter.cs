using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Text;

namespace MiniMilvus.Core.Texts;

/// <summary>Tokenizers that split at separator characters. Shared by all analyzer versions, so their output must not change.</summary>
internal static class WordSplitter
{
    private const int BlockLength = 64;

    /// <summary>Runs of letters and digits. Combining marks, such as accents and Indic vowel signs, stay with their letter.</summary>
    public static IEnumerable<Word> Standard(string text) => Ascii.IsValid(text) ? SplitAscii(text) : Split(text, EndOfLetters);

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

    /// <summary>Finds the ends of words in bitmaps, because a loop over the characters would mispredict a branch for every word.</summary>
    private static IEnumerable<Word> SplitAscii(string text)
    {
        var position = 0;
        var start = -1;
        for (var block = 0; block <= text.Length; block += BlockLength)
        {
            var letters = LettersAndDigitsOf(text.AsSpan(block));
            var lettersBefore = (letters << 1) | (start < 0 ? 0UL : 1UL);
            for (var edges = letters ^ lettersBefore; edges != 0; edges &= edges - 1)
            {
                var edge = block + BitOperations.TrailingZeroCount(edges);
                if (start < 0)
                {
                    start = edge;
                    continue;
                }

                yield return new Word(position++, start, edge - start);
                start = -1;
            }
        }
    }

    /// <summary>A bit for each character of the first block of an ASCII text.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static ulong LettersAndDigitsOf(ReadOnlySpan<char> text)
    {
        var length = Math.Min(text.Length, BlockLength);
        var bits = 0UL;
        var at = 0;
        for (; at + Vector128<ushort>.Count <= length; at += Vector128<ushort>.Count)
        {
            var characters = Vector128.Create(MemoryMarshal.Cast<char, ushort>(text[at..]));
            var lowercase = characters | Vector128.Create((ushort)0x20);
            var letters = Vector128.LessThan(lowercase - Vector128.Create((ushort)'a'), Vector128.Create((ushort)26));
            var digits = Vector128.LessThan(characters - Vector128.Create((ushort)'0'), Vector128.Create((ushort)10));
            bits |= (ulong)(letters | digits).ExtractMostSignificantBits() << at;
        }

        for (; at < length; at++)
        {
            bits |= (char.IsAsciiLetterOrDigit(text[at]) ? 1UL : 0UL) << at;
        }

        return bits;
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
