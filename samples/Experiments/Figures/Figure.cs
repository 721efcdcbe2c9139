namespace MiniMilvus.Experiments;

/// <summary>One plot of a report, saved as <c>NAME.svg</c>.</summary>
/// <param name="Caption">How to read the plot.</param>
/// <param name="Finding">What this run shows, computed from its samples.</param>
internal sealed record Figure(string Name, string Title, string Caption, string Finding, IReadOnlyList<Panel> Panels)
{
    /// <summary>Lines below the title, for a plot that is shown without its report.</summary>
    public IReadOnlyList<string> Subtitles { get; init; } = [];

    /// <summary>Panels per row. All panels share one legend.</summary>
    public int Columns { get; init; } = 2;

    /// <summary>The numbers behind the plot; the first row is the header.</summary>
    public IReadOnlyList<string[]> Table { get; init; } = [];

    /// <summary>Further tables, which the terminal and the manual show too: two digits, and the range of the repeats.</summary>
    public IReadOnlyList<List<string[]>> Summaries { get; init; } = [];
}

internal sealed record Panel(string Title, Axis X, Axis Y, IReadOnlyList<Mark> Marks)
{
    /// <summary>Stacks the <see cref="Bars"/> of each category instead of placing them side by side.</summary>
    public bool IsStacked { get; init; }
}

/// <param name="Label">The quantity and its unit, as in "latency (ms)". Linear axes start at zero unless values are negative.</param>
internal sealed record Axis(string Label, bool IsLog = false)
{
    public double? Min { get; init; }

    public double? Max { get; init; }

    /// <summary>For the Y axis of a panel of <see cref="Bars"/>, from top to bottom.</summary>
    public IReadOnlyList<string> Categories { get; init; } = [];
}

internal readonly record struct Point(double X, Estimate Y);

/// <summary>Something drawn in a panel. Marks with the same label share a legend entry; an empty label has none.</summary>
internal abstract record Mark(string Label)
{
    /// <summary>Marks with the same key have the same color. A backend's name has the same color in every figure.</summary>
    public string Color { get; init; } = Label;

    /// <summary>Marks with the same key have the same dash pattern. The first key in a figure is solid.</summary>
    public string Dash { get; init; } = "";
}

/// <summary>A line with error bars where its points have intervals. A point whose value is NaN leaves a gap.</summary>
internal sealed record Line(string Label, IReadOnlyList<Point> Points) : Mark(Label)
{
    /// <summary>A line in the color of the backend and the dash pattern of the variant.</summary>
    public static Line Of(Setup setup, IReadOnlyList<Point> points) =>
        new(setup.Label, points) { Color = setup.Backend, Dash = setup.Variant };

    /// <summary>Off for dense lines, such as distributions and timelines.</summary>
    public bool HasMarkers { get; init; } = true;
}

/// <summary>Unconnected points.</summary>
internal sealed record Dots(string Label, IReadOnlyList<Point> Points) : Mark(Label);

/// <summary>Horizontal bars from zero, so the X axis must be linear. Each category has one, with error bars unless it is stacked.</summary>
internal sealed record Bars(string Label, IReadOnlyList<Estimate?> Values) : Mark(Label);

/// <summary>Vertical lines that mark moments in a timeline.</summary>
internal sealed record Events(string Label, IReadOnlyList<double> Times) : Mark(Label)
{
    /// <summary>Off for frequent events, which then have only a marker at the top.</summary>
    public bool HasRules { get; init; } = true;
}

/// <summary>Shaded periods of a timeline.</summary>
internal sealed record Bands(string Label, IReadOnlyList<(double From, double To)> Periods) : Mark(Label);

/// <summary>One column of a matrix, with a cell for each of the Y axis's categories. Its panel has no other kinds of marks.</summary>
/// <param name="Limit">Larger values are red.</param>
internal sealed record Cells(string Group, string Header, IReadOnlyList<MatrixCell?> Values, double Limit) : Mark("");

internal sealed record MatrixCell(double Value, bool IsLowerBound)
{
    public override string ToString() => IsLowerBound ? $">{(long)Value}" : FormattableString.Invariant($"{Value:0.0}");
}
