using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Index.Scan;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>
/// Completes newly loaded segments: loads their indexes, applies their deletes, and publishes them in place of their earlier form (Q2, Q3).
/// It is used at the initial load of a shard, after a flush or compaction, and when a cold segment becomes resident.
/// </summary>
internal sealed class SegmentPublisher(LoadedShard shard, CatalogView catalog, ShardParts parts, ILogger logger)
{
    private const int BacklogRowsMin = 4 * SignBlock.Rows;

    /// <summary>Publishes the segments. The shard takes its own references, so the caller must still release them.</summary>
    /// <returns>False if an index could not be loaded. The caller retries it after <paramref name="delay"/>.</returns>
    public async Task<bool> PublishAsync(List<SealedSegment> segments, CollectionRecord collection, TimeSpan delay, CancellationToken ct)
    {
        var (hasIndexes, applied) = (true, new HashSet<string>());
        // Repeats if the catalog changes meanwhile, because deletes may then have moved from the buffer to new files.
        while (segments.Count > 0)
        {
            var buffered = shard.Buffered; // Read the buffer before the file list, so that no delete is missed (Q10).
            var pending = segments.ConvertAll(s => (Segment: s, s.Residency!.Stored.Files));
            collection = catalog.Current.FindCollection(collection.Id) ?? collection;
            await Concurrently.ForEachAsync(segments, parts.Options.LoadConcurrency, async (segment, token) =>
            {
                if (await TryLoadIndexesAsync(segment, collection, delay, token) is null)
                {
                    hasIndexes = false;
                }

                await PrepareHandoffAsync(segment, collection, token);
            }, ct);
            pending.RemoveAll(p => p.Segment.Residency!.Shard is not null); // Already published by PrepareHandoffAsync.
            var files = pending.SelectMany(p => p.Files.Deletes).Where(f => applied.Add(f.Path)).OrderBy(f => f.Id);
            // Apply most buffered deletes outside the lock. TryPublish applies the rest.
            await parts.Store.ApplyDeletesAsync([.. pending.Select(p => Task.FromResult(p.Segment))], files, buffered, ct);
            segments = [.. pending.Where(p => !shard.TryPublish(p.Segment, p.Files, buffered)).Select(p => p.Segment)];
        }

        return hasIndexes;
    }

    /// <returns>The number of indexes loaded, or null on failure. The rows are then scanned.</returns>
    public async Task<int?> TryLoadIndexesAsync(SealedSegment segment, CollectionRecord collection, TimeSpan delay, CancellationToken ct)
    {
        var residency = segment.Residency!;
        try
        {
            return await parts.Loader.LoadIndexesAsync(segment, residency.Stored.Record, collection, ct);
        }
        catch (MiniMilvusException e) when (SealedBudget.IsShortage(e) && !parts.Store.IsLocal && residency.Shard is not null)
        {
            shard.Evict(residency); // Its cold index serves searches until there is space.
            return 0;
        }
        catch (MiniMilvusException e) when (SealedBudget.IsShortage(e) ? parts.Store.IsLocal : !IsCold())
        {
            // Continue without the index. An error that is not caught here fails the whole load, and the segment's earlier form serves
            // reads until the retry.
            Log.LoadFailed(logger, e, shard.Channel, segment.Id, delay);
            return null;
        }

        bool IsCold() => shard.Snapshot.Cold.Contains(residency.Stored);
    }

    /// <summary>
    /// Keeps searches fast across the handoff: builds the inverted indexes of a compaction output, or reuses the growing form's graphs as
    /// an interim index. If the growing form has every delete, this also publishes the segment.
    /// </summary>
    private async Task PrepareHandoffAsync(SealedSegment segment, CollectionRecord collection, CancellationToken ct)
    {
        var (stored, snapshot) = (segment.Residency!.Stored, shard.Snapshot);
        if (snapshot.Segments.Any(s => stored.Replaced.Contains(s.Id)))
        {
            await parts.Postings.CompleteAsync(segment, SegmentPostings.Of(collection.Schema, shard.IndexedValues), ct);
        }

        if (snapshot.Growing.FirstOrDefault(g => g.Id == segment.Id) is { } growing
            && await parts.Pool.RunAsync(() => segment.HasRowsOf(growing), ct))
        {
            segment.ReleaseInterim(); // An earlier attempt to publish may have created one.
            segment.Interim = stored.Record.IsSmall
                ? null // No index file would ever replace it.
                : InterimIndex.TryCreate(segment, growing, collection, parts.Sealed, parts.Metrics);
            await QuantizeBacklogAsync(segment, growing, ct);
            if (segment.HasAllFields && stored.Files.Deletes.Select(f => f.From).Append(stored.Files.Checkpoint).Min() >= shard.ReadsFrom)
            {
                shard.PublishWithDeletesOf(growing, segment);
            }
        }
    }

    /// <summary>A bulk load starves indexing, so the first search would otherwise quantize the rows of all these segments.</summary>
    private async Task QuantizeBacklogAsync(SealedSegment segment, GrowingSegment growing, CancellationToken ct)
    {
        var backlog = growing.Vectors.Where(v => v.HasGraph && v.UnindexedRows >= BacklogRowsMin).ToList();
        if (backlog.Count == 0 || growing.TryPin() is not { } pin)
        {
            return;
        }

        try
        {
            var searched = new List<VectorPart>();
            backlog.ForEach(vectors => segment.AddVectors(vectors.Field, vectors.Space.Metric, segment.Rows, searched));
            foreach (var part in searched)
            {
                for (var row = part.Index?.Count ?? 0; row < part.Rows; row += SignBlock.Rows)
                {
                    await parts.Pool.RunAsync(() => part.Source.Signs.BlockOf(row), ct);
                }
            }
        }
        finally
        {
            pin.Release();
        }
    }
}
