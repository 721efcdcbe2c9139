using UglyToad.PdfPig.Annotations;
using UglyToad.PdfPig.Content;
using UglyToad.PdfPig.Core;
using UglyToad.PdfPig.Geometry;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Finds struck text on a PDF page. A font has no such attribute: the stroke is an annotation, or a thin line through the letters
/// that begins and ends with them. The lines of a form, table or chart extend beyond the text that they cross.
/// </summary>
internal sealed class PdfStrikes(Page page, PdfForm form, PdfLayers layers)
{
    // In em: the height of a stroke above the baseline, its thickness, and the free length at its ends or between two words.
    private const double HeightMin = 0.15, HeightMax = 0.5, ThicknessMax = 0.15, OverhangMax = 0.4, GapMax = 1;

    private readonly List<PdfRectangle> _drawn =
    [
        .. layers.Paths(page).Where(path => path.IsFilled || path.IsStroked).SelectMany(path => path)
            .Select(part => part.GetBoundingRectangle()).OfType<PdfRectangle>(),
    ];

    // PdfPig throws on any incomplete annotation, so it reads them only where it must.
    private readonly List<PdfRectangle> _annotated = !form.HasStrikeOut(page) ? [] :
    [
        .. page.GetAnnotations().Where(a => a.Type == AnnotationType.StrikeOut && form.IsDisplayed(a.AnnotationDictionary))
            .SelectMany(a => a.QuadPoints.Select(quad => Bounds([.. quad.Points])).DefaultIfEmpty(a.Rectangle)),
    ];

    public bool HasFound { get; private set; }

    /// <param name="letters">Those of one writing direction, rotated upright by <paramref name="angle"/>.</param>
    public HashSet<Letter> Among(List<Letter> letters, int angle)
    {
        var byBaseline = letters.ToLookup(letter => (int)Math.Floor(letter.StartBaseLine.Y));
        var size = letters.Max(letter => letter.PointSize);
        var struck = _drawn.Select(Upright).Where(line => line.Height <= ThicknessMax * size && line.Width > 2 * line.Height)
            .Select(line => (Line: line, Letters: Crossed(line))).Where(s => IsStroke(s.Line, s.Letters)).SelectMany(s => s.Letters)
            .Concat(_annotated.Select(Upright).SelectMany(box => letters.Where(l => box.Contains(Middle(l))))).ToHashSet();
        HasFound |= struck.Count > 0;
        return struck;

        PdfRectangle Upright(PdfRectangle box) => TransformationMatrix.GetRotationMatrix(-angle).Transform(box).Normalise();

        List<Letter> Crossed(PdfRectangle line) =>
        [
            .. Enumerable.Range(0, (int)Math.Min(HeightMax * size, page.Height) + 2)
                .SelectMany(below => byBaseline[(int)Math.Floor(line.Centroid.Y) - below])
                .Where(l => (line.Centroid.Y - l.StartBaseLine.Y) / l.PointSize is > HeightMin and < HeightMax
                    && line.Height <= ThicknessMax * l.PointSize && Middle(l).X > line.Left && Middle(l).X < line.Right)
                .OrderBy(l => l.StartBaseLine.X),
        ];
    }

    /// <summary>A bar through a single letter or symbol forms another one, such as ħ or Ɵ.</summary>
    private static bool IsStroke(PdfRectangle line, List<Letter> letters) =>
        letters is [var first, ..] && letters.Sum(l => l.Value.Sum(c => char.IsDigit(c) ? 2 : char.IsLetter(c) ? 1 : 0)) > 1
        && Math.Max(first.StartBaseLine.X - line.Left, line.Right - letters[^1].EndBaseLine.X) < OverhangMax * first.PointSize
        && letters.Zip(letters.Skip(1)).All(p => p.Second.StartBaseLine.X - p.First.EndBaseLine.X < GapMax * first.PointSize);

    private static PdfPoint Middle(Letter letter) => letter.StartBaseLine.Translate(letter.Width / 2, letter.PointSize / 3);

    private static PdfRectangle Bounds(PdfPoint[] points) =>
        new(points.Min(p => p.X), points.Min(p => p.Y), points.Max(p => p.X), points.Max(p => p.Y));
}
