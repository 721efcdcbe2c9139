using System.Globalization;
using MathNet.Numerics.Distributions;

namespace MiniMilvus.Experiments;

/// <summary>A value with its 95 % confidence interval, or with the range of its repeats. One repeat has neither.</summary>
internal readonly record struct Estimate(double Value, double Low, double High)
{
    public static implicit operator Estimate(double value) => new(value, double.NaN, double.NaN);

    public bool HasInterval => !double.IsNaN(Low);

    /// <summary>Whether the bounds are the lowest and the highest repeat, and not a confidence interval.</summary>
    public bool IsRange { get; init; }

    /// <summary>For a percentile of a single repeat: its lowest and highest value among the four quarters of that repeat.</summary>
    public (double Min, double Max)? Quarters { get; init; }

    public override string ToString() => ToString(Statistics.Format);

    public string ToString(Func<double, string> format)
    {
        if (!HasInterval)
        {
            return format(Value);
        }

        return IsRange ? $"{format(Value)} ({format(Low)}–{format(High)})" : $"{format(Value)} [{format(Low)}, {format(High)}]";
    }
}

/// <summary>
/// Estimates from samples. Samples of one repeat share a process and a moment, so they are not independent. Intervals therefore come from
/// the variation between repeats: a jackknife that leaves out one repeat at a time.
/// </summary>
internal static class Statistics
{
    /// <summary>With fewer repeats, Student's factor makes an interval uselessly wide. An estimate then has their range.</summary>
    public const int IntervalRepeatsMin = 5;

    /// <summary>A percentile needs this many samples on either side: 10 samples for the median, 500 for p99.</summary>
    private const int TailSamplesMin = 5;

    /// <summary>The nearest-rank percentile, or null if there are too few values.</summary>
    public static double? Percentile(IEnumerable<double> values, double percent)
    {
        var sorted = values.Order().ToList();
        return sorted.Count * Math.Min(percent, 100 - percent) >= TailSamplesMin * 100 ? Rank(sorted, percent) : null;
    }

    /// <summary>Null if there are too few samples. The interval is computed on a log scale, because latencies vary by factors.</summary>
    public static Estimate? Percentile(this IEnumerable<Sample> samples, double percent)
    {
        var all = samples.ToList();
        var sorted = all.OrderBy(s => s.Value).ToList();
        if (Percentile(sorted.Select(s => s.Value), percent) is not { } value)
        {
            return null;
        }

        var parts = LeaveOneRepeatOut(sorted, values => Rank(values, percent));
        if (parts.Count == 0)
        {
            var quarters = all.Index().GroupBy(s => 4 * s.Index / all.Count, s => s.Item.Value)
                .Select(quarter => Rank([.. quarter.Order()], percent)).ToList();
            return (Estimate)value with { Quarters = (quarters.Min(), quarters.Max()) };
        }

        // The jackknife's interval of a tail misses the true value far more often than it claims.
        if (percent > 50 || parts.Count < IntervalRepeatsMin)
        {
            return WithRange(value, [.. sorted.GroupBy(s => s.Repeat, s => s.Value).Select(repeat => Rank([.. repeat], percent))]);
        }

        if (value <= 0 || parts.Exists(part => part <= 0))
        {
            return new(value, value - HalfWidth(parts), value + HalfWidth(parts));
        }

        var factor = Math.Exp(HalfWidth(parts.ConvertAll(Math.Log)));
        return new(value, value / factor, value * factor);
    }

    public static Estimate? Median(this IEnumerable<Sample> samples) => samples.Percentile(50);

    /// <summary>Use this where a repeat yields one value; the interval is then Student's. Null if there are no samples.</summary>
    public static Estimate? Mean(this IEnumerable<Sample> samples)
    {
        var all = samples.ToList();
        if (all.Count == 0)
        {
            return null;
        }

        var mean = all.Average(s => s.Value);
        var repeats = all.GroupBy(s => s.Repeat, s => s.Value).Select(repeat => repeat.Average()).ToList();
        if (repeats.Count < IntervalRepeatsMin)
        {
            return WithRange(mean, repeats);
        }

        var half = HalfWidth(LeaveOneRepeatOut(all, values => values.Average()));
        return new(mean, all.TrueForAll(s => s.Value >= 0) ? Math.Max(0, mean - half) : mean - half, mean + half);
    }

