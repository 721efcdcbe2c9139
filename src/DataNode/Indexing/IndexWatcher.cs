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
/// Follows the catalog and builds the missing indexes of this node's flushed segments, lowest segment first. A segment with damaged or
/// lost files is skipped until they are repaired (<see cref="Flush.FileRepair"/>).
/// </summary>
internal sealed class IndexWatcher(CatalogView catalog, LeaseSet leases, IndexBuildJob build, Retry retry,
    TimeProvider time, ILogger log, DataNodeOptions options)
{
    /// <summary>Builds that each shrink by this factor together need at most a third more memory than the largest.</summary>
    private const int SizeRatioMin = 4;

    private sealed record Build(MissingIndex Index, CancellationTokenSource Stop, Task Ended);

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

                foreach (var unwanted in running.Values.Where(b => !IsWanted(b.Index)))
                {
                    unwanted.Stop.Cancel(); // The segment was compacted or the index dropped, so free the slot.
                }

                // Text postings come last, because query nodes can build them in memory.
                var missing = Missing(catalog.Current).OrderBy(m => m.Format == IndexFormat.Text).ToList();
                var untilDue = _postponed.TakeOutOf(missing);
                foreach (var one in missing)
                {
                    var key = (one.Segment.Id, one.Index.Id);
                    if (!running.ContainsKey(key) && CanStart(one, running.Values))
                    {
                        var own = CancellationTokenSource.CreateLinkedTokenSource(stop.Token);
                        running.Add(key, new Build(one, own, BuildAsync(one, own.Token, stop.Token)));
                    }
                }

                using (var wait = CancellationTokenSource.CreateLinkedTokenSource(stop.Token))
                {
                    await Task.WhenAny(
                        [changed, added, .. running.Values.Select(b => b.Ended),
                            .. _dying.IsAnyRecent ? [Task.Delay(DyingSegments.Patience, time, wait.Token)] : Array.Empty<Task>(),
                            .. untilDue is { } due ? [Task.Delay(due, time, wait.Token)] : Array.Empty<Task>()]);
                    wait.Cancel();
                }

                stop.Token.ThrowIfCancellationRequested(); // Otherwise the loop would spin.
                if (changed.IsCompleted)
                {
                    await changed;
                    changed = null;
                }

                foreach (var (key, ended) in running.Where(r => r.Value.Ended.IsCompleted).ToArray())
                {
                    running.Remove(key);
                    ended.Stop.Dispose();
                    await ended.Ended;
                }
            }
        }
        finally
        {
            stop.Cancel();
            await EndAsync(running.Values.Select(b => b.Ended));
        }
    }

    /// <summary>A build needs a free slot, unless it is much smaller than every running one and would otherwise wait for those.</summary>
    private bool CanStart(MissingIndex missing, IReadOnlyCollection<Build> running) =>
        running.Count < options.IndexConcurrency || running.All(b => SizeRatioMin * missing.Values <= b.Index.Values);

    private static async Task EndAsync(IEnumerable<Task> builds)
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

    private bool IsWanted(MissingIndex missing) =>
        catalog.Current.FindCollection(missing.Collection.Id)?.AllIndexes().Any(i => i.Id == missing.Index.Id) == true
        && catalog.Current.FindSegment(missing.Collection.Id, missing.Segment.Id) is { State: SegmentState.Flushed };

    /// <param name="own">Cancels only this build.</param>
    private async Task BuildAsync(MissingIndex missing, CancellationToken own, CancellationToken ct)
    {
        try
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(own, missing.Lease.Lost);
            try
            {
                await build.BuildAsync(missing, either.Token);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                var segment = missing.Segment;
                _excluded.TryAdd((segment.ManifestPath, missing.Index.Id), true);
                Log.IndexNotBuilt(log, segment.Id, missing.Index.Id, e.Message);
                await missing.Lease.CommitAsync(
                    new ReportDamage(segment.Channel, missing.Lease.Term, segment.Id, segment.Collection, segment.ManifestPath),
                    either.Token);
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

            // Refresh to avoid building it twice. If the index is still missing, a reader has already reported the new file as damaged.
            await retry.RunAsync("reading the catalog", catalog.RefreshAsync, either.Token);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            missing.Lease.Lose(); // The channel's worker logs this and exits.
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            // The index is no longer needed, or the lease was lost and the next owner builds it.
        }
    }

    /// <summary>Until a compaction output is indexed, query nodes keep its inputs and it is not compacted again.</summary>
    private static bool IsAwaited(CollectionRecord collection, SegmentRecord segment) =>
        collection.IsLoaded && !segment.CompactedFrom.IsEmpty;

    private IEnumerable<MissingIndex> Missing(CatalogSnapshot snapshot)
    {
        _dying.Keep(snapshot);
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
                        && !_excluded.ContainsKey((segment.ManifestPath, index.Id))
                            && !(options.Compaction.IsAutomatic && !IsAwaited(collection, segment)
                                && _dying.Contains(segment, snapshot.DeleteFilesOf(segment.Channel).Values)))
                    {
                        yield return new MissingIndex(lease, collection, segment, index);
                    }
                }
            }
        }
    }
}
