using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Deletes;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>
/// Compacts the segments of this node's channels, one plan at a time. Manual requests run first. Automatic compaction and delete file
/// merging run every <see cref="CompactionOptions.TriggerInterval"/> while the catalog changes; an idle watcher needs no timer. A damaged
/// segment is skipped without blocking the others, and reads of its rows report the damage.
/// <code>
/// segment 5: a b ─┬─ purge b (deleted before the retention horizon) → segment 9: a c d
/// segment 6: c d ─┘
/// </code>
/// </summary>
internal sealed class CompactionWatcher(
    CatalogView catalog,
    LeaseSet leases,
    CompactionJob job,
    DeleteMerger merger,
    DeleteShare share,
    LoadGate gate,
    Retry retry,
    TimeProvider time,
    ILogger log,
    DataNodeOptions options)
{
    private const string AutomaticProperty = "collection.autocompaction.enabled";
    private const long BusyDeletesMin = 50_000; // Fewer do not shorten the interval.
    private static readonly TimeSpan s_indexWaitMax = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan s_busyInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1); // A shorter delay returns at once, so the wait would spin.
    private readonly RetentionHorizons _retention = new(options.Retention.RetentionDuration, time);
    private readonly DyingSegments _dying = new(options.Retention.RetentionDuration, time);
    private readonly HashSet<string> _excluded = new(StringComparer.Ordinal); // Keyed by manifest, so repaired segments are retried.
    private long _lastPassAt = time.GetTimestamp();
    private long _lastPassRevision = -1;
    private Task _leaseAdded = Task.CompletedTask; // A lease can arrive after the catalog change that granted it.
    private long _lastFile;
    private bool _isWaitingForAge;
    private bool _wasOutOfMemory;

    public async Task RunAsync(CancellationToken ct)
    {
        await retry.RunAsync("reading the catalog", catalog.RefreshAsync, ct);
        while (options.Compaction.IsEnabled)
        {
            var added = leases.Added;
            var snapshot = catalog.Current;
            if (NextManualPlan(snapshot) is var (lease, request, plan))
            {
                await RunManualPlanAsync(snapshot, lease, request, plan, ct);
                await retry.RunAsync("reading the catalog", catalog.RefreshAsync, ct);
            }
            else if (IsDue(snapshot))
            {
                await RunPassAsync(ct);
            }
            else
            {
                await WaitAsync(snapshot, added, ct);
            }
        }
    }

    // ---- Manual compaction ----

    private (ChannelLease Lease, CompactionRecord Request, CompactionPlan Plan)? NextManualPlan(CatalogSnapshot snapshot)
    {
        foreach (var request in snapshot.Compactions.Values)
        {
            foreach (var plan in request.Plans.Where(p => p.State == CompactionPlanState.Executing))
            {
                if (LeaseOf(plan.Channel) is { } lease && snapshot.FindCollection(request.Collection) is { State: DdlState.Created })
                {
                    return (lease, request, plan);
                }
            }
        }

        return null;
    }

    private async Task RunManualPlanAsync(
        CatalogSnapshot snapshot, ChannelLease lease, CompactionRecord request, CompactionPlan plan, CancellationToken ct)
    {
        var inputs = plan.Inputs.Select(id => snapshot.FindSegment(request.Collection, id)).ToList();
        var state = inputs.All(s => s is { State: SegmentState.Flushed })
            && snapshot.FindCollection(request.Collection) is { } collection
            && HasPartition(collection, plan.Partition)
            ? await RunAsync(
                lease, new PlannedCompaction(plan.Channel, plan.Partition, [.. inputs.Select(s => s!)]), request.Id, snapshot, ct)
            : inputs.All(s => s is { State: SegmentState.Compacted }) ? CompactionPlanState.Completed : CompactionPlanState.Failed;
        if (state is CompactionPlanState.Executing)
        {
            return; // The commit recorded the result, or the lease was lost and the next owner runs the plan.
        }

        var end = new EndCompactionPlan(plan.Channel, lease.Term, request.Collection, request.Id, plan.Inputs, state);
        await GuardAsync(lease, token => lease.CommitAsync(end, token).AsTask(), ct);
    }

    // ---- Automatic compaction ----

    private bool IsDue(CatalogSnapshot snapshot) => NeedsPass(snapshot) && time.GetElapsedTime(_lastPassAt) >= IntervalFor(snapshot);

    private bool NeedsPass(CatalogSnapshot snapshot) => options.Compaction.IsAutomatic
        && (snapshot.Revision != _lastPassRevision || _leaseAdded.IsCompleted || _isWaitingForAge || _wasOutOfMemory);

    /// <summary>The trigger interval, shortened if the deletes since the last pass may have removed a large share of a shard.</summary>
    private TimeSpan IntervalFor(CatalogSnapshot snapshot)
    {
        var usual = options.Compaction.TriggerInterval;
        return usual > s_busyInterval
            && snapshot.Collections.Values.Any(c =>
                c.State == DdlState.Created && IsAutomatic(c) && c.Channels.Any(channel => HasManyNewDeletes(snapshot, c, channel)))
            ? s_busyInterval
            : usual;
    }

    private bool HasManyNewDeletes(CatalogSnapshot snapshot, CollectionRecord collection, VChannel channel)
    {
        var deletes = snapshot.DeleteFilesOf(channel).Values.Where(f => f.Id > _lastFile && f.Matched is null).Sum(f => f.Deletes);
        return deletes >= BusyDeletesMin
            && LeaseOf(channel) is not null
            && deletes >= options.Compaction.DeletedShare * FlushedRows(snapshot, collection.Id, channel);
    }

    /// <summary>Runs automatic compactions until no plan is left or a manual request arrives.</summary>
    private async Task RunPassAsync(CancellationToken ct)
    {
        var tried = new HashSet<SegmentId>();
        _wasOutOfMemory = false;
        while (true)
        {
            await gate.WaitAsync(ct);
            var snapshot = catalog.Current;
            (_lastPassAt, _lastPassRevision, _leaseAdded, _isWaitingForAge) = (time.GetTimestamp(), snapshot.Revision, leases.Added, false);
            share.Keep(snapshot);
            _dying.Keep(snapshot);
            _retention.Keep(snapshot);
            if (NextManualPlan(snapshot) is not null)
            {
                return;
            }

            if (await NextAsync(snapshot, tried, ct) is not var (lease, plan))
            {
                await MergeDeletesAsync(snapshot, ct);
                return;
            }

            await RunAsync(lease, plan, 0, snapshot, ct);
            if (!plan.Inputs.Any(s => _excluded.Contains(s.ManifestPath)))
            {
                tried.UnionWith(plan.Inputs.Select(s => s.Id)); // Otherwise, retry without the damaged inputs.
            }

            await retry.RunAsync("reading the catalog", catalog.RefreshAsync, ct);
        }
    }

    /// <summary>Runs after segment compaction, which leaves fewer deletes to merge.</summary>
    private async Task MergeDeletesAsync(CatalogSnapshot snapshot, CancellationToken ct)
    {
        foreach (var collection in snapshot.Collections.Values.Where(c => c.State == DdlState.Created && IsAutomatic(c)).OrderBy(c => c.Id))
        {
            foreach (var channel in collection.Channels.Where(c => !snapshot.DeleteFilesOf(c).IsEmpty))
            {
                if (LeaseOf(channel) is { } lease && await HorizonAsync(lease, collection, ct) is { } horizon)
                {
                    await GuardAsync(
                        lease, token => merger.RunAsync(lease, channel, collection.Id, horizon, () => IsDue(catalog.Current), token), ct);
                }
            }
        }
    }

    private async ValueTask<(ChannelLease Lease, PlannedCompaction Plan)?> NextAsync(
        CatalogSnapshot snapshot, HashSet<SegmentId> tried, CancellationToken ct)
    {
        foreach (var collection in snapshot.Collections.Values.Where(c => c.State == DdlState.Created && IsAutomatic(c)).OrderBy(c => c.Id))
        {
            foreach (var channel in collection.Channels)
            {
                if (LeaseOf(channel) is not { } lease)
                {
                    continue;
                }

                var segments = snapshot.SegmentsOf(collection.Id).Values.Where(s => s.State == SegmentState.Flushed && s.Channel == channel
                    && HasPartition(collection, s.Partition) && !s.IsDamaged && !_excluded.Contains(s.ManifestPath)
                    && !tried.Contains(s.Id)).ToList();
                if (segments.Count == 0 || await HorizonAsync(lease, collection, ct) is not { } horizon)
                {
                    continue;
                }

                _isWaitingForAge |= segments.RemoveAll(s => AwaitsIndex(collection, s, horizon)) > 0;
                var files = FilesOf(snapshot, channel, horizon);
                _lastFile = files.Select(f => f.Id).Append(_lastFile).Max();
                var expiry = Expiry.Of(snapshot, collection.Id, channel, horizon);
                _isWaitingForAge |= TimeToLive.Of(collection) is not null && segments.Count > 0;
                var recent = snapshot.DeleteFilesOf(channel).Values.Except(files).ToList();
                _isWaitingForAge |= recent.Exists(f => segments.Exists(s => CompactionPlanner.Concerns(f, s)));
                var toPurge = await FindPurgeCandidatesAsync(lease, segments, files, recent, ct);
                toPurge.UnionWith(segments.Where(s => expiry.ShareOf(s) >= options.Compaction.DeletedShare).Select(s => s.Id));
                var ready = segments.Where(s =>
                    !_excluded.Contains(s.ManifestPath) && (toPurge.Contains(s.Id) || !_dying.Contains(s, recent)));
                var now = horizon.Plus(_retention.PeriodOf(collection));
                var homeOf = CompactionPlanner.HomesOf(collection, options.Compaction, now, horizon);
                _isWaitingForAge |= segments.Exists(s => homeOf(s.Partition).IsPart);
                var plans = CompactionPlanner.Plan(
                    ready, options.Compaction.For(collection), s => toPurge.Contains(s.Id), isForced: false, homeOf);
                if (plans.FirstOrDefault() is { } plan)
                {
                    return (lease, plan);
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Whether a compaction output still needs its index to replace its inputs on query nodes. It must not be compacted again yet: under
    /// steady upserts no output would ever be indexed, and query nodes would keep the original inputs and every later flush.
    /// </summary>
    private bool AwaitsIndex(CollectionRecord collection, SegmentRecord segment, Timestamp horizon) =>
        collection.IsLoaded && !segment.CompactedFrom.IsEmpty
        && segment.CompactedAt > horizon.Plus(_retention.PeriodOf(collection)).Minus(s_indexWaitMax)
        && collection.Indexes.Any(i => MissingIndex.IsMissing(collection.Schema, segment, i));

    private async ValueTask<HashSet<SegmentId>> FindPurgeCandidatesAsync(
        ChannelLease lease, List<SegmentRecord> segments, List<DeleteFileRecord> files, List<DeleteFileRecord> recent, CancellationToken ct)
    {
        var toPurge = new HashSet<SegmentId>();
        foreach (var segment in segments)
        {
            await GuardAsync(lease, async token =>
            {
                try
                {
                    var shareMin = _dying.Contains(segment, recent) ? DyingSegments.PurgedShareMin : 0;
                    if (await share.IsWorthAsync(segment, files, token, shareMin))
                    {
                        toPurge.Add(segment.Id);
                    }
                }
                catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Corrupted)
                {
                    await HandleFailureAsync(lease, [segment], e, token);
                }
            }, ct);
        }

        return toPurge;
    }

    // ---- Shared ----

    /// <returns>The plan state to record, or Executing if there is nothing to record.</returns>
    private async Task<CompactionPlanState> RunAsync(
        ChannelLease lease, PlannedCompaction plan, long request, CatalogSnapshot snapshot, CancellationToken ct)
    {
        var state = CompactionPlanState.Executing;
        await GuardAsync(lease, async token =>
        {
            try
            {
                var horizon = HorizonOf(snapshot.FindCollection(plan.Inputs[0].Collection), await lease.NowAsync(token));
                var expiry = Expiry.Of(snapshot, plan.Inputs[0].Collection, plan.Channel, horizon);
                var imported = ImportedUntil(snapshot, plan);
                await job.RunAsync(lease, plan, FilesOf(snapshot, plan.Channel, horizon), expiry, imported, request, token);
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Conflict or ErrorKind.NotFound or ErrorKind.Corrupted)
            {
                state = CompactionPlanState.Failed;
                await HandleFailureAsync(lease, plan.Inputs, e, token);
            }
            catch (OutOfMemoryException)
            {
                state = CompactionPlanState.Failed; // Otherwise a manual request would restart immediately.
                throw;
            }
        }, ct);
        return state;
    }

    /// <summary>The latest time at which imported rows among the inputs became visible.</summary>
    private static Timestamp ImportedUntil(CatalogSnapshot snapshot, PlannedCompaction plan) =>
        snapshot.FindCollection(plan.Inputs[0].Collection)?.Partitions
            .Where(p => p.Id != plan.Partition && plan.Inputs.Any(s => s.Partition == p.Id))
            .Aggregate(Timestamp.Zero, (last, p) => Timestamp.Later(last, p.CreatedAt)) ?? Timestamp.Zero;

    private async Task HandleFailureAsync(
        ChannelLease lease, ImmutableArray<SegmentRecord> segments, MiniMilvusException e, CancellationToken ct)
    {
        var isDamaged = e.Kind is not ErrorKind.Conflict && await ReportDamagedAsync(lease, segments, ct);
        if (!isDamaged && e.Kind is not ErrorKind.Corrupted)
        {
            // An input was dropped or a delete file was discarded. The next pass uses a newer snapshot.
            Log.CompactionUnwanted(log, segments[0].Channel, e.Message);
            return;
        }

        if (!isDamaged)
        {
            _excluded.UnionWith(segments.Select(s => s.ManifestPath)); // The damage is in one of their delete files.
        }

        Log.NotCompacted(log, segments[0].Channel, e.Message);
    }

    /// <summary>Reports the damaged segments for repair and excludes them from compaction. Returns true if there were any.</summary>
    private async Task<bool> ReportDamagedAsync(ChannelLease lease, ImmutableArray<SegmentRecord> segments, CancellationToken ct)
    {
        var snapshot = await retry.RunAsync("reading the catalog", catalog.RefreshAsync, ct);
        var isAny = false;
        foreach (var segment in segments.Where(s =>
            snapshot.FindCollection(s.Collection) is { State: DdlState.Created }
            && snapshot.FindSegment(s.Collection, s.Id) is { State: SegmentState.Flushed } now && now.ManifestPath == s.ManifestPath))
        {
            if (!await job.IsWholeAsync(segment, ct))
            {
                isAny = true;
                _excluded.Add(segment.ManifestPath);
                await lease.CommitAsync(
                    new ReportDamage(segment.Channel, lease.Term, segment.Id, segment.Collection, segment.ManifestPath), ct);
            }
        }

        return isAny;
    }

    private async Task GuardAsync(ChannelLease lease, Func<CancellationToken, Task> step, CancellationToken ct)
    {
        try
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, lease.Lost);
            await step(either.Token);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            lease.Lose(); // The channel's worker logs this and exits.
        }
        catch (OutOfMemoryException)
        {
            _wasOutOfMemory = true;
            Log.CompactionPostponed(log, lease.Channel);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // The lease was lost. The next owner continues the work.
        }
    }

    private async Task WaitAsync(CatalogSnapshot snapshot, Task added, CancellationToken ct)
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var tasks = new List<Task> { catalog.ChangedAsync(snapshot.Revision, wait.Token).AsTask(), added.WaitAsync(wait.Token) };
        if (NeedsPass(snapshot))
        {
            var left = IntervalFor(snapshot) - time.GetElapsedTime(_lastPassAt);
            tasks.Add(Task.Delay(left > Tick ? left : Tick, time, wait.Token));
        }

        var first = await Task.WhenAny(tasks);
        wait.Cancel();
        await Task.WhenAll(tasks).ContinueWith(
            static _ => { }, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Current);
        await first;
    }

    /// <summary>Rows deleted or expired by the returned timestamp may be purged. Null if the lease was lost.</summary>
    private async Task<Timestamp?> HorizonAsync(ChannelLease lease, CollectionRecord collection, CancellationToken ct)
    {
        Timestamp? horizon = null;
        await GuardAsync(lease, async token => horizon = HorizonOf(collection, await lease.NowAsync(token)), ct);
        return horizon;
    }

    private Timestamp HorizonOf(CollectionRecord? collection, Timestamp now) =>
        SubscriptionRecord.KeepSnapshots(catalog.Current.SubscriptionsOf(collection?.Id ?? default), _retention.At(collection, now));

    private static List<DeleteFileRecord> FilesOf(CatalogSnapshot snapshot, VChannel channel, Timestamp horizon) =>
        [.. CompactionPlanner.Retained(snapshot.DeleteFilesOf(channel).Values, horizon)];

    private ChannelLease? LeaseOf(VChannel channel) => leases.Find(channel.PChannel);

    private static long FlushedRows(CatalogSnapshot snapshot, CollectionId collection, VChannel channel) =>
        snapshot.SegmentsOf(collection).Values.Where(s => s.Channel == channel && s.State == SegmentState.Flushed).Sum(s => s.Rows);

    private static bool HasPartition(CollectionRecord collection, PartitionId partition) =>
        collection.Partitions.Any(p => p.Id == partition && p.State == DdlState.Created);

    private static bool IsAutomatic(CollectionRecord collection) =>
        !collection.Properties.TryGetValue(AutomaticProperty, out var value) || !value.Equals("false", StringComparison.OrdinalIgnoreCase);
}
