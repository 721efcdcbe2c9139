namespace MiniMilvus.Benchmarks.Headline;

/// <summary>A figure of MiniMilvus and its baseline, from the same repeats. The better one is bold if their ranges are apart.</summary>
internal sealed record Comparison(Spread Ours, Spread Baseline, string BaselineName, string Unit)
{
    public string OurCell => Cell(Ours, Baseline);

    public string BaselineCell => $"{BaselineName}: {Cell(Baseline, Ours)}";

    /// <summary>A rate, such as MB/s, is better if it is higher. Every other unit is a cost.</summary>
    private bool IsRate => Unit.Contains('/', StringComparison.Ordinal);

    private string Cell(Spread figure, Spread other)
    {
        var wins = IsRate ? other.IsBelow(figure) : figure.IsBelow(other);
        return wins ? $"**{figure}**" : $"{figure}";
    }
}
