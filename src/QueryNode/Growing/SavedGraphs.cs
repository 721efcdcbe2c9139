using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Growing;

/// <summary>
/// Saves the graphs of growing segments in the object store. A node that replays a segment resumes from its saved graph. The data node's
/// index build also uses it if the query node no longer has the graph in memory. This is only an optimization: if the file is unusable, the
/// rows are reindexed. The data node deletes the file once the segment has its indexes.
/// </summary>
internal sealed class SavedGraphs(
    IObjectStore objects, IComputePool pool, GraphBuilder builder, MemoryBudget memory, TimeProvider time, QueryNodeOptions options,
    ILogger logger)
{
    private readonly ConcurrentDictionary<(GrowingSegment, FieldId), TrackedGraph> _tracked = [];

    /// <summary>Saves the segment's graphs periodically until it is retired. Call this before adding rows.</summary>
    /// <param name="isReplayed">Whether the segment is being replayed, and so may have a saved graph.</param>
    public void Follow(CollectionId collection, GrowingSegment segment, bool isReplayed)
    {
        foreach (var vectors in segment.Vectors.Where(v => v.HasGraph))
        {
            var path = ObjectPaths.GrowingGraph(collection, segment.Partition, segment.Id, vectors.Field);
            var schedule = new SaveSchedule(options.GraphSaveRowsMin);
            _tracked[(segment, vectors.Field)] = new TrackedGraph(path, segment, vectors, schedule);
            if (isReplayed)
            {
                vectors.LookForSaved(async ct =>
                {
                    var saved = await ReadAsync(path, segment.Id, vectors, ct);
                    schedule.Saved(saved?.Rows ?? 0);
                    return saved;
                });
            }
        }
    }

    /// <summary>Drops the references to a retired segment at once, so that its graphs can be garbage-collected.</summary>
    public void Forget(GrowingSegment segment)
    {
        foreach (var vectors in segment.Vectors)
        {
            _tracked.TryRemove((segment, vectors.Field), out _);
        }
    }

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            var extended = builder.Extended.Next;
            if (!_tracked.Values.Any(t => t.Schedule.IsPending(t.Vectors.LinkedRows)))
            {
                await extended.WaitAsync(ct);
            }

            await Task.Delay(options.GraphSaveInterval, time, ct);
            foreach (var tracked in _tracked.Values.OrderBy(t => t.Path, StringComparer.Ordinal))
            {
                if (!tracked.Segment.IsRetired && tracked.Schedule.IsDue(tracked.Vectors.LinkedRows, tracked.Segment.Rows)
                    && memory.Pressure == 0)
                {
                    await SaveAsync(tracked, ct);
                }
            }
        }
    }

    private async Task SaveAsync(TrackedGraph tracked, CancellationToken ct)
    {
        var (path, segment, vectors, schedule) = tracked;
        if (!segment.TryAcquire())
        {
            return;
        }

        schedule.Saved(vectors.LinkedRows); // A failed save is retried only after more rows are indexed.
        try
        {
            if (await vectors.CopyGraphAsync(pool, ct) is not { } graph)
            {
                return;
            }

            builder.Offer(segment); // Indexing was suspended during the copy.
            await objects.PutAsync(path, GrowingGraphFile.Encode(segment.Id, vectors.Kind, graph), PutCondition.Always, ct);
            Log.GraphSaved(logger, segment.Id, graph.Rows);
            if (segment.IsRetired)
            {
                await objects.DeleteAsync(path, ct); // If the segment was dropped, its cleanup may have missed this file.
            }
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.GraphNotSaved(logger, segment.Id, e.Message);
        }
        finally
        {
            segment.Release();
        }
    }

    private async ValueTask<GrowingGraph?> ReadAsync(string path, SegmentId segment, GrowingVectors vectors, CancellationToken ct)
    {
        try
        {
            var (kind, graph) = GrowingGraphFile.Decode(await objects.GetAsync(path, ct), segment, path);
            return kind == vectors.Kind ? graph : null;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return null;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.SavedGraphNotUsed(logger, segment, e.Message);
            return null;
        }
    }

    private sealed record TrackedGraph(string Path, GrowingSegment Segment, GrowingVectors Vectors, SaveSchedule Schedule);
}
