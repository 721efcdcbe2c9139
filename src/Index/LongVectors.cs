using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index;

/// <summary>
/// Under inner product, a long vector is the nearest neighbor of many rows, and takes the place of their links to each other. That is
/// harmless while such hubs are also the answer. If they are too few, deleted or filtered out, the last hit is a row that links to hubs,
/// and better rows may be unreachable. The caller then scans instead.
/// </summary>
internal static class LongVectors
{
    /// <summary>A quantized graph is built to tolerate fewer hubs than this in a neighbor list.</summary>
    private const int HubsMin = 16;

    /// <summary>Whether a neighbor's squared norm is about twice the row's, or more. Never true for L2, which has no weights.</summary>
    public static bool IsHub(in NodeMetadata neighbor, in NodeMetadata row) => row.Weight - neighbor.Weight > row.Norm - row.Weight;

    public static unsafe bool Surround(int node, in QuantizedRecords records)
    {
        int hubs = 0;
        records.Verifier?.VerifyLinks(node);
        foreach (int other in new ReadOnlySpan<int>(records.Links(node), records.Slots))
        {
            if ((uint)other >= (uint)records.Rows) continue;
            records.Verifier?.VerifyCode(other);
            hubs += IsHub(*records.Metadata(other), *records.Metadata(node)) ? 1 : 0;
        }

        return hubs >= HubsMin;
    }

    /// <summary>The test for a full-precision graph, in which one hub displaces most other links.</summary>
    /// <param name="nearest">The row's first neighbor, or −1.</param>
    public static bool Surround(int row, int nearest, VectorSource source) => source.Space.Metric == MetricType.IP && nearest >= 0
        && InnerProduct.InverseNorm(source.Row(row)) > 1.75f * InnerProduct.InverseNorm(source.Row(nearest));
}
