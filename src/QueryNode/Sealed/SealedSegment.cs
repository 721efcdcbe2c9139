using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>
/// A flushed segment in memory: its columns, the commit tick of each row, and indexes that may be added later. Columns and indexes may be
/// mapped files, which are unmapped once no shard, read, fork or interim index references them (Q4).
/// </summary>
internal sealed class SealedSegment : Segment
{
    private readonly RowBatch _rows, _points;
    private readonly ReadOnlyMemory<long> _ticks;
    private readonly KeyLookup _keys;
    private readonly bool _isTickOrdered = true;
    private readonly Timestamp _maxTick;
    private readonly ConcurrentDictionary<(FieldId, MetricType), MappedVectors> _vectors = [];
    private readonly ConcurrentDictionary<FieldId, LoadedIndex> _indexes = [];
    private readonly IReadOnlyList<FileView> _views;
    private readonly ConcurrentBag<LoadedIndex> _replacedIndexes = [];
    private volatile InterimIndex? _interim;
    private readonly IDisposable? _reservation;

    /// <summary>Counts the users of the segment: its shard, reads, background jobs, and segments that borrow its memory.</summary>
    private readonly ReferenceCount _references;

    /// <summary>
    /// Counts the users of the column files: this segment and, after <see cref="ShareRowsWithInterim"/>, its growing form. The count is
    /// separate because a read or an indexing step may still use the growing form after this segment is freed.
    /// </summary>
    private readonly ReferenceCount _viewReferences;

    /// <summary>The segment whose memory this one borrows, or null if it has its own.</summary>
    private readonly SealedSegment? _lender;

    /// <param name="views">The files of the columns. The segment takes ownership of them.</param>
    /// <param name="reservation">The space reserved for the segment. It is disposed when the last reference is released.</param>
    /// <param name="points">The same rows in mappings without read-ahead.</param>
    public SealedSegment(SegmentId id, PartitionId partition, RowBatch rows, ReadOnlyMemory<long> ticks,
        IReadOnlyList<FileView>? views = null, IDisposable? reservation = null, RowBatch? points = null, bool defersSort = false)
        : base(id, partition)
    {
        _views = views ?? [];
        _viewReferences = new ReferenceCount(DisposeViews);
        _reservation = reservation;
        _references = new ReferenceCount(FreeResources);
        (_rows, _points) = (rows, points ?? rows);
        _ticks = ticks;
        var last = 0UL;
        foreach (var tick in ticks.Span)
        {
            _isTickOrdered &= (ulong)tick >= last;
            last = (ulong)tick;
            _maxTick = Timestamp.Later(_maxTick, new Timestamp(last));
        }

        _keys = new KeyLookup(_points.PrimaryKeyColumn, _isTickOrdered ? default(ReadOnlyMemory<long>?) : ticks, defersSort);
        DataBytes = rows.Bytes + (8L * ticks.Length) + _keys.Bytes;
        MemoryBytes = Math.Max(_keys.Bytes, DataBytes - _views.Where(v => v.IsMapped).Sum(v => (long)v.Bytes.Length));
    }

    /// <summary>Borrows the memory of a loaded segment with the same files, usually for a fork. It has its own deletes.</summary>
    /// <param name="lender">Acquired by the caller, and released with this segment.</param>
    public SealedSegment(SegmentId id, PartitionId partition, SealedSegment lender, IDisposable? reservation = null)
        : base(id, partition)
    {
        (_lender, _views, _reservation, _references) = (lender, [], reservation, new ReferenceCount(FreeResources));
        _viewReferences = new ReferenceCount(DisposeViews);
        (_rows, _points, _ticks, _keys, _vectors) = (lender._rows, lender._points, lender._ticks, lender._keys, lender._vectors);
        (_isTickOrdered, _maxTick, DataBytes) = (lender._isTickOrdered, lender._maxTick, lender.DataBytes);
    }

    /// <summary>
    /// For an inherited segment, the time of the fork. Later rows belong only to the source collection, so reads and deletes skip them
    /// (F1).
    /// </summary>
    public Timestamp RowsUntil { get; init; } = Timestamp.Max;

