using ICU4N.Text;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>
/// Splits at Unicode word boundaries (UAX #29), using dictionaries for scripts without spaces. As in Milvus, spaces and punctuation are
/// tokens, and positions count characters.
/// </summary>
internal static class IcuTokenizer
{
    private static readonly Lazy<IcuWordBreaks> s_breaks = new(() => new IcuWordBreaks());

    public static IEnumerable<Word> Tokenize(string text)
    {
        var boundaries = s_breaks.Value.NewIterator();
        boundaries.SetText(text);
        var (start, position) = (boundaries.First(), 0);
        for (var end = boundaries.Next(); end != BreakIterator.Done; end = boundaries.Next())
        {
            // Rule WB3d, which keeps consecutive spaces together, is newer than ICU 60.
            if (end < text.Length && text[end - 1] == ' ' && text[end] == ' ')
            {
                continue;
            }

            var characters = CodePoints.Count(text.AsSpan(start..end));
            yield return new Word(position, start, end - start, characters);
            (start, position) = (end, position + characters);
        }
    }

    /// <summary>No code references the assembly with ICU's data. The trimmer keeps it only because it is named here.</summary>
    static IcuTokenizer() => _ = Type.GetType("<Module>, ICU4N.resources");
}
