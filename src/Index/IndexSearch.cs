using MiniMilvus.Core.Query;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index;

/// <summary>The parameters of an index search.</summary>
public readonly record struct IndexSearch
{
    /// <summary>Requests the k nearest rows with a beam width of ef. If ef is less than k, the search uses k.</summary>
    public IndexSearch(int k, int ef)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(k, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(ef, 1);
        K = k;
        Ef = ef;
    }

    /// <summary>The number of results requested.</summary>
    public int K { get; }

    /// <summary>Beam width: larger finds more of the true neighbors and takes longer.</summary>
    public int Ef { get; }

    /// <summary>A bitmap of the rows that may be returned, or null to allow all. Rows past the end of the bitmap are excluded.</summary>
    public BitSet? Allowed { get; init; }

    /// <summary>
    /// Excludes rows at or above this limit. A caller that reads <see cref="HnswGraph.Count"/> and scans the unindexed rows itself passes
    /// that count here. Otherwise, a row indexed in the meantime could be returned twice.
    /// </summary>
    public int RowLimit { get; init; } = int.MaxValue;

    /// <summary>The request's options. <see cref="Ef"/> and <see cref="Farthest"/> hold the effective beam width and radius.</summary>
    public SearchOptions Options { get; init; }

    /// <summary>
    /// The radius of a range search; rows beyond it may be omitted. IVF scans until several consecutive lists have no match. A quantized
    /// graph traverses as usual but reranks fewer rows.
    /// </summary>
    public float Farthest { get; init; } = float.PositiveInfinity;

    /// <summary>
    /// A pruning hint: the caller already has k results within this distance, so the index may skip more distant rows. Unlike
    /// <see cref="Farthest"/>, it never makes the index search more rows.
    /// </summary>
    public float PruneBeyond { get; init; } = float.PositiveInfinity;

    /// <summary>If set, a <see cref="Quantized.QuantizedGraph"/> may add its candidates here and return no results.</summary>
    internal Quantized.RerankQueue? Reranking { get; init; }

    /// <summary>Rows beyond this distance may be left out.</summary>
    internal float Cutoff => Math.Min(Farthest, PruneBeyond);

    /// <summary>Whether to use the index, scan the rows, or choose automatically.</summary>
    public SearchPath Path { get; init; }
}

/// <summary>The choice between the index and a scan.</summary>
public enum SearchPath
{
    /// <summary>Uses the index unless scanning the allowed rows is expected to cost less.</summary>
    Auto,

    /// <summary>Always uses the index.</summary>
    Walk,

    /// <summary>Always scans.</summary>
    Scan,
}
