using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>
/// A segment from its files: one column a field, the commit tick of each row, and graphs that may arrive later, each in one step. Vectors
/// and graphs may be mapped files; they are unmapped when the shard has let the segment go and no read holds it any more (Q4).
/// </summary>
internal sealed class SealedSegment : Segment
{
    private readonly RowBatch _rows;
    private readonly ReadOnlyMemory<long> _ticks;
    private readonly SealedKeys _keys;
    private readonly bool _isTickOrdered = true;
    private readonly Timestamp _maxTick;
    private readonly ConcurrentDictionary<(FieldId, MetricType), ContiguousVectors> _vectors = [];
    private readonly ConcurrentDictionary<FieldId, LoadedIndex> _indexes = [];
    private readonly ConcurrentDictionary<FieldId, (ImmutableArray<PackedPostings> Blocks, FileView View, TextPostings? Text)>
        _postings = [];
    private readonly IReadOnlyList<FileView> _views;
    private readonly ReferenceCount _viewReferences;
    private readonly ConcurrentBag<LoadedIndex> _replaced = [];
    private volatile InterimIndex? _interim;
    private readonly Action<SealedSegment>? _onReleased;
    private readonly ReferenceCount _references;
    private readonly SealedSegment? _lender;

    /// <param name="views">What the vectors lie in; the segment's own from here on.</param>
    /// <param name="onReleased">Called once, when nothing reads the segment any more and its views are gone.</param>
    public SealedSegment(SegmentId id, PartitionId partition, RowBatch rows, ReadOnlyMemory<long> ticks,
        IReadOnlyList<FileView>? views = null, Action<SealedSegment>? onReleased = null)
        : base(id, partition)
    {
        _views = views ?? [];
        _viewReferences = new ReferenceCount(DisposeViews);
        _onReleased = onReleased;
        _references = new ReferenceCount(FreeResources);
        _rows = rows;
        _ticks = ticks;
        var last = 0UL;
        foreach (var tick in ticks.Span)
        {
            _isTickOrdered &= (ulong)tick >= last;
            last = (ulong)tick;
            _maxTick = Timestamp.Later(_maxTick, new Timestamp(last));
        }

        _keys = new SealedKeys(rows.PrimaryKeyColumn, _isTickOrdered ? default(ReadOnlyMemory<long>?) : ticks);
        DataBytes = rows.Bytes + (8L * ticks.Length) + _keys.Bytes;
        MemoryBytes = DataBytes - _views.Where(v => v.IsMapped).Sum(v => (long)v.Bytes.Length);
    }

    /// <summary>A fork's segment that uses the memory of a loaded segment with the same files. It has its own deletes.</summary>
    /// <param name="lender">Acquired by the caller, and released with this segment.</param>
    public SealedSegment(SegmentId id, PartitionId partition, SealedSegment lender, Action<SealedSegment> onReleased)
        : base(id, partition)
    {
        (_lender, _views, _onReleased, _references) = (lender, [], onReleased, new ReferenceCount(FreeResources));
        _viewReferences = new ReferenceCount(DisposeViews);
        (_rows, _ticks, _keys, _vectors) = (lender._rows, lender._ticks, lender._keys, lender._vectors);
        (_isTickOrdered, _maxTick, DataBytes) = (lender._isTickOrdered, lender._maxTick, lender.DataBytes);
    }

    /// <summary>Rows above this timestamp belong to the source of a fork. No read or delete finds them (F1).</summary>
    public Timestamp RowsUntil { get; init; } = Timestamp.Max;

    /// <summary>Null unless this is the resident copy of a segment in a bucket.</summary>
    public Residency? Residency { get; init; }

    /// <summary>If false, its rows and postings must not be shared with a segment whose reads expect every field.</summary>
    public bool HasAllFields => Residency is null or { Skipped.IsEmpty: true };

    public override bool IsGrowing => false;
    public override bool IsIndexed => !_indexes.IsEmpty;
    public override int Rows => _rows.Count;

    /// <summary>Bytes without indexes.</summary>
    public long DataBytes { get; }

