using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.Index.Formats;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Planning;

/// <summary>
/// Starts the due jobs of this node's shards by priority. A shard is planned again when its catalog records change, one of its jobs ends,
/// or its plan expires. One compaction, one count and <see cref="DataNodeOptions.IndexConcurrency"/> index builds run at a time.
/// </summary>
internal sealed class JobScheduler(NodeContext context, LeaseSet leases, JobRunner runner)
{
    /// <summary>
    /// A build may exceed the concurrency limit if every running build is at least this many times larger. Such extra builds together need
    /// at most 1/4 + 1/16 + ... = 1/3 of the memory of the largest build.
    /// </summary>
    private const int SizeRatioMin = 4;

    // A subscription can hold the horizon just before a delete, which would otherwise cause a busy loop.
    private static readonly TimeSpan s_validMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_sleepMax = TimeSpan.FromDays(1);

    private readonly RetentionHorizons _retention = new(context.Options.Retention.RetentionDuration, context.Time);
    private readonly List<Running> _running = [];
    private Dictionary<VChannel, ShardPlan> _plans = [];

    /// <param name="Records">The catalog records on which the plan is based, or null if it is outdated.</param>
    private sealed record ShardPlan(ShardAgenda Agenda, object? Records, List<DueJob> Due, long At, TimeSpan ValidFor);

    private sealed record Running(DueJob Work, CancellationTokenSource Stop, Task Completion);

    /// <summary>Whether the scheduler is planning, or runs any job other than an index build.</summary>
    public bool IsReclaiming { get; private set; } = true;

    public async Task RunAsync(CancellationToken ct)
    {
        await context.Retry.RunAsync("reading the catalog", context.Catalog.RefreshAsync, ct);
        try
        {
            while (true)
            {
                await RemoveCompletedAsync(); // Before reading the catalog, so that it shows their results.
                var (added, snapshot) = (leases.Added, context.Catalog.Current);
                await PlanAsync(snapshot, ct);
                _running.FindAll(r => !IsNeeded(snapshot, r.Work)).ForEach(r => r.Stop.Cancel());
                // Text indexes come last, because query nodes can build them in memory in the meantime.
                foreach (var work in _plans.Values.SelectMany(p => p.Due).OrderByDescending(w => w.Job.Priority)
                    .ThenBy(w => w.Build?.Format == IndexFormat.Text).Where(CanStart))
                {
                    var stop = CancellationTokenSource.CreateLinkedTokenSource(ct, work.Shard.Lease.Lost);
                    _running.Add(new Running(work, stop, runner.RunAsync(work, stop.Token)));
                }

                IsReclaiming = _running.Exists(r => r.Work.Build is null);
                await WaitAsync(snapshot, added, ct);
                IsReclaiming = true;
            }
        }
        finally
        {
            _running.ForEach(r => r.Stop.Cancel());
            // Their errors are ignored, because the scheduler is already stopping.
            await Task.WhenAny(Task.WhenAll(_running.Select(r => r.Completion)));
            _running.ForEach(r => r.Stop.Dispose());
        }
    }

