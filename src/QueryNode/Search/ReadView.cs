using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Values;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// The segments, the timestamp and the filter of one read. The view references its segments, so that their memory stays valid (Q4), until
/// it is disposed and its last job has ended.
/// </summary>
internal sealed class ReadView : ISegmentSource
{
    /// <summary>Filtering up to this many rows counts as a short job, which may run on the caller's thread.</summary>
    private const int ShortJobRowsMax = 16_384;

    private readonly ReferenceCount _references;
    private readonly CompiledFilter? _filter;
    private Action<long>? _countScanned;
    private bool _isDisposed;

    private ReadView(ImmutableArray<Segment> acquired, Timestamp at, Timestamp expired, Timestamp horizon, CollectionSchema schema,
        CompiledFilter? filter)
    {
        (Segments, At, Expired, Horizon, Schema, _filter) = (acquired, at, expired, horizon, schema, filter);

        // An interim index may end during the read. If it cannot be pinned, it has already been detached from its segment.
        List<ReferenceCount>? pins = null;
        foreach (var segment in acquired)
        {
            if ((segment as SealedSegment)?.Interim?.Growing.TryPin() is { } pin)
            {
                (pins ??= []).Add(pin);
            }
        }

        _references = new ReferenceCount(() =>
        {
            pins?.ForEach(pin => pin.Release());
            ReleaseAll(acquired);
        });
    }

    public ImmutableArray<Segment> Segments { get; }

    /// <summary>The segments that are not fully in memory: cold ones, and those in <see cref="Segments"/> that lack some fields.</summary>
    public ImmutableArray<ColdPart> Cold { get; private init; } = [];

    /// <summary>An upper bound for the number of visible rows.</summary>
    public long Rows => Segments.Aggregate(0L, (sum, s) => sum + s.Rows) + Cold.Aggregate(0L, (sum, p) => sum + p.Stored.Record.Rows);

    /// <summary>
    /// The read's timestamp. Shards in a <see cref="ReadCut"/> are read at earlier timestamps: see <see cref="TimestampOf"/>.
    /// </summary>
    public Timestamp At { get; }

    /// <summary>The earliest timestamp at which any shard is read.</summary>
    public Timestamp Earliest { get; private init; }

    /// <summary>Rows committed at or below this timestamp have expired. Zero means none.</summary>
    public Timestamp Expired { get; }

    /// <summary>
    /// If compaction may have purged rows that this view should see, the earliest timestamp at which to retry. Otherwise zero (Q7).
    /// </summary>
    public Timestamp Horizon { get; }

    /// <summary>
    /// Whether the catalog view is stale: it still has a partition that a shard has dropped, and so may be missing other drops too.
    /// </summary>
    public bool IsCatalogStale { get; private init; }

    public CollectionSchema Schema { get; }

    /// <summary>Of the read that opened the view, for its jobs.</summary>
    public ReadProfile? Profile { get; set; }

    public CompiledFilter? CompiledFilter => _filter;

    public FilterExpression? Filter => _filter?.Expression;

    public KeyBounds? KeyBounds => _filter?.Predicate.KeyBounds;

    /// <inheritdoc cref="ColumnPredicate.Keys"/>
    public IndexedValue[] FilterKeys => _filter?.Predicate.Keys ?? [];

    /// <summary>Whether finding the visible rows is a short job: there is no filter, or it has few rows to test.</summary>
    public bool IsShort => _filter is null
        || Segments.Sum(s => SegmentFilter.CostOf(_filter.Predicate.Root, s, s.Rows)) <= ShortJobRowsMax;

    /// <summary>The read timestamps of the segments that are read earlier than <see cref="At"/>.</summary>
    private Dictionary<SegmentId, Timestamp>? CutSegments { get; init; }

    public static ReadView Of(
        ImmutableArray<LoadedShard> shards, ImmutableArray<PartitionId> partitions, bool ignoreGrowing, ReadPoint point,
        CollectionSchema schema, CompiledFilter? filter, Timestamp expired = default, ImmutableArray<PartitionRecord> known = default)
    {
        var at = point.Timestamp;
        var cold = new List<ColdPart>();
        var acquired = ImmutableArray.CreateBuilder<Segment>();
        var gone = new GonePartitions(known);
        var (horizon, earliest) = (Timestamp.Zero, at);
        Dictionary<SegmentId, Timestamp>? cutSegments = null;
        try
        {
            foreach (var shard in shards)
            {
                var snapshot = Acquire(shard, partitions, ignoreGrowing, acquired, cold, gone);
                var shardAt = point.At(shard.Channel);
                horizon = snapshot.Horizon > shardAt ? Timestamp.Later(horizon, snapshot.Horizon) : horizon;
                earliest = shardAt < earliest ? shardAt : earliest;
                if (shardAt != at)
                {
                    foreach (var id in snapshot.Segments.Select(s => s.Id).Concat(snapshot.Cold.Select(s => s.Id)))
                    {
                        (cutSegments ??= [])[id] = shardAt;
                    }
                }
            }
        }
        catch
        {
            ReleaseAll(acquired);
            throw;
        }

        ReleaseGone(acquired, gone);
        return new ReadView(acquired.ToImmutable(), at, expired, horizon, schema, filter)
        {
            IsCatalogStale = gone.IsCatalogStale, Earliest = earliest, CutSegments = cutSegments,
            Cold = cold.Count == 0 ? [] : [.. cold.Where(p => !gone.Has(p.Stored.Partition) && earliest < p.Stored.EmptyFrom)],
            Profile = ReadProfile.Current,
        };
    }

