namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Tells the lines of one row from the next row by their distance: most tables have more space between rows than between the lines of a
/// cell that was wrapped.
/// </summary>
internal sealed class PdfRowSpacing
{
    private const double CloserThanRows = 0.87;

    /// <summary>In letter sizes: the lines of a cell are not farther apart.</summary>
    private const double LineGapMax = 1.6;

    private const double BesideMax = 0.9;

    private readonly IReadOnlyList<PdfLine> _lines;
    private readonly int _first;
    private readonly int _end;
    private readonly int _columns;
    private readonly double _rowGap;

    /// <param name="first">Where the table begins.</param>
    public PdfRowSpacing(IReadOnlyList<PdfLine> lines, int first)
    {
        (_lines, _first) = (lines, first);
        var widest = lines[first];
        for (_end = first + 1; _end < lines.Count && !IsText(lines[_end], widest); _end++)
        {
            widest = lines[_end].Cells.Count > widest.Cells.Count ? lines[_end] : widest;
        }
        _columns = widest.Cells.Count;
        var others = Enumerable.Range(first + 1, _end - first - 1).ToList();
        var isCentred = others.Exists(i => IsBeside(lines, i));
        var gaps = others.Where(i => isCentred ? !IsBeside(lines, i) : IsFull(i)).Select(GapAbove).Order().ToList();
        _rowGap = gaps.Count == 0 ? 0 : gaps[gaps.Count / 2];
    }

    /// <summary>Whether a line stands half beside the one above it, as the lines of cells that are centred in their row do.</summary>
    public static bool IsBeside(IReadOnlyList<PdfLine> lines, int at) =>
        at > 0 && at < lines.Count && lines[at].Page == lines[at - 1].Page
        && lines[at - 1].Baseline - lines[at].Baseline is > 0 and var gap && gap < BesideMax * lines[at].Size
        && !lines[at].Cells.Any(c => lines[at - 1].Cells.Any(c.Overlaps));

    /// <summary>Whether a line has nothing but more of the row that the line above it belongs to.</summary>
    public bool IsSameRow(int at) =>
        at > _first && at < _end
        && (IsBeside(_lines, at)
            || (GapAbove(at) < Math.Min(CloserThanRows * _rowGap, LineGapMax * _lines[at].Size)
                && (!IsFull(at) || !IsFull(at - 1) || _lines[at].Cells.Any(c => char.IsLower(c.Text[0])))));

    private bool IsFull(int at) => _lines[at].Cells.Count == _columns;

    private double GapAbove(int at) => _lines[at - 1].Baseline - _lines[at].Baseline;

    /// <summary>What follows a table goes on below several columns, or is set in other letters.</summary>
    private static bool IsText(PdfLine line, PdfLine row) =>
        line.Page != row.Page || line.Baseline > row.Baseline || Math.Abs(line.Size - row.Size) > 1
        || (line.Cells.Count == 1 && row.Cells.Count(c => c.Left < line.Right && c.Right > line.Left) > 1);
}
