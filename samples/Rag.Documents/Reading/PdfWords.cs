using UglyToad.PdfPig.Content;
using UglyToad.PdfPig.DocumentLayoutAnalysis.WordExtractor;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Groups the glyphs of a page into words. TeX writes no space characters, and shrinks the gaps of a tight line below the 0.2 em at which
/// PdfPig begins a new word, so PdfPig's words are split again at narrower gaps.
/// </summary>
internal static class PdfWords
{
    /// <summary>Wider than kerning and narrower than the tightest word space.</summary>
    private const double SpaceEmMin = 0.12;

    public static IEnumerable<Word> Of(Page page) => page.GetWords(NearestNeighbourWordExtractor.Instance)
        .Where(word => !word.Text.All(c => char.IsWhiteSpace(c) || IsAccent(c))).SelectMany(Split);

    private static bool IsAccent(char c) => c is >= '\u0300' and <= '\u036F';

    private static IEnumerable<Word> Split(Word word)
    {
        if (word.TextOrientation != TextOrientation.Horizontal || word.Letters.Count < 3)
        {
            yield return word;
            yield break;
        }
        // PdfPig misplaces glyphs that overlap, such as Chinese brackets. A combining mark has no width and must follow its letter.
        var letters = word.Letters.All(l => l.Width > 0) ? [.. word.Letters.OrderBy(l => l.StartBaseLine.X)] : word.Letters;
        var gaps = letters.Zip(letters.Skip(1), (a, b) => a.Width > 0 && b.Width > 0 ? b.StartBaseLine.X - a.EndBaseLine.X : 0).ToList();
        // A letter-spaced heading has a gap after every letter.
        var tracking = Math.Max(0, gaps.Order().ElementAt(gaps.Count / 3));
        var start = 0;
        for (var end = 1; end <= letters.Count; end++)
        {
            if (end == letters.Count || gaps[end - 1] - tracking > SpaceEmMin * Math.Max(1, letters[end].PointSize))
            {
                yield return new Word([.. letters.Take(start..end)]);
                start = end;
            }
        }
    }
}
