using System.Buffers;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized;

/// <summary>Searches a fixed set of rows of a growing or sealed graph. See <see cref="QuantizedGraph"/> for the idea.</summary>
internal sealed unsafe class QuantizedSnapshot
{
    /// <summary>The result of a search whose candidates went to <see cref="IndexSearch.Reranking"/>.</summary>
    public const int Queued = -1;

    /// <summary>
    /// The cost model for choosing between a graph traversal and a scan: the cost of one hop, and a scan's fixed overhead per row. The unit
    /// is the time to scan one byte of an int8 vector.
    /// </summary>
    private const double HopCost = 12_000, RowOverhead = 250;

    /// <summary>The minimum row count for an int8 scan. Below it, an exact scan takes no longer than quantizing the query.</summary>
    private const int Int8ScanRowsMin = 256;
    private const int FrontierMax = 4096;

    /// <summary>A scan of this many rows and dimensions preselects by sign bits, which makes it several times faster.</summary>
    private const int SignScanRowsMin = 1024, SignScanDimensionMin = 256, SignScanSpeedup = 4;

    /// <summary>The traversal runs unfiltered if at most 1/64 of the rows are too new to be visible.</summary>
    private const int RowsPerHiddenRow = 64;

    private readonly VectorSource _source;
    private readonly QuantizedRecords _records;
    private readonly EntryPoints _entries;
    private readonly Int8Encoder _encoder;
    private readonly int* _duplicates;

    /// <param name="records">Must cover all searchable rows.</param>
    /// <param name="duplicates">Each row's next duplicate; null if there are none.</param>
    public QuantizedSnapshot(
        VectorSource source, in QuantizedRecords records, in EntryPoints entries, Int8Encoder encoder, int* duplicates, int rows,
        NativeChunk<byte>? memory)
    {
        (_source, _records, _entries, _encoder, Memory, Count) = (source, records, entries, encoder, memory, rows);
        _duplicates = duplicates;
    }

    /// <summary>Holds the records that are not in a file. The caller of a search keeps it from being freed.</summary>
    public NativeChunk<byte>? Memory { get; }

    public int Count { get; }

    /// <summary>The number of rows that an int8 scan processes in the time of one hop.</summary>
    private double RowsPerHop => HopCost / (RowOverhead + _records.Padded);

    public long MemoryBytes { get; init; }

    /// <summary>
    /// The exponent g such that the squared distance to the n-th nearest row grows like n^g. <see cref="WalkReach"/> uses it to decide when
    /// a search stops.
    /// </summary>
    public float Growth { get; init; }

    /// <summary>
    /// Writes the k nearest allowed rows, best first. It may stop after writing a row beyond <see cref="IndexSearch.Cutoff"/>. Returns 0
    /// if the caller should run an exact scan instead, because that is cheaper (few rows or large k) or int8 distances are too coarse.
    /// </summary>
    /// <param name="limit">Only rows below this offset are visible.</param>
    /// <param name="allowed">The number of visible rows that pass the filter.</param>
    public int Search(
        InstructionSet kernels, ReadOnlySpan<float> query, in IndexSearch search, int k, int limit, int allowed, HnswScratchPool pool,
        Span<Neighbor> results, ref SearchStats stats) => kernels switch
        {
            InstructionSet.Avx512 => Search<Avx512Kernels>(query, search, k, limit, allowed, pool, results, ref stats),
            InstructionSet.Avx2 => Search<Avx2Kernels>(query, search, k, limit, allowed, pool, results, ref stats),
            InstructionSet.Vector128 => Search<Vector128Kernels>(query, search, k, limit, allowed, pool, results, ref stats),
            _ => Search<ScalarKernels>(query, search, k, limit, allowed, pool, results, ref stats),
        };

