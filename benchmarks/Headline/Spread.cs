using System.Globalization;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>The median and the range of a figure over its repeats.</summary>
internal sealed record Spread(double Median, double Min, double Max, int Repeats)
{
    /// <summary>With fewer repeats, two ranges are too often apart by chance.</summary>
    public const int RepeatsMin = 3;

    public static Spread Of(IEnumerable<double> repeats)
    {
        double[] sorted = [.. repeats.Order()];
        var median = (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
        return new(median, sorted[0], sorted[^1], sorted.Length);
    }

    /// <summary>Compares the ranges as they are printed, so that a reader can check the result.</summary>
    public bool IsBelow(Spread other) => Math.Min(Repeats, other.Repeats) >= RepeatsMin && Round(Max) < Round(other.Min);

    public override string ToString() => Repeats == 1 ? Format(Median) : $"{Format(Median)} ({Format(Min)}–{Format(Max)})";

    private static double Round(double value) =>
        double.Parse(value.ToString("G2", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);

    /// <summary>Two significant digits, including a trailing zero.</summary>
    private static string Format(double value)
    {
        var rounded = Round(value);
        var decimals = rounded == 0 ? 0 : Math.Max(0, 1 - (int)Math.Floor(Math.Log10(Math.Abs(rounded))));
        return rounded.ToString($"N{decimals}", CultureInfo.InvariantCulture);
    }
}
