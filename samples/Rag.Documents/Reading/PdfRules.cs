using UglyToad.PdfPig.Content;
using UglyToad.PdfPig.Core;
using UglyToad.PdfPig.Geometry;

namespace MiniMilvus.Rag.Reading;

/// <summary>Vertical lines that are drawn on a PDF page: they hold a table's cells apart, however near their words stand.</summary>
internal sealed class PdfRules(Page page, int angle)
{
    private const double WidthMax = 2;

    // Of all pieces at one place, for each cell may draw its own. What is shorter frames a word.
    private const double HeightMin = 36;

    private readonly List<(double X, double Bottom, double Top)> _rules =
    [
        .. page.Paths.Where(path => path.IsFilled || path.IsStroked)
            .SelectMany(path => path.Select(part => part.GetBoundingRectangle()).OfType<PdfRectangle>()
                .Select(r => TransformationMatrix.GetRotationMatrix(-angle).Transform(r).Normalise())
                .SelectMany(r => Sides(r, path.IsStroked).Select(x => (x, r.Bottom, r.Top))))
            .GroupBy(r => Math.Round(r.x)).Where(g => g.Sum(r => r.Top - r.Bottom) >= HeightMin).SelectMany(g => g),
    ];

    public bool IsBetween(double left, double right, double y) =>
        _rules.Exists(r => r.X > left && r.X < right && r.Bottom <= y && r.Top > y);

    private static double[] Sides(PdfRectangle drawn, bool isFrame) =>
        drawn.Width <= WidthMax ? [drawn.Left] : isFrame ? [drawn.Left, drawn.Right] : [];
}
