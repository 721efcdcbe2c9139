using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Growing;

/// <summary>
/// Station 14: a segment that is still receiving rows. They are stored in log order (<see cref="SegmentRows"/>), and so are sorted by
/// tick. A message is published with one volatile write after its keys and vectors are added, so searches see only complete messages.
/// </summary>
internal sealed class GrowingSegment : Segment
{
    private readonly ImmutableArray<GrowingVectors> _vectors;
    private readonly GrowingKeys _keys = new();
    private readonly SharedRows.Lease _lease;

    /// <summary>Counts the users of the column blocks: the shard, its reads, and the pins taken before <see cref="MoveTo"/>.</summary>
    private readonly ReferenceCount _references;

    /// <summary>Counts the users of the graphs, which may outlive the blocks: one for all of the above, and the later pins.</summary>
    private readonly ReferenceCount _graphReferences;

    private volatile Action? _releaseFlushedRows;
    private State _state = new([], default, 0, 0);

    /// <param name="lease">Where the rows are stored. The segment takes ownership. By default, they are not shared.</param>
    public GrowingSegment(SegmentId id, PartitionId partition, ImmutableArray<GrowingVectors> vectors, SharedRows.Lease? lease = null)
        : base(id, partition)
    {
        (_vectors, _lease) = (vectors, lease ?? new SharedRows().Open(id, default));
        (_references, _graphReferences) = (new ReferenceCount(FreeBlocks), new ReferenceCount(FreeGraphs));
    }

    public override bool IsGrowing => true;
    public override bool IsIndexed => _vectors.Any(v => v.IndexBytes > 0);
    public override int Rows => Volatile.Read(ref _state).Rows;
    public override long Bytes => Volatile.Read(ref _state).Bytes;
    public ImmutableArray<GrowingVectors> Vectors => _vectors;
    public bool HasGraphWork => _vectors.Any(v => v.HasWork);

    /// <summary>This node has had the segment sealed. A second request would only seal its small successor.</summary>
    public bool IsSealRequested { get; set; }

    public override bool TryAcquire() => _references.TryAcquire();

    public override void Release() => _references.Release();

    /// <summary>
    /// Keeps the graphs and the rows that they read alive, also across the handoff, until the caller releases the result (Q4). Returns null
    /// if they have been freed.
    /// </summary>
    public ReferenceCount? TryPin() =>
        _releaseFlushedRows is null && _references.TryAcquire() ? _references
        : _releaseFlushedRows is not null && _graphReferences.TryAcquire() ? _graphReferences
        : null;

    /// <summary>Exchanges a pin for a new one, which no longer holds the blocks after <see cref="MoveTo"/>.</summary>
    public ReferenceCount Renew(ReferenceCount pin)
    {
        var renewed = TryPin()!;
        pin.Release();
        return renewed;
    }

    /// <summary>
    /// Replaces the rows with their flushed copy after the handoff, so that the interim index does not keep the blocks in memory. The
    /// caller must hold a pin.
    /// </summary>
    /// <param name="release">Called when the last reference to this segment is released, so that the copy can be freed (Q4).</param>
    public void MoveTo(RowBatch flushed, Action release)
    {
        foreach (var vectors in _vectors)
        {
            if (flushed.Find(vectors.Field) is FloatVectorColumn column)
            {
                vectors.MoveTo(column.Values);
            }
            else if (flushed.Find(vectors.Field) is NarrowVectorColumn narrow)
            {
                vectors.MoveTo(narrow);
            }
        }

        Volatile.Write(ref _state, _state with { Blocks = [new RowBlock(flushed, 0)] });
        _releaseFlushedRows = release; // Last, because new pins then no longer protect the blocks.
    }

    /// <summary>
    /// Locks and returns the field with the most unindexed rows, among those that are unlocked and due for indexing. Null if there is none.
    /// </summary>
    public GrowingVectors? LockNextGraph() => _vectors.OrderByDescending(v => v.UnindexedRows).FirstOrDefault(v => v.TryLockGraph());

    /// <summary>Quantizes rows that are not yet in a graph, to speed up scans. Returns the number of fields with such rows.</summary>
    public int QuantizeUnindexed(CancellationToken ct)
    {
        foreach (var vectors in _vectors)
        {
            vectors.QuantizeUnindexed(ct);
        }

        return _vectors.Count(v => v.UnindexedRows > 0);
    }