    /// <summary>The space reserved for this resident segment. Null for a temporary copy that was loaded for one cold read.</summary>
    public Residency? Residency => _reservation as Residency;

    /// <summary>
    /// Whether every field is loaded. If not, the rows and postings must not be shared with a segment whose reads expect every field.
    /// </summary>
    public bool HasAllFields => Residency is null or { Skipped.IsEmpty: true };

    /// <summary>
    /// Whether another segment may share this one's memory. False with an interim index, because the borrower would keep its graphs alive.
    /// </summary>
    public bool CanLend => _lender is null && _interim is null && HasAllFields;

    public override bool IsGrowing => false;
    public override bool IsIndexed => _indexes.Values.Any(i => i.Index.Dense is not null);
    public override int Rows => _rows.Count;

    /// <summary>The size of the rows, their ticks and the primary key index, excluding other indexes.</summary>
    public long DataBytes { get; }

    /// <summary>The bytes of rows and indexes, excluding mapped files and the interim index.</summary>
    public long MemoryBytes { get; private set; }

    public int Mappings => _views.Concat(_indexes.Values.Concat(_replacedIndexes).Select(i => i.View))
        .Sum(v => v?.IsMapped == true ? MappedPages.MappingsFor(v.Bytes.Length) : 0);

    public override long Bytes => DataBytes + _indexes.Values.Sum(i => i.Bytes);

    public override bool TryAcquire() => _references.TryAcquire();

    public override void Release() => _references.Release();

    public KeyLookup Keys => _keys;

    /// <summary>The vectors of a field, cached per metric.</summary>
    public VectorSource? VectorsOf(FieldId field, MetricType metric) =>
        _rows.Find(field) is (FloatVectorColumn or NarrowVectorColumn) and var column
            ? _vectors.GetOrAdd((field, metric), static (key, of) => of.Owner.Wrap(of.column, key.Item2), (Owner: _lender ?? this, column))
            : null;

    public bool HasField(FieldId field) => _rows.Find(field) is not null;

    public bool HasIndex(FieldId field, long indexId) => _indexes.TryGetValue(field, out var index) && index.IndexId == indexId;

    /// <summary>Whether a search of the field uses its index or an interim graph.</summary>
    public bool HasGraph(FieldId field, long indexId) =>
        (HasIndex(field, indexId) && _indexes[field].Index.Dense is not null) || _interim?.Has(field) == true;

    /// <summary>Whether the growing form has the same rows in the same order, so that its graphs are valid here.</summary>
    public bool HasRowsOf(GrowingSegment growing)
    {
        if (growing.Rows != Rows || growing.TryPin() is not { } pin)
        {
            return false;
        }

        try
        {
            return Enumerable.Range(0, Rows).All(row => TickOf(row) == growing.TickOf(row) && KeyOf(row) == growing.KeyOf(row));
        }
        finally
        {
            pin.Release();
        }
    }

    /// <summary>Takes over the delete mask of the growing form, which has the same rows, before publication.</summary>
    public void AdoptDeletesOf(GrowingSegment growing) => Deletes = growing.Deletes;

    /// <summary>Serves searches until the indexes are loaded. It is set before the segment is published.</summary>
    public InterimIndex? Interim { get => _interim; set => _interim = value; }

    /// <summary>After the handoff, makes the interim index read the rows of this segment. The caller must hold a reference.</summary>
    public void ShareRowsWithInterim()
    {
        if (_interim is { } interim && _lender is null && HasAllFields && _viewReferences.TryAcquire())
        {
            interim.MoveRowsTo(_rows, _viewReferences.Release);
        }
    }

    public void ReleaseInterim() => Interlocked.Exchange(ref _interim, null)?.End();