    /// <summary>
    /// Creates a view of other segments with the same timestamps and filter. The caller must hold references to them;
    /// the view takes its own.
    /// </summary>
    public ReadView Over(ImmutableArray<Segment> held) => Over(held, _filter);

    public ReadView Over(ImmutableArray<Segment> held, CompiledFilter? filter) => held.All(s => s.TryAcquire())
        ? new ReadView(held, At, Expired, Horizon, Schema, filter) { Earliest = Earliest, CutSegments = CutSegments, Profile = Profile }
        : throw new InvalidOperationException("cannot create a view of a segment that has been freed");

    public Timestamp TimestampOf(SegmentId segment) => CutSegments?.GetValueOrDefault(segment, At) ?? At;

    public Task VisitAsync(ImmutableArray<PrimaryKey>? keys, Func<ReadView, CancellationToken, Task> visit, CancellationToken ct) =>
        visit(this, ct);

    public Task<long> CountAsync(
        ImmutableArray<PrimaryKey>? keys, Func<ReadView, CancellationToken, Task<long>> count, CancellationToken ct) => count(this, ct);

    public Task CountTermsAsync(Bm25 bm25, Func<ReadView, CancellationToken, Task>? count, CancellationToken ct) =>
        count?.Invoke(this, ct) ?? Task.CompletedTask;

    public Task SearchAsync(HitCollector hits, Func<ReadView, CancellationToken, Task> search, CancellationToken ct) => search(this, ct);

    public Task<Func<FoundRow, RowRun>> FetchAsync(IReadOnlyList<FoundRow> rows, CancellationToken ct)
    {
        var segments = Segments.ToDictionary(s => s.Id);
        // A page of an export has neighboring rows, and the next page continues them.
        var isScan = rows.Count > 64 && rows.DistinctBy(found => (found.Segment, found.Row / 64)).Count() < rows.Count / 4;
        return Task.FromResult(
            (FoundRow found) => isScan ? segments[found.Segment].RunOf(found.Row) : segments[found.Segment].PointRunOf(found.Row));
    }

    /// <summary>
    /// Runs a job of the read. The job takes its own reference to the segments, because cancellation may dispose the view at any time.
    /// </summary>
    /// <param name="isShort">Whether it may run on the caller's thread.</param>
    public Task<T> RunAsync<T>(IComputePool pool, bool isShort, Func<T> work, CancellationToken ct) =>
        isShort ? pool.RunShortAsync(() => Run(work), ct) : pool.RunAsync(() => Run(work), ct);

    public T Run<T>(Func<T> work)
    {
        if (!_references.TryAcquire())
        {
            throw new OperationCanceledException("the read was cancelled before this task started");
        }

        try
        {
            return work();
        }
        finally
        {
            _references.Release();
        }
    }

    /// <summary>Evaluates the filter and the delete masks. Call it from a job.</summary>
    public ImmutableArray<VisibleRows> FindVisibleRows(CancellationToken ct) =>
        FindRows(_filter?.Predicate, searched: null, keys: null, wanted: null, ct);

    /// <summary>The visible rows that have a vector in the field and, if keys are given, one of these keys.</summary>
    /// <param name="wanted">See <see cref="VisibleRows.At"/>.</param>
    public ImmutableArray<VisibleRows> FindVisibleRows(
        FieldSchema? searched, ImmutableArray<PrimaryKey>? keys, long? wanted, CancellationToken ct) =>
        FindRows(_filter?.Predicate, searched, keys, wanted, ct);

    /// <summary>The visible rows of a segment, for a read that applies <see cref="KeyBounds"/> itself.</summary>
    public VisibleRows FindRowsForKeyOrder(Segment segment, long wanted, CancellationToken ct) =>
        Select(segment, _filter?.Predicate, among: null, wanted, isInKeyOrder: true, ct);

    /// <summary>The visible rows that have a vector in the field, regardless of the filter.</summary>
    public ImmutableArray<VisibleRows> FindLiveRows(FieldSchema searched, CancellationToken ct) =>
        FindRows(predicate: null, searched, keys: null, wanted: null, ct);

    /// <summary>The rows of the given keys that are inserted and not deleted at the segment's timestamp.</summary>
    public List<int> RowsOf(Segment segment, ImmutableArray<PrimaryKey> keys, CancellationToken ct)
    {
        var (rows, at) = (new List<int>(), TimestampOf(segment.Id));
        foreach (var key in keys)
        {
            ct.ThrowIfCancellationRequested();
            segment.FindKey(EncodedKey.Of(key), at.Plus(1), at, rows);
        }

        return rows;
    }

