using OxyPlot;
using OxyPlot.Axes;
using OxyPlot.Series;

namespace MiniMilvus.Experiments;

/// <summary>Translates a panel to an OxyPlot model and draws it.</summary>
internal sealed class PanelPlot
{
    /// <summary>OxyPlot clips labels to the margins. The figure has already reserved space for them, so any large margin will do.</summary>
    private const double LabelSpace = 400;

    private readonly Panel _panel;
    private readonly Palette _palette;
    private readonly List<Bar> _bars;
    private readonly List<Point> _points;
    private readonly Scale _x, _y;

    /// <param name="height">Of the plot area, unless the panel has bars, whose number decides.</param>
    /// <param name="categoryWidth">Where category names wrap. Zero hides them.</param>
    public PanelPlot(Panel panel, Palette palette, double height, double categoryWidth)
    {
        (_panel, _palette) = (panel, palette);
        _bars = [.. Enumerable.Range(0, panel.Y.Categories.Count).SelectMany(BarsOf)];
        _points = [.. panel.Marks.SelectMany(PointsOf)];
        var times = panel.Marks.OfType<Events>().SelectMany(e => e.Times);
        _x = new(panel.X, [.. _points.Select(p => p.X), .. times, .. _bars.Select(b => b.End)]);
        if (panel.Y.Categories.Count == 0)
        {
            (_y, Height) = (new(panel.Y, _points.Select(p => p.Y)) { Position = AxisPosition.Left }, height);
            _y.ChooseTicks(height);
        }
        else if (panel.Marks is [Cells, ..])
        {
            _y = Scale.OfCategories(panel.Y, panel.Y.Categories.Select(name => categoryWidth == 0 ? "" : name));
            Height = MatrixPlot.RowHeight * (panel.Y.Categories.Count + MatrixPlot.HeaderRows);
        }
        else
        {
            var names = panel.Y.Categories.Select(name => categoryWidth == 0 ? "" : SvgCanvas.Wrap(name, categoryWidth)).ToList();
            _y = Scale.OfCategories(panel.Y, names);
            var row = Math.Max(names.Max(name => SvgCanvas.Height(name)) + 6, _bars.Select(b => 13 / b.Thickness).Append(30).Max());
            Height = Math.Max(110, row * names.Count);
        }

        (_x.Position, _y.Position) = (AxisPosition.Bottom, AxisPosition.Left);
    }

    public Panel Panel => _panel;

    public double Height { get; }

    public double LeftMargin =>
        _y.LabelWidth + (_panel.Y.Label.Length == 0 ? 10 : 19 + SvgCanvas.Height(SvgCanvas.Wrap(_panel.Y.Label, Height + 40)));

    public double RightMargin => ValueLabels.Select(label => SvgCanvas.Width(label.Text, 11) + 22).Append(24).Max();

    public IEnumerable<Estimate> Intervals => _points.Select(p => p.Y).Concat(_bars.Select(b => b.End)).Where(e => e.HasInterval);

    public bool OmitsValues => _points.Exists(p => (_panel.X.IsLog && p.X <= 0) || (_panel.Y.IsLog && p.Y.Value <= 0));

    private IEnumerable<(double Center, string Text)> ValueLabels =>
        _panel.IsStacked ? [] : _bars.Select(bar => (bar.Center, Statistics.Rounded(bar.End.Value)));

    public void Draw(SvgCanvas canvas, OxyRect area)
    {
        if (_panel.Marks is [Cells, ..])
        {
            MatrixPlot.Draw(canvas, area, [.. _y.Labels.Values], [.. _panel.Marks.Cast<Cells>()], _palette);
            return;
        }

        _x.ChooseTicks(area.Width);
        (_x.Title, _y.Title) = (SvgCanvas.Wrap(_panel.X.Label, area.Width + 30), SvgCanvas.Wrap(_panel.Y.Label, Height + 40));
        var model = new PlotModel
        {
            Axes = { _x, _y }, Padding = new(0), PlotMargins = new(LabelSpace), PlotAreaBorderThickness = new(0),
            TextColor = Palette.Ink, DefaultFontSize = SvgCanvas.FontSize,
        };
        _panel.Marks.OrderBy(mark => mark is not (Events or Bands)).SelectMany(SeriesOf).ToList().ForEach(model.Series.Add);
        var isEmpty = _bars.Count == 0 && !_points.Exists(p => Place(p).IsDefined());
        if (isEmpty)
        {
            _x.Labels.Clear();
            _y.Labels.Clear();
        }

        ((IPlotModel)model).Update(true);
        ((IPlotModel)model).Render(canvas, area.Inflate(LabelSpace, LabelSpace));
        if (model.GetLastPlotException() is { } error)
        {
            throw new InvalidOperationException($"panel '{_panel.Title}': {error.Message}", error);
        }

        foreach (var (center, text) in ValueLabels)
        {
            canvas.DrawText(new(area.Right + 8, _y.Transform(center)), text, Palette.Soft, fontSize: 11, valign: VerticalAlignment.Middle);
        }

        if (isEmpty)
        {
            canvas.DrawText(area.Center, "no data", Palette.Soft, halign: HorizontalAlignment.Center, valign: VerticalAlignment.Middle);
        }
    }

