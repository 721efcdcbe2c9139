using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.DataNode.Planning;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Flush;

/// <summary>
/// Rebuilds missing or damaged segment and delete files from the log, one at a time. A query node that is waiting for such a file holds
/// back log truncation (S3) until this reports that the log cannot help. A lost file is then checked at growing intervals, because an
/// operator may restore it.
/// </summary>
internal sealed class FileRepair(NodeContext context, LeaseSet leases, CompactionJob verifier)
{
    private readonly JobBackoff _backoff = new(context.Options.RetryDelayMax, context.Time);

    /// <summary>Why a file cannot be rebuilt, by path.</summary>
    private readonly Dictionary<string, string> _lost = new(StringComparer.Ordinal);

    public async Task RunAsync(CancellationToken ct)
    {
        using var watcher = context.Catalog.Watch();
        var affected = new SortedSet<CollectionId>();
        while (true)
        {
            var (added, (snapshot, changed), damaged) = (leases.Added, watcher.Take(), new HashSet<string>());
            affected.UnionWith(changed);
            affected.RemoveWhere(id => !ShardsToRepair(snapshot, id).Any());
            foreach (var shard in affected.SelectMany(id => ShardsToRepair(snapshot, id)))
            {
                damaged.UnionWith(leases.Find(shard.PChannel) is { } lease ? await RepairAsync(lease, snapshot, shard, ct) : []);
            }

            _backoff.Retain((path, _) => damaged.Contains(path));
            _lost.Keys.Except(damaged).ToList().ForEach(path => _lost.Remove(path));
            using var wait = CancellationTokenSource.CreateLinkedTokenSource(ct);
            Task[] retry = damaged.Count == 0 ? [] : [Task.Delay(context.Options.RetryDelayMax, context.Time, wait.Token)];
            await await Task.WhenAny([context.Catalog.ChangedAsync(snapshot.Revision, wait.Token).AsTask(), added, .. retry]);
            wait.Cancel();
        }
    }

    private static IEnumerable<VChannel> ShardsToRepair(CatalogSnapshot snapshot, CollectionId collection) =>
        (snapshot.FindCollection(collection)?.Channels ?? [])
        .Where(shard => snapshot.HasDamage(shard) || snapshot.CheckpointOf(shard)?.FailureOf(ReportJob.Rebuild) is not null);

    /// <returns>The paths of the shard's damaged files.</returns>
    private async Task<List<string>> RepairAsync(ChannelLease lease, CatalogSnapshot snapshot, VChannel shard, CancellationToken ct)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, lease.Lost);
        var paths = new List<string>();
        try
        {
            foreach (var segment in snapshot.DamagedSegmentsOf(shard))
            {
                await TryAsync(segment.ManifestPath, () => RepairAsync(lease, segment, linked.Token),
                    reason => Log.SegmentNotRepaired(context.Log, segment.Id, shard, segment.ManifestPath, reason));
            }

            foreach (var file in snapshot.DamagedDeletesOf(shard))
            {
                await TryAsync(file.Path, () => context.DeleteFlusher.RepairAsync(lease, file, linked.Token),
                    reason => Log.DeletesNotRepaired(context.Log, shard, file.Path, reason));
            }

            var error = paths.Select(_lost.GetValueOrDefault).FirstOrDefault(reason => reason is not null);
            await lease.ReportAsync(snapshot.CheckpointOf(shard), ReportJob.Rebuild, error, linked.Token);
            return paths;
        }
        catch (Exception e) when (e is MiniMilvusException { Kind: ErrorKind.Fenced } or OperationCanceledException)
        {
            ct.ThrowIfCancellationRequested();
            lease.MarkLost(); // The next owner, possibly this node, retries.
            return [];
        }

        async Task TryAsync(string path, Func<Task> repair, Action<string> onLost)
        {
            paths.Add(path);
            if (!_backoff.Allows(path, JobBackoff.Rewrite))
            {
                return;
            }

            var pause = _backoff.Postpone(path, JobBackoff.Rewrite);
            try
            {
                await repair();
            }
            catch (MiniMilvusException e) when (e.Kind != ErrorKind.Fenced)
            {
                lease.Abandoned[shard.Collection] = true;
                if (e.IsRetriable)
                {
                    Log.JobFailed(context.Log, shard, ReportJob.Rebuild, pause, e.Message);
                }
                else if (_lost.TryAdd(path, e.Message))
                {
                    onLost(e.Message);
                }
            }
        }
    }

    private async Task RepairAsync(ChannelLease lease, SegmentRecord segment, CancellationToken ct)
    {
        if (_lost.ContainsKey(segment.ManifestPath))
        {
            if (await verifier.IsIntactAsync(segment, ct))
            {
                await lease.CommitAsync(
                    new CommitFlush(segment.Channel, lease.Term, segment with { IsDamaged = false }) { IsRestored = true }, ct);
            }
        }
        else if (segment.Inherited is not null)
        {
            throw MiniMilvusException.Corrupted("the collection that wrote its files no longer has them"); // F6
        }
        else if (await context.Flusher.RepairAsync(lease, segment, ct))
        {
            Log.SegmentRepaired(context.Log, segment.Id, segment.Channel, segment.ManifestPath);
        }
    }
}