    /// <summary>Keeps the rows from <see cref="RowsOf"/> that have not expired and pass the filter. Call it from a job.</summary>
    public List<int> FindMatches(Segment segment, List<int> among, CancellationToken ct)
    {
        if (among.Count == 0)
        {
            return among;
        }

        var visible = Select(segment, _filter?.Predicate, among, wanted: null, isInKeyOrder: false, ct);
        return among.FindAll(visible.Contains);
    }

    public void Dispose()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true))
        {
            _references.Release();
        }
    }

    private ImmutableArray<VisibleRows> FindRows(
        ColumnPredicate? predicate, FieldSchema? searched, ImmutableArray<PrimaryKey>? keys, long? wanted, CancellationToken ct)
    {
        var found = ImmutableArray.CreateBuilder<VisibleRows>(Segments.Length);
        foreach (var segment in Segments)
        {
            var keyRows = keys is { } some ? RowsOf(segment, some, ct) : null;
            var visible = Select(segment, predicate, keyRows, wanted, isInKeyOrder: false, ct);
            if (visible.Rows > 0)
            {
                found.Add(searched is { IsNullable: true } ? visible.With(searched.Id) : visible);
            }
        }

        return found.DrainToImmutable();
    }

    private VisibleRows Select(
        Segment segment, ColumnPredicate? predicate, List<int>? among, long? wanted, bool isInKeyOrder, CancellationToken ct)
    {
        if (predicate is null)
        {
            return VisibleRows.At(segment, TimestampOf(segment.Id), filter: null, Expired, among, ct: ct);
        }

        using var filtering = new ReadProfile.Scope(Profile, ReadPhase.Filtering);
        _countScanned ??= CountScanned;
        return VisibleRows.At(segment, TimestampOf(segment.Id), predicate, Expired, among, wanted, _countScanned, isInKeyOrder, ct);
    }

    private void CountScanned(long rows)
    {
        _filter?.OnScanned?.Invoke(rows);
        Profile?.AddFilteredRows(rows);
    }

    // Retries if a segment is freed before it can be acquired. The next snapshot no longer contains that segment.
    private static ShardSnapshot Acquire(
        LoadedShard shard, ImmutableArray<PartitionId> partitions, bool ignoreGrowing, ImmutableArray<Segment>.Builder acquired,
        List<ColdPart> cold, GonePartitions gone)
    {
        var before = acquired.Count;
        while (true)
        {
            var buffered = shard.Buffered; // Read the buffer before the snapshot, so that no delete is missed (Q10).
            var snapshot = shard.GetSnapshot();
            if (TryAcquire(snapshot.Sealed, partitions, acquired) && (ignoreGrowing || TryAcquire(snapshot.Growing, partitions, acquired)))
            {
                AddCold(snapshot, buffered, partitions, cold);
                gone.Add(snapshot);
                return snapshot;
            }

            ReleaseAll(acquired.Skip(before));
            acquired.Count = before;
        }
    }

    private static bool TryAcquire<T>(
        ImmutableArray<T> segments, ImmutableArray<PartitionId> partitions, ImmutableArray<Segment>.Builder acquired)
        where T : Segment
    {
        foreach (var segment in segments)
        {
            if (!IsSelected(segment.Partition, partitions))
            {
                continue;
            }

            if (!segment.TryAcquire())
            {
                return false;
            }

            acquired.Add(segment);
        }

        return true;
    }

    private static void ReleaseGone(ImmutableArray<Segment>.Builder acquired, GonePartitions gone)
    {
        for (var i = acquired.Count - 1; i >= 0; i--)
        {
            if (gone.Has(acquired[i].Partition))
            {
                acquired[i].Release();
                acquired.RemoveAt(i);
            }
        }
    }

    private static void AddCold(
        ShardSnapshot snapshot, ReadOnlyMemory<LoggedDelete> buffered, ImmutableArray<PartitionId> partitions, List<ColdPart> cold)
    {
        foreach (var stored in snapshot.Cold)
        {
            if (IsSelected(stored.Partition, partitions))
            {
                cold.Add(new ColdPart(stored, buffered, null));
            }
        }

        foreach (var segment in snapshot.Sealed)
        {
            if (segment.Residency is { Skipped.IsEmpty: false } residency && IsSelected(segment.Partition, partitions))
            {
                cold.Add(new ColdPart(residency.Stored, buffered, segment));
            }
        }
    }

    // An import writes to a sub-partition (a part), which is visible only to reads that list it explicitly. Other reads may not know yet
    // whether the import is complete (S12).
    private static bool IsSelected(PartitionId partition, ImmutableArray<PartitionId> named) =>
        (!partition.IsPart && (named.IsDefaultOrEmpty || named.Contains(PartitionId.All)))
        || (!named.IsDefaultOrEmpty && named.Contains(partition));

    private static void ReleaseAll(IEnumerable<Segment> acquired)
    {
        foreach (var segment in acquired)
        {
            segment.Release();
        }
    }
}
