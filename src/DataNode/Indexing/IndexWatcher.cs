using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.Index.Formats;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Indexing;

/// <summary>
/// Follows the catalog and builds the missing indexes of this node's flushed segments, in segment id order. A segment with damaged or
/// lost files is skipped until they are repaired (<see cref="Flush.FileRepair"/>).
/// </summary>
internal sealed class IndexWatcher(CatalogView catalog, LeaseSet leases, IndexBuildJob build, Retry retry,
    TimeProvider time, ILogger log, DataNodeOptions options)
{
    /// <summary>
    /// A build may exceed the concurrency limit if every running build is at least this many times larger. Such extra builds together need
    /// at most 1/4 + 1/16 + ... = 1/3 of the memory of the largest build.
    /// </summary>
    private const int SizeRatioMin = 4;

    private sealed record Build(MissingIndex Index, CancellationTokenSource Stop, Task Completion);

    // The set of failed builds that are not retried. A repaired segment has a new manifest path, so it is indexed again.
    private readonly ConcurrentDictionary<(string Manifest, long Index), bool> _excluded = [];
    private readonly DyingSegments _dying = new(options.Retention.RetentionDuration, time);
    private readonly PostponedBuilds _postponed = new(options.RetryDelayMax, time);

    public async Task RunAsync(CancellationToken ct)
    {
        await retry.RunAsync("reading the catalog", token => catalog.RefreshAsync(token), ct);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var running = new Dictionary<(SegmentId, long), Build>();
        Task? changed = null;
        try
        {
            while (true)
            {
                var added = leases.Added;
                if (changed is null)
                {
                    changed = catalog.ChangedAsync(catalog.Current.Revision, stop.Token).AsTask();
                }

                foreach (var obsolete in running.Values.Where(b => !IsStillNeeded(b.Index)))
                {
                    obsolete.Stop.Cancel(); // The segment was compacted or the index dropped, so free the slot.
                }

                // Build text indexes last, because query nodes can build them in memory in the meantime.
                var missing = FindMissingIndexes(catalog.Current).OrderBy(m => m.Format == IndexFormat.Text).ToList();
                var untilDue = _postponed.RemovePostponedFrom(missing);
                foreach (var candidate in missing)
                {
                    var key = (candidate.Segment.Id, candidate.Index.Id);
                    if (!running.ContainsKey(key) && CanStart(candidate, running.Values))
                    {
                        var buildStop = CancellationTokenSource.CreateLinkedTokenSource(stop.Token);
                        running.Add(key, new Build(candidate, buildStop, BuildAsync(candidate, buildStop.Token, stop.Token)));
                    }
                }

                using (var wait = CancellationTokenSource.CreateLinkedTokenSource(stop.Token))
                {
                    await Task.WhenAny(
                        [changed, added, .. running.Values.Select(b => b.Completion),
                            .. _dying.IsAnyDeferred ? [Task.Delay(DyingSegments.DelayMax, time, wait.Token)] : Array.Empty<Task>(),
                            .. untilDue is { } due ? [Task.Delay(due, time, wait.Token)] : Array.Empty<Task>()]);
                    wait.Cancel();
                }

                stop.Token.ThrowIfCancellationRequested(); // Otherwise the loop would spin.
                if (changed.IsCompleted)
                {
                    await changed;
                    changed = null;
                }

                foreach (var (key, completed) in running.Where(r => r.Value.Completion.IsCompleted).ToArray())
                {
                    running.Remove(key);
                    completed.Stop.Dispose();
                    await completed.Completion;
                }
            }
        }
        finally
        {
            stop.Cancel();
            await AwaitBuildsAsync(running.Values.Select(b => b.Completion));
        }
    }

    /// <summary>
    /// A build needs a free slot, unless it is much smaller than all running builds. This keeps small builds from queuing behind large
    /// ones.
    /// </summary>
    private bool CanStart(MissingIndex missing, IReadOnlyCollection<Build> running) =>
        running.Count < options.IndexConcurrency || running.All(b => SizeRatioMin * missing.EstimatedCost <= b.Index.EstimatedCost);

    private static async Task AwaitBuildsAsync(IEnumerable<Task> builds)
    {
        foreach (var build in builds)
        {
            try
            {
                await build;
            }
            catch (Exception e) when (e is OperationCanceledException or MiniMilvusException)
            {
                // Ignored: the watcher is already stopping.
            }
        }
    }

    private bool IsStillNeeded(MissingIndex missing) =>
        catalog.Current.FindCollection(missing.Collection.Id)?.AllIndexes().Any(i => i.Id == missing.Index.Id) == true
        && catalog.Current.FindSegment(missing.Collection.Id, missing.Segment.Id) is { State: SegmentState.Flushed };

    /// <param name="buildStop">Cancels only this build.</param>
    private async Task BuildAsync(MissingIndex missing, CancellationToken buildStop, CancellationToken ct)
    {
        try
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(buildStop, missing.Lease.Lost);
            try
            {
                await build.BuildAsync(missing, linked.Token);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                var segment = missing.Segment;
                _excluded.TryAdd((segment.ManifestPath, missing.Index.Id), true);
                Log.IndexNotBuilt(log, segment.Id, missing.Index.Id, e.Message);
                await missing.Lease.CommitAsync(
                    new ReportDamage(segment.Channel, missing.Lease.Term, segment.Id, segment.Collection, segment.ManifestPath),
                    linked.Token);
                return;
            }
            catch (OutOfMemoryException)
            {
                var pause = _postponed.Add(missing);
                Log.IndexPostponed(log, missing.Segment.Id, missing.Index.Id, missing.Segment.Rows, pause);
                return;
            }
            catch (Exception e) when (e is not (MiniMilvusException or OperationCanceledException))
            {
                // The index is too large for a file, or this is a bug. Failing the node would only repeat the error after a restart.
                _excluded.TryAdd((missing.Segment.ManifestPath, missing.Index.Id), true);
                Log.IndexGivenUp(log, missing.Segment.Id, missing.Index.Id, e);
                return;
            }

            // Refresh the catalog view, so that the loop sees the new index and does not build it again. If the index is still missing
            // afterwards, a reader has reported the new file as damaged, and a rebuild is correct.
            await retry.RunAsync("reading the catalog", catalog.RefreshAsync, linked.Token);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            missing.Lease.MarkLost(); // The channel's worker logs this and exits.
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // The index is no longer needed, or the lease was lost and the next owner builds it.
        }
    }

    /// <summary>
    /// Indexing is deferred for a segment with many deletes, which a compaction will probably rewrite soon. The exception is a compaction
    /// output in a loaded collection: query nodes keep its inputs, and it is not compacted again, until it has an index.
    /// </summary>
    private bool IsDeferred(CatalogSnapshot snapshot, CollectionRecord collection, SegmentRecord segment) =>
        options.Compaction.IsAutomatic && (!collection.IsLoaded || segment.CompactedFrom.IsEmpty)
        && _dying.Contains(segment, snapshot.DeleteFilesOf(segment.Channel).Values);

    private IEnumerable<MissingIndex> FindMissingIndexes(CatalogSnapshot snapshot)
    {
        _dying.Prune(snapshot);
        foreach (var collection in snapshot.Collections.Values.Where(c => c.State == DdlState.Created && c.AllIndexes().Any())
            .OrderBy(c => c.Id))
        {
            var indexes = collection.AllIndexes().ToList();
            foreach (var segment in snapshot.SegmentsOf(collection.Id).Values
                .Where(s => s.State == SegmentState.Flushed && collection.Partitions.Any(p => p.Id == s.Partition)))
            {
                var lease = leases.Find(segment.Channel.PChannel);
                foreach (var index in indexes)
                {
                    if (lease is not null && MissingIndex.IsMissing(collection.Schema, segment, index)
                        && !_excluded.ContainsKey((segment.ManifestPath, index.Id)) && !IsDeferred(snapshot, collection, segment))
                    {
                        yield return new MissingIndex(lease, collection, segment, index);
                    }
                }
            }
        }
    }
}
