using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// The number of rows that fit in one index file. It assumes the full-precision graph (docs/formats/graph.md), which is the largest form
/// that a build can fall back to.
/// </summary>
public static class IndexFileRows
{
    private const int DefaultM = 16;
    private const int MMax = 256;

    /// <summary>Beside the records a file has headers, and what aligns them.</summary>
    private const double RecordsShare = 0.99;

    /// <summary>The fewest of any of its indexes.</summary>
    public static long MaxOf(CollectionRecord collection)
    {
        var rows = long.MaxValue;
        foreach (var index in collection.Indexes)
        {
            if (collection.Schema.Find(index.Field) is { Type: DataType.FloatVector } field
                && IndexKind.Of(field, index) is { Structure: IndexStructure.Graph } kind)
            {
                rows = Math.Min(rows, MaxOf(field.Dim, kind.M ?? DefaultM));
            }
        }

        return rows;
    }

    /// <summary>Of a graph over vectors of a dimension.</summary>
    public static long MaxOf(int dimension, int m) => (long)(Array.MaxLength * RecordsShare / BytesOfFloats(dimension, m));

    private static int BytesOfFloats(int dimension, int m)
    {
        var lists = 2 * Math.Clamp(m, DefaultM, MMax) * sizeof(int);
        return Up(Up(dimension * sizeof(float), 64) + lists, 64) + lists + 16; // upper levels take less than the ground level
    }

    private static int Up(int value, int multiple) => (value + multiple - 1) / multiple * multiple;
}