    /// <summary>Records that replay is complete, so that restoring a saved graph no longer waits for more rows.</summary>
    public void OnReplayCompleted()
    {
        foreach (var vectors in _vectors)
        {
            vectors.OnReplayCompleted();
        }
    }

    /// <summary>1 while the segment waits in the builder's queue.</summary>
    internal int IsQueued;
    private int _unindexedRows;
    private Reservation? _graphMemory;
    private bool _isRetired;

    public Reservation? RowMemory { get; private set; }

    /// <summary>Whether the segment has been removed from all future snapshots.</summary>
    public bool IsRetired => Volatile.Read(ref _isRetired);

    /// <summary>Set while this segment's graphs serve as the interim index of its sealed form.</summary>
    public volatile InterimIndex? Interim;

    /// <summary>Whether a search may still use one of its graphs.</summary>
    public bool NeedsGraphs => !IsRetired || Interim is not null;

    /// <summary>The memory used by its graphs and by the quantized copies of unindexed rows.</summary>
    public long GraphBytes => _vectors.Sum(v => v.IndexBytes);

    /// <summary>The backlog that a batch adds: its rows count once for each of its fields that has a graph.</summary>
    public int BacklogOf(RowBatch rows) => rows.Count * _vectors.Count(v => v.HasGraph && rows.Find(v.Field) is not null);

    public static GrowingSegment Create(
        SegmentId id, PartitionId partition, CollectionSchema schema, Func<FieldId, GrowingSearch> searchOf, QueryNodeOptions options,
        Func<SharedRows.Lease>? openRows = null) =>
        new(id, partition, [.. schema.VectorFields.Where(f => f.Type == DataType.FloatVector)
            .Select(f => (Field: f, Search: searchOf(f.Id))).Select(p => new GrowingVectors(
                p.Field.Id, new VectorSpace(p.Search.Metric, p.Field.Dim), p.Search, options.GraphStepOf(p.Field.Dim)))],
            openRows?.Invoke())
        {
            Postings = SegmentPostings.Of(schema),
        };

    /// <summary>Appends the rows of a message. On return, they are visible to reads at or above the tick.</summary>
    public void Append(RowBatch rows, Timestamp tick, long bytes)
    {
        if (rows.Count == 0)
        {
            return;
        }

        var (state, end) = (_state, _state.Rows + rows.Count);
        _lease.Rows.Append(rows, tick, state.Rows);
        var (blocks, ticks) = _lease.Rows.Read();
        for (var row = state.Rows; row < end;)
        {
            var block = BlockOf(blocks, row);
            row = Math.Min(block.End, end);
            foreach (var vectors in _vectors)
            {
                if (block.Rows.Find(vectors.Field) is { } column)
                {
                    vectors.Append(column, block.FirstRow, row);
                }
            }
        }

        var keys = rows.PrimaryKeyColumn;
        for (var row = 0; row < keys.Count; row++)
        {
            _keys.Add(EncodedKey.Of(keys, row), state.Rows + row);
        }

        Interlocked.Add(ref _unindexedRows, BacklogOf(rows));
        Volatile.Write(ref _state, new State(blocks, ticks, end, state.Bytes + bytes));
    }

    /// <summary>Reduces the count of unindexed rows by at most <paramref name="rows"/>, and returns the actual reduction.</summary>
    public int SubtractUnindexed(int rows)
    {
        while (true)
        {
            var waiting = Volatile.Read(ref _unindexedRows);
            var taken = Math.Min(waiting, rows);
            if (Interlocked.CompareExchange(ref _unindexedRows, waiting - taken, waiting) == waiting)
            {
                return taken;
            }
        }
    }

    /// <summary>Charges a quota for the segment's rows and graphs until <see cref="Retire"/>.</summary>
    public void ChargeTo(MemoryQuota quota) => (RowMemory, _graphMemory) = (quota.Charge(), quota.Charge());

    /// <summary>Charges the quota for the peak size of the graphs.</summary>
    public void ChargeGraphs()
    {
        _graphMemory?.Resize(Math.Max(_graphMemory.Bytes, GraphBytes));
        Interim?.ChargeGraphs();
    }

    /// <summary>Frees the reservations and releases the shard's reference. Running searches may still hold theirs.</summary>
    public void Retire()
    {
        Volatile.Write(ref _isRetired, true);
        RowMemory?.Dispose();
        _graphMemory?.Dispose();
        Postings.Release();
        Release();
    }

