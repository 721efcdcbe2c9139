using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Scan;

/// <summary>
/// Distances from a query to consecutive rows, bit-identical to those of a search. Used when ranking depends on more than distance.
/// </summary>
public static class RowDistances
{
    /// <summary>Fills <paramref name="into"/> with distances, starting at row <paramref name="first"/>.</summary>
    /// <param name="prepared">The output of <see cref="VectorSpace.Prepare"/>.</param>
    public static void Measure(VectorSource source, int first, ReadOnlySpan<float> prepared, Span<float> into)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(prepared.Length, source.Space.Dimension);
        source = source.Prepare(first, into.Length);
        switch (source.Space.Metric)
        {
            case MetricType.L2: Run<L2Metric>(source, first, prepared, into); break;
            case MetricType.IP: Run<InnerProductMetric>(source, first, prepared, into); break;
            default: Run<CosineMetric>(source, first, prepared, into); break;
        }
    }

    private static void Run<TMetric>(VectorSource source, int first, ReadOnlySpan<float> prepared, Span<float> into)
        where TMetric : struct, IMetric
    {
        for (int done = 0; done < into.Length;)
        {
            ReadOnlySpan<float> run = source.Run(first + done);
            ReadOnlySpan<float> norms = TMetric.UsesNorms ? source.InverseNorms[(first + done)..] : default;
            var view = new ContiguousRows(run, prepared.Length);
            var scorer = new Scorer<ContiguousRows, TMetric>(view, norms, in prepared[0], prepared.Length);
            int rows = Math.Min(into.Length - done, run.Length / prepared.Length);
            for (int row = 0; row < rows; row++) into[done + row] = scorer.ToRow(row);
            done += rows;
        }
    }
}
