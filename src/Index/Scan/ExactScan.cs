using System.Buffers;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Scan;

/// <summary>
/// Brute-force top-k search: exact, deterministic, and the ground truth for graphs. Hits enter the caller's heap under the key
/// <c>keyBase + row</c>, so one heap can serve several sources. Batched queries are scanned block by block, so each block is read from
/// memory once.
/// </summary>
public static class ExactScan
{
    private const int BlockBytes = 64 * 1024;

    /// <summary>
    /// Offers the allowed rows first..first+count−1 to the heap. A null bitmap allows all; rows past its end are not allowed.
    /// </summary>
    public static void Scan(
        VectorSource source, int first, int count, ReadOnlySpan<float> query, BitSet? allowed, ref TopKHeap heap, long keyBase = 0) =>
        ScanBatch(source, first, count, query, allowed, MemoryMarshal.CreateSpan(ref heap, 1), keyBase);

    /// <summary>Like the bitmap overload, but a struct predicate selects the allowed rows.</summary>
    public static void Scan<TFilter>(
        VectorSource source, int first, int count, ReadOnlySpan<float> query, TFilter filter, ref TopKHeap heap, long keyBase = 0)
        where TFilter : struct, IRowFilter =>
        ScanBatch(source, first, count, query, filter, MemoryMarshal.CreateSpan(ref heap, 1), keyBase);

    /// <summary>Scans for several concatenated queries, with one heap per query.</summary>
    public static void ScanBatch(
        VectorSource source, int first, int count, ReadOnlySpan<float> queries, BitSet? allowed, Span<TopKHeap> heaps, long keyBase = 0)
    {
        if (allowed is null) ScanBatch(source, first, count, queries, default(AllRows), heaps, keyBase);
        else RunScan(source, first, count, queries, new RowsIn(allowed), allowed, heaps, keyBase);
    }

    /// <summary>Scans for several queries with a struct predicate.</summary>
    public static void ScanBatch<TFilter>(
        VectorSource source, int first, int count, ReadOnlySpan<float> queries, TFilter filter, Span<TopKHeap> heaps, long keyBase = 0)
        where TFilter : struct, IRowFilter =>
        RunScan(source, first, count, queries, filter, null, heaps, keyBase);

    /// <summary>The k best rows of a whole source, best first.</summary>
    public static Neighbor[] Search(VectorSource source, ReadOnlySpan<float> query, int k, BitSet? allowed = null)
    {
        var heap = new TopKHeap(k);
        Scan(source, 0, source.Count, query, allowed, ref heap);
        return heap.DrainSorted();
    }

    private static void RunScan<TFilter>(
        VectorSource source, int first, int count, ReadOnlySpan<float> queries, TFilter filter, BitSet? bits, Span<TopKHeap> heaps,
        long keyBase)
        where TFilter : struct, IRowFilter
    {
        int dimension = source.Space.Dimension, sourceRows = source.Count;
        if (first < 0 || count < 0 || first > sourceRows - count)
            throw new ArgumentOutOfRangeException(nameof(first), $"expected a range within {sourceRows} rows, found {first} + {count}");
        if (queries.Length != (long)heaps.Length * dimension)
            throw new ArgumentException(
                $"expected {heaps.Length} queries of {dimension} floats, found {queries.Length} floats", nameof(queries));
        float[] prepared = ArrayPool<float>.Shared.Rent(queries.Length), buffer = ArrayPool<float>.Shared.Rent(source.BufferFloats);
        try
        {
            for (int i = 0; i < heaps.Length; i++)
                source.Space.Prepare(queries.Slice(i * dimension, dimension), prepared.AsSpan(i * dimension, dimension));
            var job = new Job<TFilter>(source.Prepare(first, count, bits), filter, bits, prepared, buffer, heaps, keyBase);
            switch (source.Space.Metric)
            {
                case MetricType.L2: job.Run<L2Metric>(first, count); break;
                case MetricType.IP: job.Run<InnerProductMetric>(first, count); break;
                default: job.Run<CosineMetric>(first, count); break;
            }
        }
        finally
        {
            ArrayPool<float>.Shared.Return(prepared);
            ArrayPool<float>.Shared.Return(buffer);
        }
    }

