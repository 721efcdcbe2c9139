using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Deletes;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Flush;

/// <summary>
/// Rebuilds missing or damaged segment and delete files from the log. A query node that is waiting for such a file holds back log
/// truncation (S3), so the data is often still there. Repairs run one at a time, and each is attempted once. If the log no longer has the
/// data, an error message names the files to restore from a backup.
/// </summary>
internal sealed class FileRepair(
    CatalogView catalog, LeaseSet leases, SegmentFlusher flusher, DeleteFlusher deletes, ILogger log)
{
    private readonly HashSet<string> _attemptedPaths = new(StringComparer.Ordinal);

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            var added = leases.Added;
            var snapshot = catalog.Current;
            foreach (var collection in snapshot.Collections.Values)
            {
                foreach (var segment in snapshot.SegmentsOf(collection.Id).Values
                    .Where(s => s is { State: SegmentState.Flushed, IsDamaged: true }))
                {
                    await TryRepairOnceAsync(segment.Channel, segment.ManifestPath, (lease, token) => RepairAsync(lease, segment, token),
                        reason => Log.SegmentNotRepaired(log, segment.Id, segment.Channel, segment.ManifestPath, reason), ct);
                }

                foreach (var file in collection.Channels.SelectMany(c => snapshot.DeleteFilesOf(c).Values).Where(f => f.IsDamaged))
                {
                    await TryRepairOnceAsync(file.Channel, file.Path, (lease, token) => deletes.RepairAsync(lease, file, token),
                        reason => Log.DeletesNotRepaired(log, file.Channel, file.Path, reason), ct);
                }
            }

            await await Task.WhenAny(catalog.ChangedAsync(snapshot.Revision, ct).AsTask(), added);
        }
    }

    private async Task RepairAsync(ChannelLease lease, SegmentRecord segment, CancellationToken ct)
    {
        if (await flusher.RepairAsync(lease, segment, ct))
        {
            Log.SegmentRepaired(log, segment.Id, segment.Channel, segment.ManifestPath);
        }
    }

    private async Task TryRepairOnceAsync(
        VChannel channel, string path, Func<ChannelLease, CancellationToken, Task> repair, Action<string> onFailure, CancellationToken ct)
    {
        if (leases.Find(channel.PChannel) is not { } lease
            || !_attemptedPaths.Add(path))
        {
            return;
        }

        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, lease.Lost);
        try
        {
            await repair(lease, linked.Token);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Corrupted)
        {
            onFailure(e.Message);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            lease.MarkLost(); // The channel's worker logs this and exits.
            _attemptedPaths.Remove(path);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            _attemptedPaths.Remove(path); // The lease was lost. The next owner, possibly this node, retries.
        }
    }
}
