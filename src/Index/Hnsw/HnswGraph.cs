using System.Buffers;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// A hierarchical navigable small-world graph over a <see cref="VectorSource"/> (Malkov and Yashunin 2016; Milvus: HNSW). Level 0 links
/// rows to nearby rows. As in a skip list, each higher level holds about 1/M of the rows of the level below. A search descends greedily
/// from the entry point, then runs a beam search on level 0.
/// <code>
/// level 2   A ------------> E                entry point: A
/// level 1   A ----- C ----- E ----> G
/// level 0   A - B - C - D - E - F - G -> H   nearest row: H
/// </code>
/// The graph stores only links. One writer adds rows in order while any number of threads search, without locks. A sequential build is
/// byte-identical for the same rows, options, seed and kind of CPU.
/// </summary>
public sealed partial class HnswGraph : GrowingIndex
{
    private const int NoEntry = -1;
    private GraphLinks _links;
    private WriterState? _writerState;
    private HnswInserter? _inserter;
    private HnswBatch? _batch;
    private int _entry = NoEntry;
    private int _count;
    private int _writing; // 1 during an insert, and permanently after Free or a partly applied batch.

    /// <summary>Creates an empty graph over a source.</summary>
    public HnswGraph(VectorSource source, HnswOptions options)
        : this(source, options, DrawLevels(source.Capacity, options))
    {
    }

    private HnswGraph(VectorSource source, HnswOptions options, byte[] levels)
        : base(source)
    {
        Options = options;
        _links = new GraphLinks(levels, options.M);
    }

    /// <summary>The build parameters.</summary>
    public HnswOptions Options { get; }

    /// <summary>The number of inserted rows. Rows 0..Count−1 are searchable.</summary>
    public override int Count => Volatile.Read(ref _count);

    /// <summary>The memory used by links and levels. It excludes the vectors and the writer's working memory.</summary>
    public override long MemoryBytes => Volatile.Read(ref _links).MemoryBytes;

    /// <summary>Builds a graph of the source's current rows. Cancellation is checked between rows.</summary>
    public static HnswGraph Build(VectorSource source, HnswOptions options, CancellationToken cancellationToken)
    {
        var graph = new HnswGraph(source, options);
        graph.AddUpTo(source.Count, cancellationToken);
        graph.Finish();
        return graph;
    }

    /// <summary>Inserts rows Count..end−1. Calls must not overlap. A canceled call leaves the graph consistent and resumable.</summary>
    public void AddUpTo(int end, CancellationToken cancellationToken)
    {
        BeginWriting(end);
        try
        {
            EnsureCapacity(end);
            for (int row = _count; row < end; row++)
            {
                cancellationToken.ThrowIfCancellationRequested();
                Add(row);
            }
        }
        finally
        {
            Volatile.Write(ref _writing, 0);
        }
    }

    /// <inheritdoc/>
    public override void AddUpTo(int end, int rowsPerYield, CancellationToken cancellationToken)
    {
        while (Count < end)
        {
            AddUpTo(Math.Min(end, Count + rowsPerYield), cancellationToken);
            Thread.Yield();
        }
    }

    /// <summary>Releases the writer's working memory. Rows can still be inserted afterward, with no loss of recall.</summary>
    public override void Finish() => (_writerState, _inserter, _batch) = (null, null, null);

    /// <summary>Serializes a <see cref="SealedGraph"/>. Must not run during an insert.</summary>
    public byte[] Seal()
    {
        using MemoryHandle pin = PinIdleLinks("seal");
        return new GraphWriter(Source, _links, Options, _count, _entry).Write();
    }

    /// <inheritdoc cref="GraphWriter.WriteLazily"/>
    internal ReadOnlyMemory<byte>[] SealLazily()
    {
        using MemoryHandle pin = PinIdleLinks("seal");
        Finish();
        return new GraphWriter(Source, _links, Options, _count, _entry).WriteLazily();
    }

    internal override void Free()
    {
        Volatile.Write(ref _writing, 1);
        _links.Memory.Dispose();
    }

    internal GraphLinks Links => _links;

    private static byte[] DrawLevels(int capacityRows, HnswOptions options)
    {
        options.Check();
        ArgumentOutOfRangeException.ThrowIfNegative(capacityRows);
        return HnswLevels.Draw(capacityRows, options.M, options.Seed);
    }

    // The pin also keeps the links from being finalized if this call is the graph's last use.
    private MemoryHandle PinIdleLinks(string action) => Volatile.Read(ref _writing) == 0
        ? _links.Memory.Pin()
        : throw new InvalidOperationException($"cannot {action} the graph: an insert is unfinished");

    private void BeginWriting(int end)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(end, Source.Count);
        if (Interlocked.Exchange(ref _writing, 1) != 0)
            throw new InvalidOperationException("cannot insert into the graph: another insert is running, or an earlier one failed");
    }

    /// <summary>
    /// Copies the links to a larger chunk if needed. Running searches have pinned the old one, which contains every row visible to them.
    /// </summary>
    private void EnsureCapacity(int end)
    {
        if (end <= _links.Capacity) return;
        byte[] levels = DrawLevels(Source.Capacity, Options);
        _links.Levels.CopyTo(levels, 0);
        var links = new GraphLinks(levels, Options.M, _links);
        _writerState?.Grow(links);
        (_inserter, _batch) = (null, null);
        Interlocked.Exchange(ref _links, links).Memory.Dispose();
    }

    private void Add(int row)
    {
        int dimension = Source.Space.Dimension;
        if (row == 0)
        {
            // Publish the entry point first, so that a reader that sees a row also sees an entry point.
            Volatile.Write(ref _entry, 0);
            Volatile.Write(ref _count, 1);
            return;
        }

        _inserter ??= new HnswInserter(_links, Options.EfConstruction, _writerState ??= new WriterState(Source, _links, _entry));
        float[] query = _inserter.Prepare(dimension);
        Source.Space.Prepare(Source.Row(row), query);
        bool isNode = Source.Space.Metric switch
        {
            MetricType.L2 => Add<L2Metric>(row, query),
            MetricType.IP => Add<InnerProductMetric>(row, query),
            _ => Add<CosineMetric>(row, query),
        };

        Volatile.Write(ref _count, row + 1);
        // Publish the entry point after the count, so that no search starts beyond its row limit.
        if (isNode && _links.Levels[row] > _links.Levels[_entry]) Volatile.Write(ref _entry, row);
    }

    /// <summary>Returns true if the row became a graph node, or false if it was recorded as a duplicate of one.</summary>
    private bool Add<TMetric>(int row, float[] prepared) where TMetric : struct, IMetric
    {
        int dimension = Source.Space.Dimension;
        using BatchedRows rows = Source.View();
        return TryGetContiguous(out ReadOnlySpan<float> values)
            ? _inserter!.Add(
                new Scorer<ContiguousRows, TMetric>(new ContiguousRows(values, dimension), Source.InverseNorms, in prepared[0], dimension),
                row, _entry)
            : _inserter!.Add(
                new Scorer<BatchedRows, TMetric>(rows, Source.InverseNorms, in prepared[0], dimension),
                row, _entry);
    }

    /// <summary>Gets all vectors as one span, if they are stored as a single block of float32 values.</summary>
    internal bool TryGetContiguous(out ReadOnlySpan<float> values)
    {
        bool isContiguous = Source is ContiguousVectors && Source.IsFloat32(row: 0);
        values = isContiguous ? ((ContiguousVectors)Source).Values.Span : default;
        return isContiguous;
    }
}
