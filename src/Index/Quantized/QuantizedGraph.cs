using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// An immutable quantized graph (docs/formats/graph-3.md). A graph search mostly waits for memory, and most neighbors turn out to be too
/// far away. It therefore reads one bit per dimension first (RaBitQ), and uses three levels of precision:
/// <code>
/// 1-bit codes         ->  int8 vectors    ->  full-precision vectors
/// preselect neighbors     rank candidates     rerank the results
/// </code>
/// The graph is searched in place, in an array or mapped file, which must not change.
/// </summary>
public sealed unsafe class QuantizedGraph : VectorIndex, IDisposable
{
    private readonly QuantizedLayout _layout;
    private readonly PinnedBytes _bytes;
    private readonly InstructionSet _kernels;
    private readonly UnverifiedIndex? _unverified;
    private volatile QuantizedSnapshot? _snapshot;

    private QuantizedGraph(
        InstructionSet kernels, VectorSource source, QuantizedLayout layout, PinnedBytes bytes, UnverifiedIndex? unverified)
        : base(source)
    {
        (_kernels, _layout, _bytes, _unverified) = (kernels, layout, bytes, unverified);
        _snapshot = unverified is null ? CreateSnapshot() : null;
    }

    /// <summary>The snapshot of an unverified file reads the sign bits, so the first search creates it.</summary>
    internal QuantizedSnapshot Snapshot => _snapshot ??= CreateSnapshot();

    internal QuantizedRecords Records => _bytes.IsDisposed
        ? throw new ObjectDisposedException(nameof(QuantizedGraph))
        : new(_layout, _bytes.Pointer, _layout.Rows);

    /// <inheritdoc/>
    public override int Count => _layout.Rows;

    /// <inheritdoc/>
    public override long MemoryBytes => _layout.TotalBytes;

    public override int FloatsPerEf => QuantizedLayout.FloatsPerEf;

    /// <summary>The requested M. A node actually has 32 or 64 neighbor slots.</summary>
    public int M => _layout.M;

    /// <summary>The requested beam width for construction.</summary>
    public int EfConstruction => _layout.EfConstruction;

    /// <summary>Whether the bytes start with this format's magic.</summary>
    public static bool IsQuantizedGraph(ReadOnlySpan<byte> bytes) => bytes.StartsWith(QuantizedLayout.Magic);

    /// <summary>Opens a graph that covers the whole source, or throws <see cref="InvalidDataException"/>.</summary>
    public static QuantizedGraph Open(ReadOnlyMemory<byte> bytes, VectorSource source) => Open(InstructionSets.Chosen, bytes, source);

    internal static QuantizedGraph Open(
        InstructionSet kernels, ReadOnlyMemory<byte> bytes, VectorSource source, UnverifiedIndex? unverified = null)
    {
        QuantizedLayout layout = QuantizedLayout.Parse(bytes.Span);
        if (layout.Metric != source.Space.Metric) throw Layouts.Malformed("metric", source.Space.Metric, layout.Metric);
        Layouts.CheckRange("dimension", source.Space.Dimension, source.Space.Dimension, layout.Dimension);
        Layouts.CheckRange("rows", source.Count, source.Count, layout.Rows);
        var pinned = new PinnedBytes(bytes);
        try
        {
            if (unverified is null) QuantizedGraphCheck.Check(layout, pinned.Pointer, source);
            return new QuantizedGraph(kernels, source, layout, pinned, unverified);
        }
        catch
        {
            pinned.Dispose();
            throw;
        }
    }

    /// <summary>Releases the bytes. No search may be running or start later.</summary>
    public void Dispose() => _bytes.Dispose();

    /// <inheritdoc/>
    public override int Search(
        ReadOnlySpan<float> query, in IndexSearch search, HnswScratchPool pool, Span<Neighbor> results, ref SearchStats stats)
    {
        ObjectDisposedException.ThrowIf(_bytes.IsDisposed, this);
        if (CheckSearch(query, search, Count, results, out int limit, out int allowed) is not (> 0 and var k)) return 0;
        // The scan is also the fallback for a walk that cost too much or found fewer than k rows.
        int found = Snapshot.Search(_kernels, query, search, k, limit, allowed, pool, results, ref stats);
        GC.KeepAlive(this);
        return found == QuantizedSnapshot.Queued ? 0 : found > 0 ? found : Scan(query, search, k, limit, allowed, results, ref stats);
    }

    private QuantizedSnapshot CreateSnapshot()
    {
        QuantizedLayout layout = _layout;
        byte* start = _bytes.Pointer;
        GraphVerifier? verifier = _unverified is null ? null : new(layout, start, _unverified.Blocks);
        var centroid = new ReadOnlySpan<float>(start + layout.CentroidOffset, layout.Dimension);
        var encoder = new Int8Encoder(layout, centroid);
        int* duplicates = layout.HasDuplicates ? (int*)(start + layout.DuplicatesOffset) : null;
        var records = new QuantizedRecords(layout, start, layout.Rows) { Verifier = verifier };
        var entries = new EntryPoints(new ReadOnlySpan<int>(start + layout.EntriesOffset, layout.Entries).ToArray(), records);
        return new QuantizedSnapshot(Source, records, entries, encoder, duplicates, layout.Rows, memory: null)
        {
            Growth = _unverified?.Growth ?? _kernels switch
            {
                InstructionSet.Avx512 => WalkReach.EstimateGrowth<Avx512Kernels>(Source, encoder, records, entries),
                InstructionSet.Avx2 => WalkReach.EstimateGrowth<Avx2Kernels>(Source, encoder, records, entries),
                InstructionSet.Vector128 => WalkReach.EstimateGrowth<Vector128Kernels>(Source, encoder, records, entries),
                _ => WalkReach.EstimateGrowth<ScalarKernels>(Source, encoder, records, entries),
            },
        };
    }
}