    private static IReadOnlyList<Point> PointsOf(Mark mark) => (mark as Line)?.Points ?? (mark as Dots)?.Points ?? [];

    private DataPoint Place(Point point) => new(_x.Place(point.X), _y.Place(point.Y.Value));

    private IEnumerable<Bar> BarsOf(int category)
    {
        var present = _panel.Marks.OfType<Bars>()
            .Where(m => double.IsFinite(m.Values.ElementAtOrDefault(category)?.Value ?? double.NaN)).ToList();
        var widest = Enumerable.Range(0, _panel.Y.Categories.Count)
            .Max(c => _panel.Marks.OfType<Bars>().Count(m => m.Values.ElementAtOrDefault(c) is not null));
        var (sum, thickness) = (0.0, _panel.IsStacked ? 0.66 : 0.76 / widest);
        foreach (var (index, mark) in present.Index())
        {
            var value = mark.Values[category]!.Value;
            yield return _panel.IsStacked
                ? new(mark, sum, sum += value.Value, category, thickness)
                : new(mark, 0, value, category + ((index - ((present.Count - 1) / 2.0)) * thickness), thickness);
        }
    }

    private IEnumerable<Series> SeriesOf(Mark mark)
    {
        var (color, fill) = (_palette.Color(mark), _palette.Fill(mark));
        var errors = new ScatterErrorSeries
        {
            MarkerType = MarkerType.None, ErrorBarStopWidth = 2.5,
            ErrorBarColor = mark is Bars ? Palette.Ink : OxyColor.FromAColor(150, color),
        };
        var line = new LineSeries
        {
            Color = color, StrokeThickness = 1.8, Dashes = _palette.Dashes(mark), MinimumSegmentLength = 1,
            LineStyle = mark is Line ? LineStyle.Solid : LineStyle.None,
            MarkerType = mark is Line { HasMarkers: false } ? MarkerType.None : _palette.Shape(mark),
            MarkerSize = PointsOf(mark).Count > 100 ? 1.5 : 2.8, MarkerFill = fill, MarkerStroke = color,
        };
        switch (mark)
        {
            case Events events:
                var times = events.Times.Select(_x.Place).ToList();
                var rules = new LineSeries { Color = OxyColor.FromAColor(150, color), StrokeThickness = 1 };
                rules.Points.AddRange(times.SelectMany(x => new[] { new(x, _y.Minimum), new(x, _y.Maximum), DataPoint.Undefined }));
                line.Points.AddRange(times.Select(x => new DataPoint(x, _y.Maximum)));
                return events.HasRules ? [rules, line] : [line];
            case Bands bands:
                // Adjacent periods are joined, because their edges would show.
                var (starts, ends) = (bands.Periods.Select(p => p.From).ToList(), bands.Periods.Select(p => p.To).ToList());
                var shade = new RectangleBarSeries { FillColor = fill, StrokeThickness = 0 };
                foreach (var (from, to) in starts.Except(ends).Zip(ends.Except(starts)))
                {
                    shade.Items.Add(new(_x.Place(from), _y.Minimum, _x.Place(to), _y.Maximum) { Title = "" });
                }

                return [shade];
            case Bars:
                var bars = new RectangleBarSeries { FillColor = fill, StrokeColor = color, StrokeThickness = 0.8 };
                foreach (var bar in _bars.Where(b => ReferenceEquals(b.Mark, mark) && !double.IsNaN(_x.Place(b.End.Value))))
                {
                    var start = _x.Place(bar.Start) is var place && place > _x.Minimum ? place : _x.Minimum;
                    var half = bar.Thickness * 0.42;
                    bars.Items.Add(new(start, bar.Center - half, _x.Place(bar.End.Value), bar.Center + half) { Title = "" });
                    if (_x.Interval(bar.End) is (var center, > 0 and var length))
                    {
                        errors.Points.Add(new(center, bar.Center, length, 0));
                    }
                }

                return [bars, errors];
            default:
                line.Points.AddRange(PointsOf(mark).Select(Place));
                errors.Points.AddRange(
                    from point in PointsOf(mark)
                    let interval = _y.Interval(point.Y)
                    where Place(point).IsDefined() && interval.Length > 0
                    select new ScatterErrorPoint(_x.Place(point.X), interval.Center, 0, interval.Length));
                return [errors, line];
        }
    }

    /// <param name="Center">In categories from the top, as is the thickness.</param>
    private sealed record Bar(Bars Mark, double Start, Estimate End, double Center, double Thickness);
}
