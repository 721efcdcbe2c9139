using MiniMilvus.Client;

namespace MiniMilvus.Experiments;

/// <summary>A collection, table or vector set with an integer key and a vector.</summary>
internal sealed record Table(int Dimension, SimilarityMetricType Metric, IndexSpec Index)
{
    public string Name { get; } = $"experiment_{Guid.NewGuid():N}";
}

/// <param name="Parameters">The build parameters, by their names in Milvus.</param>
/// <param name="Ef">The size of a search's candidate list.</param>
internal sealed record IndexSpec(IndexType Type, Dictionary<string, int> Parameters, int Ef)
{
    public static IndexSpec Default => new(IndexType.Hnsw, new() { ["M"] = 16, ["efConstruction"] = 200 }, Ef: 64);

    public override string ToString() => $"{Type}".ToUpperInvariant() + string.Concat(Parameters.Select(p => $", {p.Key} {p.Value}"))
        + (Type == IndexType.Hnsw ? $", ef {Ef}" : "");
}

/// <param name="Level">Other engines have only one level.</param>
/// <param name="WrittenAt">For Session: the timestamp of a write, which extends the writer's session to the reader.</param>
/// <param name="Mode">One of <see cref="Target.Modes"/>.</param>
internal sealed record SearchOptions(
    int Ef, int Limit = Scorer.K, ConsistencyLevel Level = ConsistencyLevel.Strong, ulong WrittenAt = 0, string Mode = "");
