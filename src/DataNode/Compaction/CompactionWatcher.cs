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
/// merging run every <see cref="CompactionOptions.TriggerInterval"/>, but only if there may be new or deferred work. A damaged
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
    DeleteRatioTrigger deleteTrigger,
    LoadGate gate,
    Retry retry,
    TimeProvider time,
    ILogger log,
    DataNodeOptions options)
{
    private const string AutomaticProperty = "collection.autocompaction.enabled";
    private const long BusyDeletesMin = 50_000; // A shard needs at least this many new deletes to trigger s_busyInterval.
    private static readonly TimeSpan s_indexWaitMax = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan s_busyInterval = TimeSpan.FromSeconds(5);
    // Task.Delay rounds a shorter delay to zero, which would cause a busy loop.
    private static readonly TimeSpan s_delayMin = TimeSpan.FromMilliseconds(1);
    private readonly RetentionHorizons _retention = new(options.Retention.RetentionDuration, time);
    private readonly DyingSegments _dying = new(options.Retention.RetentionDuration, time);
    // The manifest paths of segments that are skipped because of damage. A repaired segment has a new path, so it is retried.
    private readonly HashSet<string> _excluded = new(StringComparer.Ordinal);
    private long _lastPassAt = time.GetTimestamp();
    private long _lastPassRevision = -1;
    // A new lease also triggers a pass, because it may be added after the pass for the catalog change that granted it.
    private Task _leaseAdded = Task.CompletedTask;
    private long _lastSeenDeleteFileId;
    private bool _hasDeferredWork; // Work may become due without a catalog change, for example when rows expire.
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
        // Run the plan if its inputs and partition are still live. Otherwise, it counts as completed only if every input has already been
        // compacted.
        var state = inputs.All(s => s is { State: SegmentState.Flushed })
            && snapshot.FindCollection(request.Collection) is { } collection
            && HasPartition(collection, plan.Partition)
            ? await RunPlanAsync(
                lease, new PlannedCompaction(plan.Channel, plan.Partition, [.. inputs.Select(s => s!)]), request.Id, snapshot, ct)
            : inputs.All(s => s is { State: SegmentState.Compacted }) ? CompactionPlanState.Completed : CompactionPlanState.Failed;
        if (state is CompactionPlanState.Executing)
        {
            return; // The commit recorded the result, or the lease was lost and the next owner runs the plan.
        }

        var end = new EndCompactionPlan(plan.Channel, lease.Term, request.Collection, request.Id, plan.Inputs, state);
        await RunUnderLeaseAsync(lease, token => lease.CommitAsync(end, token).AsTask(), ct);
    }

    // ---- Automatic compaction ----

    private bool IsDue(CatalogSnapshot snapshot) => NeedsPass(snapshot) && time.GetElapsedTime(_lastPassAt) >= IntervalFor(snapshot);

    private bool NeedsPass(CatalogSnapshot snapshot) => options.Compaction.IsAutomatic
        && (snapshot.Revision != _lastPassRevision || _leaseAdded.IsCompleted || _hasDeferredWork || _wasOutOfMemory);

    /// <summary>The trigger interval, shortened if the deletes since the last pass may have removed a large share of a shard.</summary>
    private TimeSpan IntervalFor(CatalogSnapshot snapshot)
    {
        var configured = options.Compaction.TriggerInterval;
        return configured > s_busyInterval
            && snapshot.Collections.Values.Any(c =>
                c.State == DdlState.Created && IsAutomatic(c) && c.Channels.Any(channel => HasManyNewDeletes(snapshot, c, channel)))
            ? s_busyInterval
            : configured;
    }

    private bool HasManyNewDeletes(CatalogSnapshot snapshot, CollectionRecord collection, VChannel channel)
    {
        // Matched is set only on the output of a merge, which contains no new deletes.
        var deletes = snapshot.DeleteFilesOf(channel).Values
            .Where(f => f.Id > _lastSeenDeleteFileId && f.Matched is null).Sum(f => f.Deletes);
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
            _lastPassAt = time.GetTimestamp();
            _lastPassRevision = snapshot.Revision;
            _leaseAdded = leases.Added;
            _hasDeferredWork = false;
            deleteTrigger.Prune(snapshot);
            _dying.Prune(snapshot);
            _retention.Prune(snapshot);
            if (NextManualPlan(snapshot) is not null)
            {
                return;
            }

            if (await NextAutomaticPlanAsync(snapshot, tried, ct) is not var (lease, plan))
            {
                await MergeDeletesAsync(snapshot, ct);
                return;
            }

            await RunPlanAsync(lease, plan, request: 0, snapshot, ct);
            if (!plan.Inputs.Any(s => _excluded.Contains(s.ManifestPath)))
            {
                // Try each segment once per pass. If a plan failed on a damaged input, its other inputs remain eligible.
                tried.UnionWith(plan.Inputs.Select(s => s.Id));
            }

            await retry.RunAsync("reading the catalog", catalog.RefreshAsync, ct);
        }
    }

    /// <summary>Merges each shard's delete files. This runs after segment compaction, which makes some deletes obsolete.</summary>
    private async Task MergeDeletesAsync(CatalogSnapshot snapshot, CancellationToken ct)
    {
        foreach (var collection in snapshot.Collections.Values.Where(c => c.State == DdlState.Created && IsAutomatic(c)).OrderBy(c => c.Id))
        {
            foreach (var channel in collection.Channels.Where(c => !snapshot.DeleteFilesOf(c).IsEmpty))
            {
                if (LeaseOf(channel) is { } lease && await HorizonAsync(lease, collection, ct) is { } horizon)
                {
                    await RunUnderLeaseAsync(
                        lease, token => merger.RunAsync(lease, channel, collection.Id, horizon, () => IsDue(catalog.Current), token), ct);
                }
            }
        }
    }

    private async ValueTask<(ChannelLease Lease, PlannedCompaction Plan)?> NextAutomaticPlanAsync(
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

                _hasDeferredWork |= segments.RemoveAll(s => AwaitsIndex(collection, s, horizon)) > 0;
                var files = PurgeableDeleteFiles(snapshot, channel, horizon);
                _lastSeenDeleteFileId = files.Select(f => f.Id).Append(_lastSeenDeleteFileId).Max();
                var expiry = Expiry.Of(snapshot, collection.Id, channel, horizon);
                _hasDeferredWork |= TimeToLive.Of(collection) is not null && segments.Count > 0;
                // These deletes are too recent to purge rows now, but a later pass can apply them.
                var recent = snapshot.DeleteFilesOf(channel).Values.Except(files).ToList();
                _hasDeferredWork |= recent.Exists(f => segments.Exists(s => CompactionPlanner.Concerns(f, s)));
                var toPurge = await FindPurgeCandidatesAsync(lease, segments, files, recent, ct);
                toPurge.UnionWith(segments.Where(s => expiry.ExpiredFractionOf(s) >= options.Compaction.DeletedShare).Select(s => s.Id));
                var ready = segments.Where(s =>
                    !_excluded.Contains(s.ManifestPath) && (toPurge.Contains(s.Id) || !_dying.Contains(s, recent)));
                var now = horizon.Plus(_retention.PeriodOf(collection));
                // Imported rows start in a part, which has its own partition id. Check again later if a part cannot join its partition yet.
                var targetPartitionOf = CompactionPlanner.HomesOf(collection, options.Compaction, now, horizon);
                _hasDeferredWork |= segments.Exists(s => targetPartitionOf(s.Partition).IsPart);
                var plans = CompactionPlanner.Plan(
                    ready, options.Compaction.For(collection), s => toPurge.Contains(s.Id), isForced: false, targetPartitionOf);
                if (plans.FirstOrDefault() is { } plan)
                {
                    return (lease, plan);
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Whether the segment is a compaction output that is still waiting for its index. Query nodes keep serving the inputs until that index
    /// exists, so the output must not be compacted again yet. Otherwise, under continuous upserts, every output would be replaced before it
    /// was indexed, and query nodes could never release old segments.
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
            await RunUnderLeaseAsync(lease, async token =>
            {
                try
                {
                    var fractionMin = _dying.Contains(segment, recent) ? DyingSegments.PurgedFractionMin : 0;
                    if (await deleteTrigger.IsWorthCompactingAsync(segment, files, token, fractionMin))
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
    private async Task<CompactionPlanState> RunPlanAsync(
        ChannelLease lease, PlannedCompaction plan, long request, CatalogSnapshot snapshot, CancellationToken ct)
    {
        var state = CompactionPlanState.Executing;
        await RunUnderLeaseAsync(lease, async token =>
        {
            try
            {
                var horizon = HorizonOf(snapshot.FindCollection(plan.Inputs[0].Collection), await lease.NowAsync(token));
                var expiry = Expiry.Of(snapshot, plan.Inputs[0].Collection, plan.Channel, horizon);
                var imported = ImportedUntil(snapshot, plan);
                await job.RunAsync(
                    lease, plan, PurgeableDeleteFiles(snapshot, plan.Channel, horizon), expiry, imported, request, token);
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
            // The segments are intact, so one of their delete files must be corrupt.
            _excluded.UnionWith(segments.Select(s => s.ManifestPath));
        }

        Log.NotCompacted(log, segments[0].Channel, e.Message);
    }

    /// <summary>Reports the damaged segments for repair and excludes them from compaction. Returns true if there were any.</summary>
    private async Task<bool> ReportDamagedAsync(ChannelLease lease, ImmutableArray<SegmentRecord> segments, CancellationToken ct)
    {
        var snapshot = await retry.RunAsync("reading the catalog", catalog.RefreshAsync, ct);
        var foundDamage = false;
        foreach (var segment in segments.Where(s =>
            snapshot.FindCollection(s.Collection) is { State: DdlState.Created }
            && snapshot.FindSegment(s.Collection, s.Id) is { State: SegmentState.Flushed } current
            && current.ManifestPath == s.ManifestPath))
        {
            if (!await job.IsIntactAsync(segment, ct))
            {
                foundDamage = true;
                _excluded.Add(segment.ManifestPath);
                await lease.CommitAsync(
                    new ReportDamage(segment.Channel, lease.Term, segment.Id, segment.Collection, segment.ManifestPath), ct);
            }
        }

        return foundDamage;
    }

    private async Task RunUnderLeaseAsync(ChannelLease lease, Func<CancellationToken, Task> step, CancellationToken ct)
    {
        try
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, lease.Lost);
            await step(linked.Token);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            lease.MarkLost(); // The channel's worker logs this and exits.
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
            var remaining = IntervalFor(snapshot) - time.GetElapsedTime(_lastPassAt);
            tasks.Add(Task.Delay(remaining > s_delayMin ? remaining : s_delayMin, time, wait.Token));
        }

        var first = await Task.WhenAny(tasks);
        wait.Cancel();
        // Wait for the cancelled tasks to finish, ignoring their exceptions.
        await Task.WhenAll(tasks).ContinueWith(
            static _ => { }, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Current);
        await first;
    }

    /// <summary>Rows deleted or expired by the returned timestamp may be purged. Null if the lease was lost.</summary>
    private async Task<Timestamp?> HorizonAsync(ChannelLease lease, CollectionRecord collection, CancellationToken ct)
    {
        Timestamp? horizon = null;
        await RunUnderLeaseAsync(lease, async token => horizon = HorizonOf(collection, await lease.NowAsync(token)), ct);
        return horizon;
    }

    private Timestamp HorizonOf(CollectionRecord? collection, Timestamp now) =>
        SubscriptionRecord.KeepSnapshots(catalog.Current.SubscriptionsOf(collection?.Id ?? default), _retention.At(collection, now));

    private static List<DeleteFileRecord> PurgeableDeleteFiles(CatalogSnapshot snapshot, VChannel channel, Timestamp horizon) =>
        [.. CompactionPlanner.Retained(snapshot.DeleteFilesOf(channel).Values, horizon)];

    private ChannelLease? LeaseOf(VChannel channel) => leases.Find(channel.PChannel);

    private static long FlushedRows(CatalogSnapshot snapshot, CollectionId collection, VChannel channel) =>
        snapshot.SegmentsOf(collection).Values.Where(s => s.Channel == channel && s.State == SegmentState.Flushed).Sum(s => s.Rows);

    private static bool HasPartition(CollectionRecord collection, PartitionId partition) =>
        collection.Partitions.Any(p => p.Id == partition && p.State == DdlState.Created);

    private static bool IsAutomatic(CollectionRecord collection) =>
        !collection.Properties.TryGetValue(AutomaticProperty, out var value) || !value.Equals("false", StringComparison.OrdinalIgnoreCase);
}
