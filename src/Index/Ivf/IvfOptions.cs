using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Index.Ivf;

/// <summary>Build parameters of an IVF_FLAT index.</summary>
public sealed record IvfOptions
{
    /// <summary>The largest nlist that Milvus accepts.</summary>
    public const int ListsMax = 65536;

    /// <summary>The minimum number of rows needed to train one centroid.</summary>
    private const int RowsPerListMin = 40;

    /// <summary>The number of lists (Milvus: nlist), 1..65536. It is reduced for small segments.</summary>
    public int Lists { get; init; } = 128;

    /// <summary>Seeds the initial centroids. The same seed and rows give a byte-identical index.</summary>
    public ulong Seed { get; init; } = 0x9E37_79B9_7F4A_7C15;

    /// <summary>The options of an index definition, with defaults filled in.</summary>
    public static IvfOptions Of(IndexKind kind)
    {
        var options = new IvfOptions();
        return options with { Lists = kind.Lists ?? options.Lists };
    }

    internal int ListsFor(int rows)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Lists, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Lists, ListsMax);
        return Math.Clamp(rows / RowsPerListMin, 1, Lists);
    }
}