    private readonly ref struct Job<TFilter>(
        VectorSource source, TFilter filter, BitSet? bits, ReadOnlySpan<float> queries, float[] buffer, Span<TopKHeap> heaps, long keyBase)
        where TFilter : struct, IRowFilter
    {
        private readonly ReadOnlySpan<float> _queries = queries;
        private readonly Span<TopKHeap> _heaps = heaps;

        public void Run<TMetric>(int first, int count) where TMetric : struct, IMetric
        {
            int dimension = source.Space.Dimension, blockRows = Math.Max(16, BlockBytes / (dimension * sizeof(float)));
            if (_heaps.Length == 1) blockRows = int.MaxValue;
            int end = bits is null ? first + count : Math.Min(first + count, bits.Length);
            while (first < end)
            {
                // Skip to the next allowed row: a selective filter may exclude many small batches.
                if (bits is not null) first = bits.NextSet(first);
                if ((uint)first >= (uint)end) return;
                ReadOnlySpan<float> run = source.IsFloat32(first) ? source.Run(first) : Widen(first, end);
                int runEnd = (int)Math.Min(end, (long)first + run.Length / dimension);
                // A run is a range of rows that is contiguous in memory. This view numbers the run's rows from 0.
                var rows = new ContiguousRows(run, dimension);
                ReadOnlySpan<float> norms = TMetric.UsesNorms ? source.InverseNorms[first..] : default;
                int runFirst = first;
                while (first < runEnd)
                {
                    int blockEnd = (int)Math.Min(runEnd, (long)first + blockRows);
                    for (int q = 0; q < _heaps.Length; q++)
                    {
                        var scorer = new Scorer<ContiguousRows, TMetric>(rows, norms, in _queries[q * dimension], dimension);
                        if (bits is null) ScanWithFilter(scorer, runFirst, first, blockEnd, ref _heaps[q]);
                        else ScanWithBitmap(scorer, runFirst, first, blockEnd, ref _heaps[q]);
                    }

                    first = blockEnd;
                }
            }
        }

        /// <summary>
        /// Converts a narrow (float16, bfloat16 or int8) row to floats, along with as many consecutive allowed rows as fit in the buffer.
        /// </summary>
        private ReadOnlySpan<float> Widen(int first, int end)
        {
            int dimension = source.Space.Dimension, rowsMax = Math.Min(end - first, buffer.Length / dimension), rows = 1;
            while (rows < rowsMax && filter.Allows(first + rows)) rows++;
            return source.Run(first, buffer.AsSpan(0, rows * dimension));
        }

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        private void ScanWithFilter<TMetric>(Scorer<ContiguousRows, TMetric> scorer, int runFirst, int first, int end, ref TopKHeap heap)
            where TMetric : struct, IMetric
        {
            float threshold = heap.Threshold;
            for (int row = first; row < end; row++)
            {
                if (!filter.Allows(row)) continue;
                float distance = scorer.ToRow(row - runFirst);
                if (distance > threshold) continue;
                heap.Push(keyBase + row, distance);
                threshold = heap.Threshold;
            }
        }

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        private void ScanWithBitmap<TMetric>(Scorer<ContiguousRows, TMetric> scorer, int runFirst, int first, int end, ref TopKHeap heap)
            where TMetric : struct, IMetric
        {
            ReadOnlySpan<ulong> words = bits!.Words[..((end + 63) >> 6)];
            for (int index = first >> 6; index < words.Length; index++)
            {
                int skipped = words[index] != 0 ? 0 : words[index..].IndexOfAnyExcept(0UL);
                if (skipped < 0) return;
                index += skipped;
                ulong word = bits.WordWithin(index, first, end);
                for (ulong toPrefetch = word; toPrefetch != 0 && word != ulong.MaxValue; toPrefetch &= toPrefetch - 1)
                    scorer.Prefetch((index << 6) + BitOperations.TrailingZeroCount(toPrefetch) - runFirst);
                for (; word != 0; word &= word - 1)
                {
                    int row = (index << 6) + BitOperations.TrailingZeroCount(word);
                    float distance = scorer.ToRow(row - runFirst);
                    if (distance <= heap.Threshold || float.IsNaN(distance)) heap.Push(keyBase + row, distance);
                }
            }
        }
    }
}