    /// <summary>New searches of the field use this index; running ones are unaffected. The caller must hold a reference.</summary>
    public void SetIndex(FieldId field, LoadedIndex index)
    {
        MemoryBytes += index.MemoryBytes;
        if (_indexes.TryGetValue(field, out var replaced))
        {
            _replacedIndexes.Add(replaced); // Searches may still use it, so it is disposed with the segment.
        }

        _indexes[field] = index;
        index.Index.Dense?.Source.Signs.FreeBelow(Rows);
        if (_interim is { } interim && interim.IsReplacedBy(_indexes.Keys))
        {
            ReleaseInterim();
        }
    }

    public override ImmutableArray<PackedPostings>? StoredPostings(FieldId field) =>
        _indexes.GetValueOrDefault(field)?.Index.Sparse ?? _lender?.StoredPostings(field);

    public override TextPostings? StoredText(FieldId field) => _indexes.GetValueOrDefault(field)?.Index.Text ?? _lender?.StoredText(field);

    /// <summary>Uses the lender's copy of an index, if it has one.</summary>
    public bool TryBorrowIndex(FieldId field, long indexId)
    {
        if (_lender?._indexes.GetValueOrDefault(field) is not { } index || index.IndexId != indexId)
        {
            return false;
        }

        SetIndex(field, index with { View = null });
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

    public override PrimaryKey KeyOf(int row) => _points.KeyAt(row);

    public override ReadOnlyMemory<int> KeyOrderOf(int firstRow, Column keys) => _keys.Sorted.OrderMemory;

    public override void FindKey(EncodedKey key, Timestamp insertedBefore, Timestamp notDeletedAt, List<int> rows)
    {
        insertedBefore = insertedBefore <= RowsUntil ? insertedBefore : RowsUntil.Plus(1);
        var versions = _keys.RowsOf(key);
        var end = versions.Length;

        // A key's rows are sorted oldest first. Move end back to exclude those at or after insertedBefore.
        for (var low = 0; low < end;)
        {
            var middle = (low + end) >>> 1;
            (low, end) = TickOf(versions[middle]) < insertedBefore ? (middle + 1, end) : (low, middle);
        }

        for (var position = end - 1; position >= 0 && !Deletes.IsDeleted(versions[position], notDeletedAt); position--)
        {
            rows.Add(versions[position]);
        }
    }

    public override void MarkKeys(Column keys, BitSet rows, CancellationToken ct)
    {
        var found = rows.Length == Rows ? rows : new BitSet(Rows);
        _keys.Mark(keys, found, ct);
        if (found != rows)
        {
            rows.Or(BitSet.FromWords(found.Words[..rows.Words.Length], rows.Length));
        }
    }

    public override IEnumerable<RowRun> Runs(int rows)
    {
        yield return new RowRun(_rows.Columns, 0, rows);
    }

    public override RowRun RunOf(int row) => new(_rows.Columns, 0, _rows.Count);

    public override RowRun PointRunOf(int row) => new(_points.Columns, 0, _rows.Count);

    public override void AddVectors(FieldId field, MetricType metric, int rows, List<VectorPart> to)
    {
        if (VectorsOf(field, metric) is not { } source)
        {
            return;
        }

        var interim = _interim; // Read first, because it is released once the index is set.
        var index = _indexes.GetValueOrDefault(field)?.Index.Dense is { } dense && dense.Source.Space.Metric == metric ? dense : null;
        if (index is not null || interim?.TryAddVectors(field, metric, rows, to) != true)
        {
            to.Add(new VectorPart(source, index, 0, rows));
        }
    }

    protected override IEnumerable<int> Candidates(Column keys) => _keys.Candidates(keys) ?? base.Candidates(keys);

    private MappedVectors Wrap(Column column, MetricType metric)
    {
        var vectors = new MappedVectors(metric, column, _points.Find(column.Field)!);
        vectors.Signs.Memory = Residency?.Codes;
        return vectors;
    }

    private void FreeResources()
    {
        foreach (var index in _indexes.Values.Concat(_replacedIndexes))
        {
            index.Dispose();
        }

        foreach (var vectors in _lender is null ? _vectors.Values : [])
        {
            vectors.Signs.Free();
        }

        _viewReferences.Release();
        ReleaseInterim();
        Postings.Release();
        _reservation?.Dispose();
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