    /// <summary>Bytes of this process's own memory, indexes included; mapped files are the system's. Changed by the loader alone.</summary>
    public long MemoryBytes { get; private set; }

    public override long Bytes =>
        DataBytes + _indexes.Values.Sum(i => i.Index.MemoryBytes) + _postings.Values.Sum(p => (long)p.View.Bytes.Length);

    public override bool TryAcquire() => _references.TryAcquire();

    public override void Release() => _references.Release();

    public SealedKeys Keys => _keys;

    /// <summary>The vectors of a field in a space; made once.</summary>
    public ContiguousVectors? VectorsOf(FieldId field, MetricType metric) =>
        _rows.Find(field) is (FloatVectorColumn or NarrowVectorColumn) and var column
            ? _vectors.GetOrAdd((field, metric), static (key, c) => ContiguousVectors.Of(key.Item2, c), column)
            : null;

    public bool HasIndex(FieldId field, long indexId) => _indexes.TryGetValue(field, out var index) && index.IndexId == indexId;

    /// <summary>Whether a search of the field walks a graph, that of its index or one that stands in for it.</summary>
    public bool HasGraph(FieldId field, long indexId) => HasIndex(field, indexId) || _interim?.Has(field) == true;

    /// <summary>Whether row by row these are the rows of the growing form, so that its graphs lead to them.</summary>
    public bool HasRowsOf(GrowingSegment growing)
    {
        if (growing.Rows != Rows)
        {
            return false;
        }

        foreach (var run in growing.Runs(Rows))
        {
            var keys = run.Columns.First(c => c.Field == _rows.PrimaryKeyColumn.Field);
            var tick = growing.TickOf(run.FirstRow); // A run is a message.
            for (var i = 0; i < run.Rows; i++)
            {
                if (TickOf(run.FirstRow + i) != tick || KeyOf(run.FirstRow + i) != RowBatch.KeyOf(keys, i))
                {
                    return false;
                }
            }
        }

        return true;
    }

    /// <summary>Before the segment is shown: goes on with the deletes of its growing form, which has the same rows.</summary>
    public void ContinueDeletesOf(GrowingSegment growing) => Deletes = growing.Deletes;

    /// <summary>What answers until its indexes are here; null when they are, or nothing does.</summary>
    public InterimIndex? Interim => _interim;

    /// <summary>Before the segment is shown, by the loader.</summary>
    public void SetInterim(InterimIndex interim)
    {
        MemoryBytes += interim.Bytes;
        _interim = interim;
    }

    /// <summary>After the handoff, makes the interim index read the rows of this segment. The caller holds the segment.</summary>
    public void ShareRowsWithInterim()
    {
        if (_interim is { } interim && _lender is null && HasAllFields && _viewReferences.TryAcquire())
        {
            interim.MoveRowsTo(_rows, _viewReferences.Release);
        }
    }

    /// <summary>Gives up the graphs that stand in for indexes, for the loader; returns the bytes that go with them.</summary>
    public long ReleaseInterim()
    {
        var before = MemoryBytes;
        if (_interim is { } interim)
        {
            EndInterim(interim);
        }

        return before - MemoryBytes;
    }

    /// <summary>
    /// From the next search on the field is searched by its index; running searches go on as they are. The caller holds the segment.
    /// </summary>
    public void SetIndex(FieldId field, LoadedIndex index)
    {
        MemoryBytes += index.MemoryBytes;
        if (_indexes.TryGetValue(field, out var replaced))
        {
            _replaced.Add(replaced); // Searches may be running on it: it goes with the segment.
        }

        _indexes[field] = index;
        if (_interim is { } interim && interim.IsReplacedBy(_indexes.Keys))
        {
            EndInterim(interim);
        }
    }

    public override ImmutableArray<PackedPostings>? StoredPostings(FieldId field) =>
        _postings.TryGetValue(field, out var stored) ? stored.Blocks : _lender?.StoredPostings(field);

    public override TextPostings? StoredText(FieldId field) => _postings.GetValueOrDefault(field).Text ?? _lender?.StoredText(field);

