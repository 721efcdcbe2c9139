namespace MiniMilvus.Experiments;

/// <summary>An interval without a successful call, by the trial's clock.</summary>
internal readonly record struct Gap(double Start, double End)
{
    public double Ms => (End - Start) * 1000;

    /// <summary>The part of the gap between two times.</summary>
    public double MsBetween(double from, double to) => Math.Max(0, Math.Min(End, to) - Math.Max(Start, from)) * 1000;

    /// <summary>The longest interval between consecutive successes after <paramref name="since"/>, which counts as the first.</summary>
    public static Gap Longest(IEnumerable<Response> responses, double since)
    {
        double[] ends = [since, .. responses.Where(r => r.IsSuccess && r.End > since).Select(r => r.End).Order()];
        return ends.Zip(ends.Skip(1), (start, end) => new Gap(start, end)).MaxBy(gap => gap.Ms);
    }
}
