using System.Collections.Immutable;
using MiniMilvus.Analysis;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Filters;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// What one read reads: the segments of the snapshots it took, the timestamp, the filter. It holds its segments, so that their files stay
/// mapped (Q4), until it is disposed and the last job that it has running has ended.
/// </summary>
internal sealed class ReadView : IDisposable
{
    /// <summary>So many rows a filter has soon looked at.</summary>
    private const int FewRows = 16_384;

    private readonly ReferenceCount _jobs;
    private readonly ColumnPredicate? _predicate;

    private ReadView(ImmutableArray<Segment> acquired, Timestamp at, Timestamp expired, Timestamp horizon, CollectionSchema schema,
        FilterExpression? filter, ColumnPredicate? predicate)
    {
        (Segments, At, Expired, Horizon, Schema, Filter) = (acquired, at, expired, horizon, schema, filter);
        _predicate = predicate;
        _jobs = new ReferenceCount(() => ReleaseAll(acquired));
    }

    public ImmutableArray<Segment> Segments { get; }

    /// <summary>The segments that are cold, or are in <see cref="Segments"/> without some of their fields.</summary>
    public ImmutableArray<ColdPart> Cold { get; private init; } = [];

    public Timestamp At { get; }

    /// <summary>Rows committed at or below this have outlived the collection's time to live; zero = none has.</summary>
    public Timestamp Expired { get; }

    /// <summary>
    /// Below this the segments may lack rows that were there still (Q7): a read at an earlier <see cref="At"/> must not use the view.
    /// </summary>
    public Timestamp Horizon { get; }

    /// <summary>Whether partitions are left out that the given catalog has still: it may have dropped others with them.</summary>
    public bool IsCatalogOlder { get; private init; }

    public CollectionSchema Schema { get; }

    public FilterExpression? Filter { get; }

    /// <summary>Whether the visible rows are soon found: there is no filter, or few rows to look at, by indexes or by nature.</summary>
    public bool IsShort => _predicate is null
        || Segments.Sum(s => _predicate.CountFew(s.Postings.FindValues, s.Rows) ?? s.Rows) <= FewRows;

    public static ReadView Of(IEnumerable<LoadedShard> shards, ImmutableArray<PartitionId> partitions, bool ignoreGrowing, Timestamp at,
        CollectionSchema schema, string filter, Timestamp expired = default, ImmutableArray<PartitionRecord> known = default)
    {
        var parsed = FilterExpression.ParseWritten(filter, schema);
        var predicate = parsed is null ? null : Compile(parsed);
        var cold = new List<ColdPart>();
        var acquired = ImmutableArray.CreateBuilder<Segment>();
        var gone = new GonePartitions(known);
        var horizon = Timestamp.Zero;
        try
        {
            foreach (var shard in shards)
            {
                horizon = Timestamp.Later(horizon, Acquire(shard, partitions, ignoreGrowing, acquired, cold, gone));
            }
        }
        catch
        {
            ReleaseAll(acquired);
            throw;
        }

        var left = acquired.Where(s => !gone.Has(s.Partition)).ToImmutableArray();
        ReleaseAll(acquired.Except(left));
        return new ReadView(left, at, expired, horizon, schema, parsed, predicate)
        {
            IsCatalogOlder = gone.IsCatalogOlder, Cold = cold.Count == 0 ? [] : [.. cold.Where(p => !gone.Has(p.Stored.Partition))],
        };
    }

    /// <summary>The same read over other segments, which the caller holds. The new view takes its own references.</summary>
    public ReadView Over(ImmutableArray<Segment> held) => Over(held, Filter, _predicate);

    /// <summary>The same read, restricted to some keys.</summary>
    public ReadView OnlyKeys(ImmutableArray<PrimaryKey> keys)
    {
        FilterExpression filter = new InFilter(
            new FieldOperand(Schema.PrimaryKey), [.. keys.Select(k => k.Text is null ? FilterValue.Of(k.Number) : FilterValue.Of(k.Text))]);
        filter = Filter is null ? filter : new AndFilter([.. Filter is AndFilter all ? all.Parts : [Filter], filter]);
        return Over(Segments, filter, Compile(filter));
    }

