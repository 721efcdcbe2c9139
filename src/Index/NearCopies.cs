using System.Buffers;
using System.Numerics.Tensors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index;

/// <summary>
/// Detects a graph search that is trapped in a group of almost equal vectors, such as one text embedded many times. The group fills the
/// beam, and its rows link mostly to each other, so the search may never see a nearer group. The caller then scans instead.
/// </summary>
internal static class NearCopies
{
    /// <summary>The ranks 0, Stride, 2 · Stride, … of a beam are compared. Smaller groups do little harm.</summary>
    public const int Stride = 4, Samples = 5;

    /// <summary>Near copies are this many times closer to each other than to the query and to other rows, in squared distance.</summary>
    public const float Ratio = 6;

    /// <summary>Whether near copies fill the beam of a full-precision search.</summary>
    /// <param name="rowOf">The row of each node; empty if they have the same numbers.</param>
    public static bool Fill(HnswScratch scratch, ReadOnlySpan<int> rowOf, ReadOnlySpan<float> query, VectorSource source, int rows)
    {
        Span<int> sampled = stackalloc int[Math.Min(Samples, (scratch.BeamCount + Stride - 1) / Stride)];
        for (int i = 0; i < sampled.Length; i++)
            sampled[i] = OrderedKey.Row(scratch.Beam[i * Stride]) is var node && rowOf.IsEmpty ? node : rowOf[node];
        return Fill(sampled, query, source, rows);
    }

    /// <param name="sampled">The rows at the sampled ranks.</param>
    /// <param name="rows">The number of rows in the graph.</param>
    public static bool Fill(ReadOnlySpan<int> sampled, ReadOnlySpan<float> query, VectorSource source, int rows)
    {
        float[] buffer = ArrayPool<float>.Shared.Rent(2 * query.Length);
        int pairs = 0;
        for (int i = 1; i < sampled.Length; i++)
        {
            ReadOnlySpan<float> row = source.Row(sampled[i], buffer.AsSpan(query.Length)), previous = source.Row(sampled[i - 1], buffer);
            float far = Ratio * Gap(row, previous);
            if (!(Gap(row, query) > far) || row.SequenceEqual(previous)) continue;
            // Seen from a query far outside the data, all rows are close to each other.
            for (int other = 0; other < Samples; other++)
            {
                if (!(Gap(row, source.Row((int)((long)other * rows / Samples), buffer)) > far)) continue;
                pairs++;
                break;
            }
        }

        ArrayPool<float>.Shared.Return(buffer);
        return pairs >= 2;

        float Gap(ReadOnlySpan<float> a, ReadOnlySpan<float> b) =>
            source.Space.Metric == MetricType.L2 ? L2Squared.Compute(a, b) : 1 - TensorPrimitives.CosineSimilarity(a, b);
    }
}
