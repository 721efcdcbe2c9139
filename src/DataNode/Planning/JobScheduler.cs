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
    private readonly long _started = context.Time.GetTimestamp();

    /// <summary>The shards that have jobs, counts or a plan that expires. An idle shard has no entry.</summary>
    private readonly Dictionary<CollectionId, List<ShardAgenda>> _agendas = [];
    private readonly SortedDictionary<CollectionId, List<DueJob>> _due = [];
    private readonly Deadlines<CollectionId> _expiries = new();
    private readonly SortedSet<CollectionId> _outdated = [];
    private List<ChannelLease> _plannedLeases = [];

    private sealed record Running(DueJob Work, CancellationTokenSource Stop, Task Completion);

    /// <summary>Whether the scheduler is planning, or runs any job other than an index build.</summary>
    public bool IsReclaiming { get; private set; } = true;

    public async Task RunAsync(CancellationToken ct)
    {
        await context.Retry.RunAsync("reading the catalog", context.Catalog.RefreshAsync, ct);
        using var watcher = context.Catalog.Watch();
        try
        {
            while (true)
            {
                await RemoveCompletedAsync(); // Before reading the catalog, so that it shows their results.
                var (added, (snapshot, changed)) = (leases.Added, watcher.Take());
                _outdated.UnionWith(changed);
                await PlanAsync(snapshot, ct);
                _running.FindAll(r => !IsNeeded(snapshot, r.Work)).ForEach(r => r.Stop.Cancel());
                // Text indexes come last, because query nodes can build them in memory in the meantime.
                foreach (var work in _due.Values.SelectMany(jobs => jobs).OrderByDescending(w => w.Job.Priority)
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

    private TimeSpan Now => context.Time.GetElapsedTime(_started);

    private async Task PlanAsync(CatalogSnapshot snapshot, CancellationToken ct)
    {
        var held = leases.ToList();
        _outdated.UnionWith(held.SequenceEqual(_plannedLeases) ? _expiries.TakeDue(Now) : snapshot.Collections.Keys);
        _plannedLeases = held;
        _retention.Prune(snapshot);
        var (requests, now) = (default(ILookup<CollectionId, CompactionRecord>), default(Timestamp?));
        foreach (var id in _outdated)
        {
            requests ??= snapshot.Compactions.Values.Where(_ => context.Options.Compaction.IsEnabled).ToLookup(r => r.Collection);
            var (collection, due, validFor) = (snapshot.FindCollection(id), new List<DueJob>(), TimeSpan.MaxValue);
            var agendas = new List<ShardAgenda>();
            foreach (var channel in collection is { State: DdlState.Created } ? collection.Channels : [])
            {
                if (held.Find(l => l.Channel == channel.PChannel) is { IsLost: false } lease
                    && (requests.Contains(id) || MayHaveJobs(snapshot, channel)) && (now ??= await NowAsync(lease, ct)) is { } at)
                {
                    var horizon =
                        SubscriptionRecord.KeepSnapshots(context.Catalog.Current.SubscriptionsOf(id), _retention.At(collection, at));
                    var view = new ShardView(snapshot, collection!, channel, at, horizon);
                    var agenda = _agendas.GetValueOrDefault(id)?.Find(a => a.Channel == channel && a.Lease == lease)
                        ?? new ShardAgenda(channel, lease, context.Time, context.Options);
                    var plan = agenda.Plan(view, [.. requests[id]]);
                    due.AddRange(plan.Due.Select(job => new DueJob(agenda, view, job)));
                    validFor = plan.ValidFor < validFor ? plan.ValidFor : validFor;
                    agendas.AddRange(plan.Due.Count > 0 || agenda.HasState || _running.Exists(r => r.Work.Shard == agenda) ? [agenda] : []);
                }
            }

            Set(_agendas, id, agendas);
            Set(_due, id, due);
            _expiries.Set(id, Now, validFor > s_validMin ? validFor : s_validMin);
        }

        _outdated.Clear();

        static void Set<T>(IDictionary<CollectionId, List<T>> all, CollectionId id, List<T> items)
        {
            all.Remove(id);
            if (items.Count > 0)
            {
                all.Add(id, items);
            }
        }
    }

    private static bool MayHaveJobs(CatalogSnapshot snapshot, VChannel shard) =>
        !snapshot.DeleteFilesOf(shard).IsEmpty || snapshot.SegmentsOf(shard.Collection).Values.Any(s => s.State == SegmentState.Flushed)
        || snapshot.CheckpointOf(shard)?.Failures is not null || snapshot.PendingErasuresOf(shard, []).Any();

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
            _outdated.Add(done.Work.View.Collection.Id);
        }
    }

    private async Task WaitAsync(CatalogSnapshot snapshot, Task added, CancellationToken ct)
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var changed = context.Catalog.ChangedAsync(snapshot.Revision, wait.Token).AsTask();
        List<Task> events = [changed, added, .. _running.Select(r => r.Completion)];
        if (_expiries.Next - Now is { } sleep)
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
