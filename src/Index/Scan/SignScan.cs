using System.Buffers;
using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Cold;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Scan;

/// <summary>
/// Searches rows that wait for an index, reading one bit per dimension (RaBitQ). With a row c + r, where c is its block's centroid:
/// <code>
/// L2:          distance = ‖v‖² + ‖r‖² − 2 r·v       v = q − c
/// IP, cosine:  distance = −q·c + α (−r·c − r·v)     v = q/α − c, with α chosen to minimize the error
/// </code>
/// Only r·v is estimated, with a known standard deviation. A row gets an exact distance unless its estimate is several deviations beyond
/// the heap's worst hit. Data that the codes describe poorly therefore costs time, not recall.
/// </summary>
internal static unsafe class SignScan
{
    /// <summary>A conservative ratio of the cost of an exact scan to that of this one.</summary>
    public const int Speedup = 8;

    /// <summary>RaBitQ's ε₀. Even a row that ties with the worst hit is then a candidate with a probability of 97%.</summary>
    private const float DeviationsMin = 1.9f;

    /// <summary>The relative error allowed for float arithmetic. It matters when the residuals are tiny or zero.</summary>
    private const float Rounding = 1e-5f;

    /// <summary>If a block has fewer allowed rows, their exact distances cost less than its codes.</summary>
    private const int AllowedRowsMin = 32;

