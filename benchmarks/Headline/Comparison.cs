namespace MiniMilvus.Benchmarks.Headline;

/// <summary>A figure of MiniMilvus, and the baseline from the same run.</summary>
internal sealed record Comparison(double Value, double Baseline, string Unit, string Peer)
{
    public double Ratio => Value / Baseline;
}