    public int Search<TKernels>(
        ReadOnlySpan<float> query, in IndexSearch search, int k, int limit, int allowed, HnswScratchPool pool, Span<Neighbor> results,
        ref SearchStats stats)
        where TKernels : struct, IGraphKernels
    {
        int ef = Math.Min(Math.Max(search.Ef, k), Count), width = (ef + 7) / 8 * 8;
        bool usesSigns = allowed < limit && allowed >= Math.Max(SignScanRowsMin, 32L * k) && _records.Padded >= SignScanDimensionMin;
        bool isScan = VectorIndex.ChoosesScan(search.Path, allowed, Count, RowsPerHop * width * (usesSigns ? SignScanSpeedup : 1));
        // An int8 scan reads a quarter of the bytes of an exact scan, but keeping its candidates sorted costs about k² steps.
        bool isInt8ScanCheaper = allowed >= Math.Max(Int8ScanRowsMin, 4L * k) && (long)k * k <= (long)allowed * _records.Padded / 4;
        if (isScan && (search.Path == SearchPath.Scan || !isInt8ScanCheaper)) return 0;
        HnswScratch scratch = pool.Rent();
        try
        {
            scratch.Prepare(rows: 0, ef: 0, slots: 0, query.Length); // Sizes only the query buffer.
            _source.Space.Prepare(query, scratch.Query);
            var heap = new TopKHeap(k);
            float scale = 0;
            ReadOnlySpan<ulong> beam = isScan ? [] : search.Allowed is null || allowed == limit
                ? Walk<TKernels, RowsBelow>(query, search, new(limit), allowed, k, ef, scratch, out scale, ref stats)
                : Walk<TKernels, RowsInBelow>(query, search, new(search.Allowed, limit), allowed, k, ef, scratch, out scale, ref stats);
            var reranker = new Reranker(_source, _records, _duplicates, search.Allowed, limit, scale);
            if (search.Reranking is { } queue && limit == Count && !beam.IsEmpty && beam[k - 1] != BeamKey.None)
            {
                queue.Add(reranker, beam);
                return Queued;
            }

            if (!beam.IsEmpty) Rerank(reranker, beam, search.Cutoff, scratch, ref heap, ref stats);
            else if (!isInt8ScanCheaper
                || !ScanInt8<TKernels>(query, search, limit, allowed, usesSigns && isScan, scratch, ref heap, ref stats)) return 0;
            int found = heap.DrainSorted(results);
            return found == k || (found > 0 && results[found - 1].Distance > search.Cutoff) ? found : 0;
        }
        finally
        {
            pool.Return(scratch);
        }
    }

    /// <returns>The beam, which is empty if the traversal gave up or is unreliable.</returns>
    private ReadOnlySpan<ulong> Walk<TKernels, TFilter>(
        ReadOnlySpan<float> query, in IndexSearch search, TFilter filter, int allowed, int k, int ef, HnswScratch scratch, out float scale,
        ref SearchStats stats)
        where TKernels : struct, IGraphKernels
        where TFilter : struct, IRowFilter
    {
        QuantizedScratch memory = scratch.Quantized;
        int width = (ef + 7) / 8 * 8;
        bool isUnfiltered = typeof(TFilter) == typeof(RowsBelow) && Count - allowed <= Count / RowsPerHiddenRow;
        // Fetch extra rows, because the row limit may hide some.
        int wanted = isUnfiltered && allowed < Count ? Math.Min(ef, k + (k / 16) + 1) : k;
        WalkReach reach = WalkReach.Of(wanted, ef, Growth);
        // Size the frontier so that, on average, it holds as many allowed nodes as the beam of an unfiltered search.
        int frontier = isUnfiltered ? 0 : (int)Math.Clamp(2L * width * Count / allowed, width, Math.Max(width, FrontierMax)) / 8 * 8;
        memory.Prepare(_records, reach.Width, frontier);
        QuantizedQuery quantized = QuantizedQuery.Of(query, _encoder, _records, memory);
        var walk = new QuantizedWalk<TKernels>(_records, quantized, memory);
        int entry = _entries.Nearest<TKernels>(quantized, _records.Padded);
        bool isDone = true;
        if (isUnfiltered) walk.Nearest(entry, reach, ref stats);
        else
        {
            // Give up once the traversal has cost somewhat more than a scan.
            long budget = search.Path == SearchPath.Walk ? long.MaxValue : (long)(1.5 * allowed / RowsPerHop) + 1;
            isDone = walk.NearestAllowed(entry, reach, frontier, filter, _duplicates, budget, ref stats);
        }

        ReadOnlySpan<ulong> beam = new(memory.Beam, reach.Width);
        scale = quantized.Scale;
        if (!isDone || search.Path == SearchPath.Walk) return isDone ? beam : [];
        ulong last = _source.Space.Metric == MetricType.IP ? beam[k - 1] : BeamKey.None;
        return HasNearCopies<TKernels>(beam, query, memory, quantized.Tolerance)
            || (last != BeamKey.None && LongVectors.Surround(BeamKey.Node(last), _records)) ? [] : beam;
    }