    public override int RowsAt(Timestamp at)
    {
        var state = Volatile.Read(ref _state);
        var ticks = state.Ticks.Span[..state.Rows];
        if (ticks.IsEmpty || (ulong)ticks[^1] <= at.Value)
        {
            return state.Rows;
        }

        int low = 0, high = ticks.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            (low, high) = (ulong)ticks[middle] <= at.Value ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    public override Timestamp TickOf(int row) => new((ulong)Volatile.Read(ref _state).Ticks.Span[row]);

    public override PrimaryKey KeyOf(int row)
    {
        var block = BlockOf(Volatile.Read(ref _state).Blocks, row);
        return block.Rows.KeyAt(row - block.FirstRow);
    }

    public override ReadOnlyMemory<int> KeyOrderOf(int firstRow, Column keys) => _keys.OrderOf(firstRow, keys);

    public override void FindKey(EncodedKey key, Timestamp insertedBefore, Timestamp notDeletedAt, List<int> rows)
    {
        var published = Rows; // Keys are indexed before their rows are published.
        for (var row = _keys.Newest(key); row != GrowingKeys.None; row = _keys.PreviousRow(row))
        {
            if (row >= published || TickOf(row) >= insertedBefore || (key.IsText && !HasKey(row, key)))
            {
                continue;
            }

            if (Deletes.IsDeleted(row, notDeletedAt))
            {
                return;
            }

            rows.Add(row);
        }
    }

    public override void MarkKeys(Column keys, BitSet rows, CancellationToken ct)
    {
        for (var i = 0; i < keys.Count; i++)
        {
            ct.ThrowIfCancellationRequested();
            var key = EncodedKey.Of(keys, i);
            for (var row = _keys.Newest(key); row != GrowingKeys.None; row = _keys.PreviousRow(row))
            {
                if (row >= rows.Length || (key.IsText && !HasKey(row, key)))
                {
                    continue;
                }

                if (rows.Get(row))
                {
                    break; // The key is listed again.
                }

                rows.Set(row);
            }
        }
    }

    public override IEnumerable<RowRun> Runs(int rows) => Volatile.Read(ref _state).Blocks.TakeWhile(b => b.FirstRow < rows)
        .Select(b => new RowRun(b.Rows.Columns, b.FirstRow, Math.Min(b.End, rows) - b.FirstRow));

    public override RowRun RunOf(int row)
    {
        var block = BlockOf(Volatile.Read(ref _state).Blocks, row);
        return new RowRun(block.Rows.Columns, block.FirstRow, block.Rows.Count);
    }

    public override void AddVectors(FieldId field, MetricType metric, int rows, List<VectorPart> to)
    {
        foreach (var vectors in _vectors)
        {
            if (vectors.Field == field && vectors.Space.Metric == metric)
            {
                vectors.AddParts(rows, to);
                return;
            }
        }

        // The graph was built for another metric, so scan each block in place.
        foreach (var run in Runs(rows))
        {
            if (run.Columns.FirstOrDefault(c => c.Field == field) is (FloatVectorColumn or NarrowVectorColumn) and var column)
            {
                var source = ContiguousVectors.Of(metric, column);
                source.Signs.Free(); // The source lives for one search, so it must not allocate sign blocks.
                to.Add(new VectorPart(source, null, run.FirstRow, run.Rows));
            }
        }
    }

    private bool HasKey(int row, EncodedKey key)
    {
        var block = BlockOf(Volatile.Read(ref _state).Blocks, row);
        return block.Rows.PrimaryKeyColumn.BytesAt(row - block.FirstRow).Span.SequenceEqual(key.Utf8);
    }

    private static RowBlock BlockOf(RowBlock[] blocks, int row)
    {
        int low = 0, high = blocks.Length - 1;
        while (low < high)
        {
            var middle = (low + high + 1) >>> 1;
            (low, high) = blocks[middle].FirstRow <= row ? (middle, high) : (low, middle - 1);
        }

        return blocks[low];
    }

    private void FreeBlocks()
    {
        _lease.Dispose();
        _graphReferences.Release();
    }

    private void FreeGraphs()
    {
        foreach (var vectors in _vectors)
        {
            vectors.Free();
        }

        _releaseFlushedRows?.Invoke();
    }

    /// <param name="Rows">The number of published rows. The blocks and ticks have more if the data node is ahead.</param>
    private sealed record State(RowBlock[] Blocks, ReadOnlyMemory<long> Ticks, int Rows, long Bytes);
}
