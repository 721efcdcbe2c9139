namespace MiniMilvus.Benchmarks.Headline;

/// <summary>A figure of MiniMilvus, and the baseline from the same run.</summary>
internal sealed record Comparison(double Value, double Baseline, string Unit, string Peer)
{
    public double Ratio => Value / Baseline;

    /// <summary>The peer without its version or configuration.</summary>
    public string Product => Peer.Split(' ')[0];
}
