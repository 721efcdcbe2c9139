using System.Text;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>Examines a word without copying it. An unpaired surrogate counts as one code point.</summary>
internal static class CodePoints
{
    public static int Count(ReadOnlySpan<char> word)
    {
        var count = 0;
        foreach (var _ in word.EnumerateRunes())
        {
            count++;
        }

        return count;
    }

    public static bool ArePunctuation(ReadOnlySpan<char> word)
    {
        foreach (var rune in word.EnumerateRunes())
        {
            if (!Rune.IsPunctuation(rune))
            {
                return false;
            }
        }

        return true;
    }
}