    /// <summary>
    /// Runs a part of the read on a pool. It holds the segments itself: the caller may have given up when it comes to run.
    /// </summary>
    public Task<T> RunAsync<T>(IComputePool pool, Func<T> work, CancellationToken ct) => pool.RunAsync(() => Run(work), ct);

    /// <summary>The same for a part that is usually all there is to do.</summary>
    public Task<T> RunShortAsync<T>(IComputePool pool, Func<T> work, CancellationToken ct) => pool.RunShortAsync(() => Run(work), ct);

    private T Run<T>(Func<T> work)
    {
        if (!_jobs.TryAcquire())
        {
            throw new OperationCanceledException("the read was cancelled before this task started");
        }

        try
        {
            return work();
        }
        finally
        {
            _jobs.Release();
        }
    }

    /// <summary>Evaluates the filter and the delete masks: heavy, for the compute pool.</summary>
    public ImmutableArray<VisibleRows> FindVisibleRows(CancellationToken ct) =>
        FindRows(_predicate, ct);

    /// <summary>The visible rows that a search in a field may find: those with a vector.</summary>
    public ImmutableArray<VisibleRows> FindVisibleRows(FieldId searched, CancellationToken ct) =>
        WithVectors(searched, FindVisibleRows(ct));

    /// <summary>The same whatever the filter.</summary>
    public ImmutableArray<VisibleRows> FindLiveRows(FieldId searched, CancellationToken ct) => WithVectors(searched, FindRows(null, ct));

    private ImmutableArray<VisibleRows> WithVectors(FieldId searched, ImmutableArray<VisibleRows> rows) =>
        Schema.Find(searched) is { IsNullable: true } ? [.. rows.Select(v => v.With(searched))] : rows;

    private ImmutableArray<VisibleRows> FindRows(ColumnPredicate? predicate, CancellationToken ct) =>
        [.. Segments.Select(s => VisibleRows.At(s, At, predicate, Expired, ct)).Where(c => c.Rows > 0)];

    public void Dispose() => _jobs.Release();

    private static ColumnPredicate Compile(FilterExpression filter) =>
        ColumnPredicate.Compile(TextFilter.WithAnalyzers(filter, FieldAnalyzers.DefaultOf));

    private ReadView Over(ImmutableArray<Segment> held, FilterExpression? filter, ColumnPredicate? predicate) =>
        held.All(s => s.TryAcquire())
            ? new ReadView(held, At, Expired, Horizon, Schema, filter, predicate)
            : throw new InvalidOperationException("expected segments that the caller holds");

    // A segment that was freed before it could be acquired is in no newer snapshot: the next try takes that one.
    private static Timestamp Acquire(
        LoadedShard shard, ImmutableArray<PartitionId> partitions, bool ignoreGrowing, ImmutableArray<Segment>.Builder acquired,
        List<ColdPart> cold, GonePartitions gone)
    {
        var before = acquired.Count;
        while (true)
        {
            var buffered = shard.Buffered; // Before the snapshot (Q10).
            var snapshot = shard.GetSnapshot();
            if (TryAcquire(snapshot.Sealed, partitions, acquired) && (ignoreGrowing || TryAcquire(snapshot.Growing, partitions, acquired)))
            {
                AddCold(snapshot, buffered, partitions, cold);
                gone.Add(snapshot);
                return snapshot.Horizon;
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
            if (!IsRead(segment.Partition, partitions))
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

    private static void AddCold(
        ShardSnapshot snapshot, ReadOnlyMemory<LoggedDelete> buffered, ImmutableArray<PartitionId> partitions, List<ColdPart> cold)
    {
        foreach (var stored in snapshot.Cold)
        {
            if (IsRead(stored.Partition, partitions))
            {
                cold.Add(new ColdPart(stored, buffered, null));
            }
        }

        foreach (var segment in snapshot.Sealed)
        {
            if (segment.Residency is { Skipped.IsEmpty: false } residency && IsRead(segment.Partition, partitions))
            {
                cold.Add(new ColdPart(residency.Stored, buffered, segment));
            }
        }
    }

    // Only a read that names an imported part sees it. Other reads may not know yet whether the import is complete (S12).
    private static bool IsRead(PartitionId partition, ImmutableArray<PartitionId> named) =>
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