    private async Task PlanAsync(CatalogSnapshot snapshot, CancellationToken ct)
    {
        var requests = snapshot.Compactions.Values.Where(_ => context.Options.Compaction.IsEnabled).ToLookup(r => r.Collection);
        var plans = new Dictionary<VChannel, ShardPlan>(_plans.Count);
        Timestamp? now = null;
        _retention.Prune(snapshot);
        foreach (var collection in snapshot.Collections.Values.Where(c => c.State == DdlState.Created).OrderBy(c => c.Id))
        {
            foreach (var channel in collection.Channels)
            {
                if (leases.Find(channel.PChannel) is not { } lease)
                {
                    continue;
                }

                var (segments, files) = (snapshot.SegmentsOf(collection.Id), snapshot.DeleteFilesOf(channel));
                var records = (collection, segments, files, snapshot.CheckpointOf(channel), snapshot.Compactions,
                    snapshot.SubscriptionsOf(collection.Id).Min(s => s.SnapshotAt));
                var old = _plans.GetValueOrDefault(channel) is { } known && known.Agenda.Lease == lease ? known : null;
                if (old is not null && records.Equals(old.Records) && RemainingOf(old) > TimeSpan.Zero)
                {
                    plans[channel] = old;
                }
                else if ((!files.IsEmpty || requests.Contains(collection.Id) || segments.Values.Any(s => s.State == SegmentState.Flushed)
                        || snapshot.CheckpointOf(channel)?.Failures is not null || snapshot.PendingErasuresOf(channel, []).Any())
                    && (now ??= await NowAsync(lease, ct)) is { } at)
                {
                    var horizon = SubscriptionRecord.KeepSnapshots(
                        context.Catalog.Current.SubscriptionsOf(collection.Id), _retention.At(collection, at));
                    var view = new ShardView(snapshot, collection, channel, at, horizon);
                    var agenda = old?.Agenda ?? new ShardAgenda(lease, context.Time, context.Options);
                    var (due, validFor) = agenda.Plan(view, [.. requests[collection.Id]]);
                    plans[channel] = new ShardPlan(agenda, records, due.ConvertAll(job => new DueJob(agenda, view, job)),
                        context.Time.GetTimestamp(), validFor > s_validMin ? validFor : s_validMin);
                }
            }
        }

        _plans = plans;
    }

    private bool CanStart(DueJob work)
    {
        var rivals = _running.Select(r => r.Work).Where(other => other.Slot == work.Slot).ToList();
        return work.Build is not { } build ? rivals.Count == 0
            : !rivals.Exists(r => r.Build!.Segment.Id == build.Segment.Id && r.Build.Index.Id == build.Index.Id)
                && (rivals.Count < context.Options.IndexConcurrency
                    || rivals.TrueForAll(r => SizeRatioMin * build.EstimatedCost <= r.Build!.EstimatedCost));
    }

    private async Task RemoveCompletedAsync()
    {
        foreach (var done in _running.FindAll(r => r.Completion.IsCompleted))
        {
            _running.RemoveAll(r => ReferenceEquals(r, done));
            done.Stop.Dispose();
            await done.Completion;
            if (_plans.TryGetValue(done.Work.View.Channel, out var plan))
            {
                _plans[done.Work.View.Channel] = plan with { Records = null };
            }
        }
    }

    private async Task WaitAsync(CatalogSnapshot snapshot, Task added, CancellationToken ct)
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var changed = context.Catalog.ChangedAsync(snapshot.Revision, wait.Token).AsTask();
        List<Task> events = [changed, added, .. _running.Select(r => r.Completion)];
        if (_plans.Values.Where(p => p.ValidFor < TimeSpan.MaxValue).Min(p => (TimeSpan?)RemainingOf(p)) is { } sleep)
        {
            // Task.Delay rounds less than a millisecond to zero.
            var ticks = Math.Clamp(sleep.Ticks, TimeSpan.TicksPerMillisecond, s_sleepMax.Ticks);
            events.Add(Task.Delay(new TimeSpan(ticks), context.Time, wait.Token));
        }

        var first = await Task.WhenAny(events);
        wait.Cancel();
        await first;
        ct.ThrowIfCancellationRequested();
    }

    private TimeSpan RemainingOf(ShardPlan plan) => plan.ValidFor - context.Time.GetElapsedTime(plan.At);

    private static bool IsNeeded(CatalogSnapshot snapshot, DueJob work) =>
        snapshot.FindCollection(work.View.Collection.Id) is { State: DdlState.Created } collection
        && work.Job.InputsIn(work.View).All(s => collection.Partitions.Any(p => p.Id == s.Partition.Whole))
        && (work.Build is not { } build || (collection.AllIndexes().Any(i => i.Id == build.Index.Id)
            && snapshot.FindSegment(collection.Id, build.Segment.Id) is { State: SegmentState.Flushed }));

    /// <returns>Null if the lease was lost.</returns>
    private static async Task<Timestamp?> NowAsync(ChannelLease lease, CancellationToken ct)
    {
        try
        {
            return await lease.NowAsync(ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            return null;
        }
    }
}
