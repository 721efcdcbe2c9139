using MiniMilvus.Core.Query;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index;

/// <summary>What to search for: how many, how hard, and among which rows.</summary>
public readonly record struct IndexSearch
{
    /// <summary>Asks for k rows with beam width ef (raised to k where smaller).</summary>
    public IndexSearch(int k, int ef)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(k, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(ef, 1);
        K = k;
        Ef = ef;
    }

    /// <summary>Rows wanted.</summary>
    public int K { get; }

    /// <summary>Beam width: larger finds more of the true neighbors and takes longer.</summary>
    public int Ef { get; }

    /// <summary>Rows that may be found; null means all. Rows past its end may not.</summary>
    public BitSet? Allowed { get; init; }

    /// <summary>Rows at or above this are not found: a snapshot over a graph that grows. A caller that scans the rest from
    /// <see cref="HnswGraph.Count"/> passes the count it read, so that no row is found twice.</summary>
    public int RowLimit { get; init; } = int.MaxValue;

    /// <summary>The request's options. <see cref="Ef"/> and <see cref="Farthest"/> hold the effective beam width and radius.</summary>
    public SearchOptions Options { get; init; }

    /// <summary>An int8 graph (HNSW_SQ) reranks this many times k rows at full precision. Values below 1 count as 1.</summary>
    public float RefineK { get => Options.RefineK; init => Options = Options with { RefineK = value }; }

    /// <summary>Of an IVF index: how many lists are scanned (Milvus: nprobe); 0 leaves it to the index.</summary>
    public int Probes { get => Options.Probes; init => Options = Options with { Probes = value }; }

    /// <summary>
    /// Rows beyond this distance are not wanted, and may be left out. All others are: lists are scanned until none of the next few has one
    /// (a range search). A graph of codes walks as far as without it, and reads fewer whole vectors.
    /// </summary>
    public float Farthest { get; init; } = float.PositiveInfinity;

    /// <summary>The caller already has k rows within this distance. Unlike a range, it only saves work and never adds any.</summary>
    public float PruneBeyond { get; init; } = float.PositiveInfinity;

    /// <summary>Rows beyond this distance may be left out.</summary>
    internal float Cutoff => Math.Min(Farthest, PruneBeyond);

    /// <summary>Whether to let the index choose between itself and a scan.</summary>
    public SearchPath Path { get; init; }
}

/// <summary>How a search goes about it.</summary>
public enum SearchPath
{
    /// <summary>Walks the graph, or looks through lists, unless a scan of the allowed rows is expected to cost less.</summary>
    Auto,

    /// <summary>Uses the index in any case.</summary>
    Walk,

    /// <summary>Scans in any case.</summary>
    Scan,
}
