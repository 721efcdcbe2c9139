using System.Globalization;
using System.Text;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>The n-grams that <see cref="GramTokenizer"/> emits.</summary>
internal enum Grams
{
    /// <summary>For stored texts, in which a query may look for any of the others.</summary>
    All,

    /// <summary>For BM25 queries. A single character is too common to select rows.</summary>
    PairsAndLonger,

    /// <summary>For text_match, where one common n-gram decides and must therefore be selective.</summary>
    Longest,

    /// <summary>For phrases with slop, whose characters may be apart.</summary>
    Single,

    /// <summary>
    /// For phrases without slop. Punctuation and white space take no position, so only the pairs tell 日本 from 明日。本文.
    /// </summary>
    SingleAndPairs,
}

// Words in scripts without spaces are found by n-grams, which need no dictionary and miss no word that a dictionary would split otherwise.
// The longest n-gram has three characters, or two if it begins with a Han character or has one in second place.
// For the text "数据库, カメラ":
//
//   All              数 数据 据 据库 库; カ カメ カメラ メ メラ ラ
//   PairsAndLonger   数据 据库; カメ カメラ メラ
//   Longest          数据 据库; カメラ
//   Single           数 据 库; カ メ ラ
//   SingleAndPairs   数 数据 据 据库 库; カ カメ メ メラ ラ
//
// A run that is too short for any n-gram of the selection is emitted whole.

/// <summary>The tokenizer of fields that name no analyzer. Other scripts get the tokens of the standard tokenizer.</summary>
internal static class GramTokenizer
{
    private const char FirstUnspaced = '\u0E00', LastUnspaced = '\uFAFF';

    public static IEnumerable<Word> Tokenize(string text, Grams grams) =>
        HasUnspaced(text) ? Split(text, grams) : WordSplitter.Standard(text);

    /// <summary>All tokens. Only the n-grams that phrases compare have a position.</summary>
    public static IEnumerable<Word> TokenizeForIndexing(string text, Grams ofPhrases)
    {
        if (!HasUnspaced(text))
        {
            return WordSplitter.Standard(text);
        }

        var longest = ofPhrases == Grams.SingleAndPairs ? 2 : 1;
        return Split(text, Grams.All).Select(word => word.PositionLength <= longest ? word : word with { Position = TextToken.NoPosition });
    }

    private static bool HasUnspaced(ReadOnlySpan<char> text)
    {
        var first = text.IndexOfAnyInRange(FirstUnspaced, LastUnspaced);
        if (first < 0)
        {
            return false;
        }

        foreach (var rune in text[first..].EnumerateRunes())
        {
            if (IsUnspaced(rune))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Each word of another script takes one position, and so does each character of a script without spaces.</summary>
    private static IEnumerable<Word> Split(string text, Grams grams)
    {
        var position = 0;
        var bounds = new List<int>();
        foreach (var word in WordSplitter.Standard(text))
        {
            var end = word.Start + word.Length;
            for (var start = word.Start; start < end; start = bounds[^1])
            {
                FindCharacters(text, start, end, bounds);
                var characters = bounds.Count - 1;
                for (var first = 0; first < characters; first++)
                {
                    var (shortest, longest) = LengthsAt(text, bounds, first, grams);
                    for (var length = shortest; length <= longest && first + length <= characters; length++)
                    {
                        yield return new Word(position + first, bounds[first], bounds[first + length] - bounds[first], length);
                    }
                }

                position += characters;
            }
        }
    }

    private static (int Shortest, int Longest) LengthsAt(string text, List<int> bounds, int first, Grams grams)
    {
        var characters = bounds.Count - 1;
        var hasHan = IsHan(Rune.GetRuneAt(text, bounds[first]))
            || (first + 1 < characters && IsHan(Rune.GetRuneAt(text, bounds[first + 1])));
        var longest = Math.Min(hasHan ? 2 : 3, characters);
        return grams switch
        {
            Grams.All => (1, longest),
            Grams.PairsAndLonger => (Math.Min(2, characters), longest),
            Grams.Longest => (longest, longest),
            Grams.SingleAndPairs => (1, 2),
            _ => (1, 1),
        };
    }

    /// <summary>
    /// Finds the offsets between the characters of the run that begins at <paramref name="start"/>, including both ends. A run of another
    /// script counts as one character.
    /// </summary>
    private static void FindCharacters(string text, int start, int end, List<int> bounds)
    {
        bounds.Clear();
        bounds.Add(start);
        var previous = Rune.GetRuneAt(text, start);
        var isUnspaced = IsUnspaced(previous);
        var at = start + previous.Utf16SequenceLength;
        while (at < end)
        {
            var rune = Rune.GetRuneAt(text, at);
            if (!IsMark(rune))
            {
                if (IsUnspaced(rune) != isUnspaced)
                {
                    break;
                }

                if (isUnspaced && !BindsNext(previous) && !BindsPrevious(rune))
                {
                    bounds.Add(at);
                }
            }

            previous = rune;
            at += rune.Utf16SequenceLength;
        }

        bounds.Add(at);
    }

    private static bool IsMark(Rune rune) =>
        Rune.GetUnicodeCategory(rune) is UnicodeCategory.NonSpacingMark or UnicodeCategory.SpacingCombiningMark;

    /// <summary>The Thai and Lao vowels that precede their consonant, and the Burmese and Khmer signs that stack two consonants.</summary>
    private static bool BindsNext(Rune rune) => rune.Value is (>= 0x0E40 and <= 0x0E44) or (>= 0x0EC0 and <= 0x0EC4) or 0x1039 or 0x17D2;

    /// <summary>The Thai and Lao vowels that follow their consonant.</summary>
    private static bool BindsPrevious(Rune rune) => rune.Value is 0x0E30 or 0x0E32 or 0x0E33 or 0x0E45 or 0x0EB0 or 0x0EB2 or 0x0EB3;

    private static bool IsHan(Rune rune) => rune.Value
        is (>= 0x3005 and <= 0x3007) or (>= 0x3400 and <= 0x9FFF) or (>= 0xF900 and <= 0xFAFF) or (>= 0x20000 and <= 0x3FFFF);

    private static bool IsUnspaced(Rune rune) => IsHan(rune) || rune.Value
        is (>= 0x0E00 and <= 0x0EFF) // Thai and Lao
        or (>= 0x1000 and <= 0x109F) // Burmese
        or (>= 0x1780 and <= 0x17FF) // Khmer
        or (>= 0x1950 and <= 0x19DF) // Tai Le and New Tai Lue
        or (>= 0x1A20 and <= 0x1AAF) // Tai Tham
        or (>= 0x1B00 and <= 0x1B7F) // Balinese
        or (>= 0x3031 and <= 0x312F) // kana and Bopomofo
        or (>= 0x31A0 and <= 0x31FF) // their extensions
        or (>= 0xA000 and <= 0xA48F) // Yi
        or (>= 0xA980 and <= 0xA9FF) // Javanese, and an extension of Burmese
        or (>= 0xAA60 and <= 0xAADF); // another extension of Burmese, and Tai Viet
}
