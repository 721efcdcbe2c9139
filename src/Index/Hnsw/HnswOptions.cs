using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Index.Hnsw;

/// <summary>The build parameters of an HNSW graph. M and efConstruction have the same meaning as in Milvus.</summary>
public sealed record HnswOptions
{
    /// <summary>The maximum efConstruction. Larger values slow the build without improving a segment's graph.</summary>
    public const int EfConstructionMax = 32768;

    /// <summary>
    /// An index definition may request a larger M, but <see cref="Of"/> reduces it to this value. Larger values bring no benefit, and the
    /// neighbor lists of a large segment would not fit in an index file.
    /// </summary>
    public const int MMax = 256;

    /// <summary>Neighbors per row on the upper levels, 2..2048. Level 0 holds twice as many.</summary>
    public int M { get; init; } = 16;

    /// <summary>The beam width during construction, 1..32768.</summary>
    public int EfConstruction { get; init; } = 200;

    /// <summary>Seed of the hash that gives each row its level. The same seed and rows give the same graph, byte for byte.</summary>
    public ulong Seed { get; init; } = 0x9E37_79B9_7F4A_7C15;

    /// <summary>Takes M and efConstruction from an index definition, applying defaults and limits.</summary>
    public static HnswOptions Of(IndexKind kind)
    {
        var options = new HnswOptions();
        return options with
        {
            M = Math.Min(kind.M ?? options.M, MMax),
            EfConstruction = Math.Min(kind.EfConstruction ?? options.EfConstruction, EfConstructionMax),
        };
    }

    internal void Check()
    {
        CheckRange(M, 2, 2048, nameof(M));
        CheckRange(EfConstruction, 1, EfConstructionMax, nameof(EfConstruction));
    }

    private static void CheckRange(int value, int low, int high, string name)
    {
        if (value < low || value > high)
            throw new ArgumentOutOfRangeException(name, value, $"expected {low}..{high}");
    }
}