    /// <summary>The median of one value per repeat, with their range. Null if there is none, or one is NaN.</summary>
    public static Estimate? MedianAndRange(List<double> repeats) => repeats.Count == 0 || repeats.Exists(double.IsNaN)
        ? null
        : WithRange(MathNet.Numerics.Statistics.Statistics.Median(repeats), repeats);

    /// <summary>Computes a statistic for each repeat, and returns their <see cref="MedianAndRange"/>. The manual publishes these.</summary>
    public static Estimate? OverRepeats(this IEnumerable<Sample> samples, Func<IEnumerable<Sample>, Estimate?> statistic) =>
        MedianAndRange([.. samples.GroupBy(s => s.Repeat).Select(repeat => statistic(repeat)?.Value ?? double.NaN)]);

    /// <summary>The least-squares line, or null with fewer than three points or a single X. Few points give no interval.</summary>
    public static (Estimate Slope, double Intercept, double RSquared)? Fit(IReadOnlyList<(double X, double Y)> points)
    {
        if (points.Count < 3 || points.All(p => p.X == points[0].X))
        {
            return null;
        }

        var (meanX, meanY) = (points.Average(p => p.X), points.Average(p => p.Y));
        var (xx, yy) = (points.Sum(p => Math.Pow(p.X - meanX, 2)), points.Sum(p => Math.Pow(p.Y - meanY, 2)));
        var slope = points.Sum(p => (p.X - meanX) * (p.Y - meanY)) / xx;
        var residual = Math.Max(0, yy - (slope * slope * xx));
        var standardError = Math.Sqrt(residual / (points.Count - 2) / xx);
        var half = points.Count < IntervalRepeatsMin ? double.NaN : Quantile(points.Count - 2) * standardError;
        return (new(slope, slope - half, slope + half), meanY - (slope * meanX), yy == 0 ? 1 : 1 - (residual / yy));
    }

    /// <summary>Three significant digits, without an exponent.</summary>
    public static string Format(double value) => value == 0 || !double.IsFinite(value)
        ? value.ToString(CultureInfo.InvariantCulture)
        : value.ToString("#,0." + new string('#', Math.Clamp(2 - (int)Math.Floor(Math.Log10(Math.Abs(value))), 0, 9)),
            CultureInfo.InvariantCulture);

    /// <summary>Exactly this many significant digits, for a summary.</summary>
    public static string Rounded(double value, int digits = 2)
    {
        var culture = CultureInfo.InvariantCulture;
        var rounded = double.Parse(value.ToString($"G{digits}", culture), culture);
        var decimals = double.IsNormal(rounded) ? Math.Max(0, digits - 1 - (int)Math.Floor(Math.Log10(Math.Abs(rounded)))) : 0;
        return rounded.ToString($"N{decimals}", culture);
    }

    /// <summary>A cell of a summary table.</summary>
    public static string Rounded(this Estimate? estimate, int digits = 2) => estimate?.ToString(value => Rounded(value, digits)) ?? "–";

    /// <summary>The value with its unit and its uncertainty, for the text of a finding.</summary>
    public static string Format(this Estimate? estimate, string unit) => estimate switch
    {
        null => "unknown (too few samples)",
        { HasInterval: true } => $"{estimate} {unit}",
        { Quarters: var (min, max) } when Format(min) != Format(max) => $"{Format(min)} to {Format(max)} {unit} (one repeat)",
        _ => $"{estimate} {unit} (one repeat)",
    };

    public static double Rank(List<double> sorted, double percent) => sorted[(int)Math.Ceiling(percent * sorted.Count / 100) - 1];

    private static Estimate WithRange(double value, List<double> repeats) =>
        repeats.Count < 2 ? value : new Estimate(value, repeats.Min(), repeats.Max()) { IsRange = true };

    private static List<double> LeaveOneRepeatOut(List<Sample> samples, Func<List<double>, double> statistic)
    {
        var repeats = samples.Select(s => s.Repeat).Distinct().ToList();
        return repeats.Count < 2 ? [] : repeats.ConvertAll(r => statistic([.. samples.Where(s => s.Repeat != r).Select(s => s.Value)]));
    }

    private static double HalfWidth(List<double> parts)
    {
        var mean = parts.Average();
        return Quantile(parts.Count - 1) * Math.Sqrt((parts.Count - 1.0) / parts.Count * parts.Sum(p => Math.Pow(p - mean, 2)));
    }

    private static double Quantile(int degreesOfFreedom) => StudentT.InvCDF(0, 1, degreesOfFreedom, 0.975);
}
