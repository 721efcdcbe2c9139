using System.Globalization;
using OxyPlot;
using OxyPlot.Axes;

namespace MiniMilvus.Experiments;

/// <summary>The range and ticks of an axis. Logarithmic and category axes are linear in their positions, so one class draws all.</summary>
internal sealed class Scale : LinearAxis
{
    private static readonly int[] RoundSteps = [1, 2, 5, 10, 20, 50, 100, 200];
    private readonly bool _isLog, _isIntegral;
    private List<double> _minor = [];

    /// <param name="values">They set the range. Their intervals may widen it by a quarter; longer intervals are clipped.</param>
    public Scale(Axis axis, IEnumerable<Estimate> values)
    {
        (_isLog, Title, TitleFontSize, AxisTitleDistance, MajorTickSize, MinorTickSize) = (axis.IsLog, axis.Label, 13, 9, 4, 2);
        (AxislineStyle, AxislineColor, TicklineColor, TextColor) = (LineStyle.Solid, Palette.Soft, Palette.Soft, Palette.Soft);
        (MajorGridlineStyle, MajorGridlineColor, ClipTitle) = (LineStyle.Solid, Palette.Grid, false);
        LabelFormatter = position => Labels[position];

        var shown = values.Where(v => !double.IsNaN(Place(v.Value))).ToList();
        var places = shown.Select(v => Place(v.Value)).DefaultIfEmpty(0).ToList();
        var (low, high) = _isLog ? (places.Min(), places.Max()) : (Math.Min(0, places.Min()), Math.Max(0, places.Max()));
        var span = high > low ? high - low : 1;
        var ends = shown.SelectMany(v => new[] { Place(v.Low), Place(v.High) }).Where(double.IsFinite)
            .Select(end => Math.Clamp(end, _isLog || low < 0 ? low - (span / 4) : 0, high + (span / 4))).Concat([low, high]).ToList();
        var margin = high > low ? span * 0.03 : _isLog ? 0.3 : 1;
        low = _isLog || low < 0 ? ends.Min() - margin : 0;
        Minimum = Place(axis.Min ?? double.NaN) is var min && double.IsFinite(min) ? min : low;
        Maximum = Place(axis.Max ?? double.NaN) is var max && double.IsFinite(max) ? max : ends.Max() + margin;
        Maximum = Maximum > Minimum ? Maximum : Minimum + 1;
        _isIntegral = shown.TrueForAll(v => double.IsInteger(v.Value)) && Value(Maximum) - Value(Minimum) >= 1;
    }

    /// <summary>The text at each tick's position.</summary>
    public Dictionary<double, string> Labels { get; private set; } = [];

    public double LabelWidth => Labels.Values.Select(label => SvgCanvas.Width(label)).DefaultIfEmpty(0).Max();

    public static Scale OfCategories(Axis axis, IEnumerable<string> labels) => new(new(axis.Label), [])
    {
        Minimum = -0.5, Maximum = Math.Max(1, axis.Categories.Count) - 0.5, StartPosition = 1, EndPosition = 0,
        Labels = labels.Index().ToDictionary(label => (double)label.Index, label => label.Item),
        MajorGridlineStyle = LineStyle.None, MajorTickSize = 0, TextColor = Palette.Ink,
    };

    /// <summary>The position of a value, or NaN if the axis cannot show it.</summary>
    public double Place(double value) => (_isLog ? Math.Log10(value) : value) is var place && double.IsFinite(place) ? place : double.NaN;

    /// <summary>The center and the length of an error bar, which ends not far outside the range.</summary>
    public (double Center, double Length) Interval(Estimate estimate)
    {
        var (low, high) = (End(estimate.Low), End(estimate.High));
        return ((low + high) / 2, high - low);

        double End(double end) =>
            Math.Clamp(_isLog ? Math.Log10(Math.Max(0, end)) : end, (2 * Minimum) - Maximum, (2 * Maximum) - Minimum);
    }

    /// <summary>Chooses the densest round ticks whose labels do not touch on an axis of this length.</summary>
    public void ChooseTicks(double pixels)
    {
        var logarithmic = _isLog && Multiples([1, 2, 5]).Count >= 3;
        var unit = Math.Pow(10, Math.Floor(Math.Log10(Value(Maximum) - Value(Minimum))) - 1);
        var candidates = logarithmic
            ? [Multiples([1, 2, 5]), Multiples(Maximum - Minimum < 3 ? [1, 3] : [1]),
                .. Enumerable.Range(1, 20).Select(decades => Multiples([1], decades))]
            : RoundSteps.Select(n => n * unit).Where(step => step > 0.9 || !_isIntegral).Select(Steps).ToList();
        var ticks = candidates.Find(t => t.Count <= 9 && t.Zip(t.Skip(1)).All(pair =>
            (Place(pair.Second) - Place(pair.First)) / (Maximum - Minimum) * pixels
                >= (IsHorizontal() ? ((SvgCanvas.Width(Text(pair.First)) + SvgCanvas.Width(Text(pair.Second))) / 2) + 14 : 24)));
        Labels = (ticks ?? []).DistinctBy(Place).ToDictionary(Place, Text);
        _minor = logarithmic && Maximum - Minimum < 7 ? Multiples([1, 2, 3, 4, 5, 6, 7, 8, 9]).ConvertAll(Place) : [];
    }

    public override void GetTickValues(
        out IList<double> majorLabelValues, out IList<double> majorTickValues, out IList<double> minorTickValues) =>
        (majorLabelValues, majorTickValues, minorTickValues) = ([.. Labels.Keys], [.. Labels.Keys], _minor);

    private static string Text(double value) => (value + 0.0).ToString("#,0.############", CultureInfo.InvariantCulture);

    private double Value(double place) => _isLog ? Math.Pow(10, place) : place;

    private bool Contains(double value) => Math.Abs(Place(value) - ((Minimum + Maximum) / 2)) <= (Maximum - Minimum) * 0.500001;

    private List<double> Steps(double step) =>
        [.. Enumerable.Range(0, 102).Select(i => (Math.Floor(Value(Minimum) / step) + i) * step).Where(Contains)];

    private List<double> Multiples(int[] factors, int decades = 1) =>
    [
        .. Enumerable.Range((int)Math.Floor(Minimum), (int)(Maximum - Minimum) + 2).Where(power => power % decades == 0)
            .SelectMany(power => factors.Select(factor => factor * Math.Pow(10, power))).Where(Contains),
    ];
}