    /// <summary>Like <see cref="ExactScan"/>, but approximate. As with a graph, a larger <paramref name="ef"/> raises the recall.</summary>
    /// <returns>The number of reranked rows.</returns>
    public static long ScanBatch(
        VectorSource source, int first, int count, ReadOnlySpan<float> queries, BitSet? allowed, Span<TopKHeap> heaps, long keyBase,
        int ef, InstructionSet kernels)
    {
        RandomRotation rotation = source.Signs.Rotation;
        int dimension = source.Space.Dimension, bits = rotation.Length, end = Math.Min(first + count, allowed?.Length ?? int.MaxValue);
        float deviations = DeviationsMin + (MathF.Log2(Math.Max(1, (float)ef / heaps[0].K)) / 4);
        float[] buffer = ArrayPool<float>.Shared.Rent(4 * bits);
        long computed = 0;
        fixed (float* scratch = buffer)
        {
            Span<float> query = buffer.AsSpan(2 * bits, dimension), rotated = buffer.AsSpan(3 * bits, bits);
            for (int q = 0; q < heaps.Length; q++)
            {
                source.Space.Prepare(queries.Slice(q * dimension, dimension), query);
                rotation.Rotate(query, 1, rotated);
                Pruner pruner = default;
                for (int at = first, rows; at < end; at += rows)
                {
                    rows = Math.Min(end - at, SignBlock.Rows - (at % SignBlock.Rows));
                    SignBlock? block = (allowed?.Count(at, rows) ?? rows) < AllowedRowsMin ? null : source.Signs.BlockOf(at);
                    using MemoryHandle? pin = block?.Groups.TryPin();
                    if (block is null || pin is null)
                    {
                        ExactScan.ScanBatch(source, at, rows, queries.Slice(q * dimension, dimension), allowed, heaps.Slice(q, 1), keyBase);
                        continue;
                    }

                    pruner = pruner.Block?.Centroid == block.Centroid
                        ? pruner with { Block = block }
                        : new Pruner(block, source.Space.Metric, rotated, deviations, kernels, scratch);
                    computed += source.Space.Metric switch
                    {
                        MetricType.L2 => Rerank<L2Metric>(source, at, rows, pruner, in query[0], allowed, ref heaps[q], keyBase),
                        MetricType.IP => Rerank<InnerProductMetric>(source, at, rows, pruner, in query[0], allowed, ref heaps[q], keyBase),
                        _ => Rerank<CosineMetric>(source, at, rows, pruner, in query[0], allowed, ref heaps[q], keyBase),
                    };
                }
            }
        }

        ArrayPool<float>.Shared.Return(buffer);
        return computed;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int Rerank<TMetric>(
        VectorSource source, int first, int count, in Pruner pruner, in float query, BitSet? allowed, ref TopKHeap heap, long keyBase)
        where TMetric : struct, IMetric
    {
        using BatchedRows rows = source.View();
        var scorer = new Scorer<BatchedRows, TMetric>(rows, source.InverseNorms, in query, source.Space.Dimension);
        int computed = 0, end = first + count;
        ulong pending = 0;

        // The candidates among 64 rows are prefetched while the next 64 are estimated.
        for (int word = first >> 6; word << 6 < end || pending != 0; word++)
        {
            ulong found = word << 6 >= end ? 0 : allowed?.WordWithin(word, first, end) ?? BitSet.RangeMask(word, first, end);
            if (found != 0) found &= pruner.FindCandidates(word << 6, heap.Threshold);
            for (ulong rest = found; rest != 0; rest &= rest - 1) scorer.Prefetch((word << 6) + BitOperations.TrailingZeroCount(rest));
            for (; pending != 0; pending &= pending - 1, computed++)
            {
                int row = ((word - 1) << 6) + BitOperations.TrailingZeroCount(pending);
                float distance = scorer.ToRow(row);
                if (!(distance > heap.Threshold)) heap.Push(keyBase + row, distance);
            }

            pending = found;
        }

        return computed;
    }

    /// <summary>Computes probable lower bounds of one query's distances to the rows of one block.</summary>
    private readonly struct Pruner
    {
        private readonly InstructionSet _kernels;
        private readonly ScanTable _table;
        private readonly float _alpha = 1, _constant;

        /// <param name="scratch">Twice as long as the rotated query.</param>
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public Pruner(
            SignBlock block, MetricType metric, ReadOnlySpan<float> query, float deviations, InstructionSet kernels, float* scratch)
        {
            (Block, _kernels) = (block, kernels);
            float centroidNorm = block.CentroidNorm;
            if (metric != MetricType.L2 && centroidNorm > 0)
            {
                // The formula holds for any α, but dividing a bound by it requires a positive one.
                float product = InnerProduct.Compute(query, block.Centroid), queryNorm = ResidualCode.Norm(query);
                _alpha = MathF.Max(product / centroidNorm, queryNorm / 64) / centroidNorm;
                _constant = -product - (Rounding * queryNorm * centroidNorm);
            }

            var v = new Span<float>(scratch, query.Length);
            TensorPrimitives.Multiply(query, 1 / _alpha, v);
            TensorPrimitives.Subtract(v, block.Centroid, v);
            float norm = MathF.Sqrt(InnerProduct.Compute(v, v));
            if (metric == MetricType.L2) _constant = norm * (norm - (Rounding * (norm + centroidNorm)));
            if (!(norm > MathF.Max(1 / SignBlock.NormMax, Rounding * centroidNorm) && norm + centroidNorm < SignBlock.NormMax))
                _constant = float.NegativeInfinity; // Prunes nothing.

            // Overestimating r·v turns the estimated distance into a lower bound. Rounding the table's entries adds to the deviation.
            ScanTable table = ScanTable.Fill(scratch, query.Length, (byte*)(scratch + query.Length));
            float deviation = float.Hypot(ResidualQuery.UnitDeviation * norm, table.Step * MathF.Sqrt(table.Groups / 12f));
            _table = table with { Offset = table.Offset + (deviations * deviation) };
        }

        public SignBlock Block { get; init; }

        /// <summary>Returns a bit for each of 64 rows that may be within the distance.</summary>
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public ulong FindCandidates(int firstRow, float distance)
        {
            float limit = MathF.BitIncrement((distance + (Rounding * MathF.Abs(distance)) - _constant) / _alpha);
            if (!float.IsFinite(limit)) return ulong.MaxValue;
            byte* group = Block.Groups.Pointer + (firstRow % SignBlock.Rows / SignBlock.GroupRows * Block.GroupBytes);
            Prefetch.Bytes(group + (2 * Block.GroupBytes), 2 * Block.GroupBytes); // Harmless past the block's end.
            return Below(limit, group) | ((ulong)Below(limit, group + Block.GroupBytes) << SignBlock.GroupRows);
        }

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        private uint Below(float limit, byte* group) => _kernels switch
        {
            InstructionSet.Avx512 => Avx512Kernels.EstimateRows(group, _table, limit),
            InstructionSet.Avx2 => Avx2Kernels.EstimateRows(group, _table, limit),
            InstructionSet.Vector128 => Vector128Kernels.EstimateRows(group, _table, limit),
            _ => ScalarKernels.EstimateRows(group, _table, limit),
        };
    }
}