    /// <summary>Reads full-precision vectors only if the int8 vectors do not rule out <see cref="NearCopies"/>.</summary>
    private bool HasNearCopies<TKernels>(ReadOnlySpan<ulong> beam, ReadOnlySpan<float> query, QuantizedScratch memory, float tolerance)
        where TKernels : struct, IGraphKernels
    {
        Span<int> sampled = stackalloc int[NearCopies.Samples];
        int count = 0;
        bool isSuspect = _source.Space.Metric == MetricType.IP; // Its int8 distances say little about angles.
        for (int rank = 0; count < sampled.Length && rank < beam.Length && beam[rank] != BeamKey.None; rank += NearCopies.Stride)
        {
            sampled[count++] = BeamKey.Node(beam[rank]);
            if (count == 1 || isSuspect) continue;
            QuantizedQuery row = QuantizedQuery.Of(sampled[count - 1], _records, memory);
            float gap = row.DistanceTo<TKernels>(sampled[count - 2], _records) - row.Tolerance;
            isSuspect = NearCopies.Ratio / 2 * gap < BeamKey.Distance(beam[rank]) + tolerance;
        }

        return isSuspect && NearCopies.Fill(sampled[..count], query, _source, Count);
    }

    /// <summary>Scans the int8 vectors of all allowed rows, then reranks.</summary>
    /// <returns>False if the beam could not hold all candidates for the top k.</returns>
    private bool ScanInt8<TKernels>(
        ReadOnlySpan<float> query, in IndexSearch search, int limit, int allowed, bool usesSigns, HnswScratch scratch, ref TopKHeap heap,
        ref SearchStats stats)
        where TKernels : struct, IGraphKernels
    {
        QuantizedScratch memory = scratch.Quantized;
        // Start with 2k + 16 candidates, rounded up to a multiple of 8. Near copies can need many more.
        for (int width = ((2 * heap.K) + 23) / 8 * 8; ; width *= 16)
        {
            heap = new TopKHeap(heap.K);
            memory.Prepare(_records, width, frontier: 0);
            QuantizedQuery quantized = QuantizedQuery.Of(query, _encoder, _records, memory);
            new CodedScan<TKernels>(_records, quantized, memory).Run(search.Allowed, limit, width, usesSigns ? heap.K : 0);
            stats.DistanceComputations += allowed;
            ReadOnlySpan<ulong> beam = new(memory.Beam, width);
            // The scan already includes duplicates, so their chains are not followed.
            if (Rerank(new(_source, _records, null, null, limit, quantized.Scale), beam, search.Cutoff, scratch, ref heap, ref stats))
                return true;
            if (width > Math.Min(allowed / 1024, 128)) return false;
        }
    }

    /// <returns>False if the beam could not hold all rows that int8 distances cannot tell from the k-th.</returns>
    private bool Rerank(
        Reranker reranker, ReadOnlySpan<ulong> beam, float cutoff, HnswScratch scratch, ref TopKHeap heap, ref SearchStats stats)
    {
        ReadOnlySpan<float> prepared = scratch.Query.AsSpan(0, _source.Space.Dimension);
        float[] widened = ArrayPool<float>.Shared.Rent(prepared.Length);
        while (reranker.Step(beam, prepared, widened, cutoff, keyBase: 0, ref heap)) stats.DistanceComputations++;
        ArrayPool<float>.Shared.Return(widened);
        return beam[^1] == BeamKey.None || BeamKey.Distance(beam[^1]) > reranker.Limit;
    }
}