    /// <summary>Whether the field has sparse vectors or text without stored postings, which depend on no index parameter.</summary>
    public bool LacksPostings(FieldId field) => _rows.Find(field) is SparseVectorColumn or StringColumn && StoredPostings(field) is null;

    /// <summary>Takes ownership of the view that contains the blocks. The caller holds the segment.</summary>
    public void SetPostings(FieldId field, ImmutableArray<PackedPostings> blocks, FileView view, TextPostings? text = null)
    {
        MemoryBytes += view.IsMapped ? 0 : view.Bytes.Length;
        _postings[field] = (blocks, view, text);
    }

    /// <summary>Uses the lender's copy of an index, if it has one.</summary>
    public bool TryBorrowIndex(FieldId field, long indexId)
    {
        if (_lender?._indexes.GetValueOrDefault(field) is not { } index || index.IndexId != indexId)
        {
            return false;
        }

        SetIndex(field, index.Borrow());
        return true;
    }

    public override int RowsAt(Timestamp at)
    {
        at = at < RowsUntil ? at : RowsUntil;
        if (at >= _maxTick || !_isTickOrdered)
        {
            return _rows.Count;
        }

        var ticks = _ticks.Span;
        int low = 0, high = ticks.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            (low, high) = (ulong)ticks[middle] <= at.Value ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    public override BitSet? InsertedAt(Timestamp at)
    {
        at = at < RowsUntil ? at : RowsUntil;
        if (_isTickOrdered || at >= _maxTick)
        {
            return null;
        }

        var inserted = new BitSet(_rows.Count);
        var ticks = _ticks.Span;
        for (var row = 0; row < ticks.Length; row++)
        {
            inserted.Set(row, (ulong)ticks[row] <= at.Value);
        }

        return inserted;
    }

    public override Timestamp TickOf(int row) => new((ulong)_ticks.Span[row]);

    public override PrimaryKey KeyOf(int row) => _rows.KeyAt(row);

    public override void FindKey(PrimaryKey key, Timestamp insertedBefore, Timestamp notDeletedAt, List<int> rows)
    {
        insertedBefore = insertedBefore <= RowsUntil ? insertedBefore : RowsUntil.Plus(1);
        var (first, end) = _keys.Find(key);
        for (var low = first; low < end;)
        {
            var middle = (low + end) >>> 1;
            (low, end) = TickOf(_keys.Order[middle]) < insertedBefore ? (middle + 1, end) : (low, middle);
        }

        for (var place = end - 1; place >= first && !Deletes.IsDeleted(_keys.Order[place], notDeletedAt); place--)
        {
            rows.Add(_keys.Order[place]);
        }
    }

    public override IEnumerable<RowRun> Runs(int rows)
    {
        yield return new RowRun(_rows.Columns, 0, rows);
    }

    public override RowRun RunOf(int row) => new(_rows.Columns, 0, _rows.Count);

    public override void AddVectors(FieldId field, MetricType metric, int rows, List<VectorPart> to)
    {
        if (VectorsOf(field, metric) is not { } source)
        {
            return;
        }

        var interim = _interim; // Before the index is looked for: it goes when that is there.
        var index = _indexes.TryGetValue(field, out var loaded) && loaded.Index.Source.Space.Metric == metric ? loaded.Index : null;
        if (index is not null || interim?.TryAddVectors(field, metric, rows, to) != true)
        {
            to.Add(new VectorPart(source, index, 0, rows));
        }
    }

    private void EndInterim(InterimIndex interim)
    {
        _interim = null;
        MemoryBytes -= interim.Bytes;
        interim.End();
    }

    private void FreeResources()
    {
        foreach (var index in _indexes.Values.Concat(_replaced))
        {
            index.Dispose();
        }

        foreach (var stored in _postings.Values)
        {
            stored.View.Dispose();
        }

        _viewReferences.Release();

        // Its bytes go with the segment's.
        _interim?.End();
        Residency?.Dispose();
        _onReleased?.Invoke(this);
        _lender?.Release();
    }

    private void DisposeViews()
    {
        foreach (var view in _views)
        {
            view.Dispose();
        }
    }
}
