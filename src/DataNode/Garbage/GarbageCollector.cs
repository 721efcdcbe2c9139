using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Garbage;

/// <summary>
/// Deletes segment, index and delete files that no catalog record references: those of attempts that crashed or lost a race, and of
/// discarded or dropped indexes. A file is deleted only if its attempt number is below a horizon allocated while this node owned the
/// channel, and the attempt is not running here. Later owners use higher numbers and earlier owners can no longer commit, so an
/// unreferenced file below the horizon stays unreferenced (S9). A reader that has the file open can still read it; a later reader finds a
/// newer record.
/// </summary>
internal sealed class GarbageCollector(
    CatalogView catalog,
    IEnumerable<ChannelLease> leases,
    IObjectStore objects,
    LiveAttempts live,
    TimeProvider time,
    Metrics metrics,
    ILogger log,
    DataNodeOptions options)
{
    private static readonly TimeSpan s_tick = TimeSpan.FromMilliseconds(1); // A shorter delay returns at once, so the wait would spin.
    private readonly DropTolerance _tolerance = new(options.Compaction, time);
    private readonly RetentionHorizons _retention = new(options.Retention.RetentionDuration, time);

    public async Task RunAsync(CancellationToken ct)
    {
        while (options.GarbageInterval > TimeSpan.Zero)
        {
            await WaitAsync(ct);
            foreach (var lease in leases.Where(l => !l.Lost.IsCancellationRequested))
            {
                try
                {
                    await CollectAsync(lease, ct);
                }
                catch (MiniMilvusException e) when (e.Kind is ErrorKind.Fenced or ErrorKind.Unavailable or ErrorKind.Corrupted)
                {
                    Log.GarbageNotCollected(log, lease.Channel, e.Message); // A fenced channel's worker exits; other errors are retried.
                }
            }
        }
    }

    /// <summary>Waits for the collection interval, which is shorter while files of replaced segments accumulate.</summary>
    private async Task WaitAsync(CancellationToken ct)
    {
        var began = time.GetTimestamp();
        var left = Left();
        do
        {
            var pause = left < DropTolerance.WhilePiled ? left : DropTolerance.WhilePiled;
            await Task.Delay(pause < s_tick ? s_tick : pause, time, ct);
            left = Left();
        }
        while (left >= s_tick);

        TimeSpan Left() => DropTolerance.IntervalFor(catalog.Current, leases.Select(l => l.Channel).ToHashSet(), options.GarbageInterval)
            - time.GetElapsedTime(began);
    }

    /// <summary>
    /// Runs one pass over a channel. Returns the number of files deleted, or null if an attempt is still being assigned its number, in
    /// which case no file can be classified safely.
    /// </summary>
    public async Task<int?> CollectAsync(ChannelLease lease, CancellationToken ct)
    {
        var horizon = await lease.AllocateIdAsync(ct);
        if (live.Numbers() is not { } active)
        {
            return null;
        }

        // Confirm the term after allocating the horizon, so that the next owner's attempt numbers are above it.
        await lease.CommitAsync(new ConfirmTerm(new VChannel($"{lease.Channel.Name}_0v0"), lease.Term), ct);
        var written = lease.Written.ToList(); // Before the snapshot, or a collection created after it would look dropped (F3).
        var snapshot = await catalog.RefreshAsync(ct);
        var now = await lease.NowAsync(ct);
        var shared = SharedFiles.Of(snapshot);
        _retention.Keep(snapshot);
        var count = 0;
        var collections = snapshot.Collections.Values
            .Where(c => c.State == DdlState.Created && c.Channels.Any(v => v.PChannel == lease.Channel))
            .OrderBy(c => c.Id);
        foreach (var collection in collections)
        {
            var filled = new HashSet<SegmentId>();
            var settled = _tolerance.Of(snapshot, shared, collection.Id, lease.Channel, now);
            var isPast = (long number) => number < horizon && !active.Contains(number);
            var unused = await GarbageOfAsync(collection, snapshot, lease.Channel, isPast, settled, filled, ct);
            // A shared file keeps its segment's record in the catalog, so a later pass finds the file again (F3).
            foreach (var key in unused.Where(key => !shared.Contains(key)))
            {
                await objects.DeleteAsync(key, ct);
                count++;
            }

            foreach (var channel in collection.Channels.Where(c => c.PChannel == lease.Channel))
            {
                await SettleAsync(lease, collection, channel, snapshot, isPast, settled, _retention.At(collection, now), filled, ct);
            }
        }

        // Delete files that this node wrote after a collection drop had listed its files. Only collections that this node wrote to are
        // checked, so that a catalog that has lost its records does not cause the loss of the files as well.
        foreach (var collection in written.Where(c => snapshot.FindCollection(c) is null))
        {
            lease.Forget(collection); // First, so that a concurrent write registers the collection again.
            count += (await objects.DeleteUnsharedAsync(collection, shared, ct)).Deleted;
        }

        metrics.Collected(count);
        Log.GarbageCollected(log, lease.Channel, count);
        return count;
    }

    private async Task<List<string>> GarbageOfAsync(
        CollectionRecord collection,
        CatalogSnapshot snapshot,
        PChannel channel,
        Func<long, bool> isPast,
        Timestamp settled,
        HashSet<SegmentId> filled,
        CancellationToken ct)
    {
        var garbage = new List<string>();
        await foreach (var (key, _, _) in objects.ListAsync(ObjectPaths.CollectionPrefix(collection.Id), ct))
        {
            if (ObjectPaths.IsGrowingGraph(key) && !IsGraphNeeded(key, collection, snapshot))
            {
                garbage.Add(key);
            }

            // A file without a segment record belongs to a dropped partition and is deleted with it.
            if (ObjectPaths.ParseSegment(key) is not { } path
                || snapshot.FindSegment(path.Collection, path.Segment) is not { } segment
                || segment.Channel.PChannel != channel)
            {
                continue;
            }

            filled.Add(segment.Id);
            var file = ObjectPaths.IndexFileOf(key); // A cold index lives as long as its index file.
            if (ObjectPaths.ParseAttempt(file) is { } number && isPast(number) && !IsReferenced(segment, file, number, settled))
            {
                garbage.Add(key);
            }
        }

        var channels = collection.Channels.Where(v => v.PChannel == channel).ToList();
        var files = channels.SelectMany(v => snapshot.DeleteFilesOf(v).Values).Select(f => f.Path).ToHashSet();
        var folders = channels.Select(v => $"{ObjectPaths.DeletesPrefix(collection.Id)}{v.Name}/").ToList();
        await foreach (var (key, _, _) in objects.ListAsync(ObjectPaths.DeletesPrefix(collection.Id), ct))
        {
            if (folders.Exists(f => key.StartsWith(f, StringComparison.Ordinal))
                && ObjectPaths.ParseAttempt(key) is { } number && isPast(number)
                && !files.Contains(key))
            {
                garbage.Add(key);
            }
        }

        return garbage;
    }

    /// <summary>Whether a saved graph can still be resumed: its segment is growing or is waiting for an index.</summary>
    private static bool IsGraphNeeded(string savedGraph, CollectionRecord collection, CatalogSnapshot snapshot) =>
        ObjectPaths.ParseSegment(savedGraph) is { } path && collection.Partitions.Any(p => p.Id == path.Partition)
        && snapshot.FindSegment(path.Collection, path.Segment) is { } segment
        && (segment.State == SegmentState.Growing || (segment.State == SegmentState.Flushed
            && collection.Indexes.Any(i => MissingIndex.IsMissing(collection.Schema, segment, i))));

    /// <summary>
    /// Removes obsolete records: intents of ended compactions, compacted segments whose files are gone, delete files that no segment needs,
    /// and dropped indexes.
    /// </summary>
    private static async Task SettleAsync(
        ChannelLease lease,
        CollectionRecord collection,
        VChannel channel,
        CatalogSnapshot snapshot,
        Func<long, bool> isPast,
        Timestamp settled,
        Timestamp retainedFrom,
        HashSet<SegmentId> filled,
        CancellationToken ct)
    {
        var segments = snapshot.SegmentsOf(collection.Id).Values.Where(s => s.Channel == channel).ToList();
        // Files deleted in this pass still count, so a record outlives its last file by one pass.
        var present = collection.Partitions.Select(p => p.Id).ToHashSet();
        var witnesses = segments.GroupBy(s => present.Contains(s.Partition) ? s.Partition.Whole : default).Select(WitnessOf).ToHashSet();
        var done = segments
            .Where(s => !filled.Contains(s.Id) && !witnesses.Contains(s.Id))
            .Where(s => s.State == SegmentState.Compacting ? isPast(s.Id.Value) : IsSettled(s, settled))
            .Select(s => s.Id).ToImmutableArray();
        if (!done.IsEmpty)
        {
            await lease.CommitAsync(new ForgetSegments(channel, lease.Term, collection.Id, done), ct);
        }

        // A drop removes the partition's record last, so these segments are no longer used, except by a fork at an earlier time (F5).
        var retained = CollectionHistory.DroppedAfter(collection, retainedFrom).Select(p => p.Id).ToHashSet();
        var orphans = segments
            .Where(s => s.State == SegmentState.Flushed && !present.Contains(s.Partition) && !retained.Contains(s.Partition))
            .Select(s => s.Id).ToImmutableArray();
        if (!orphans.IsEmpty)
        {
            await lease.CommitAsync(new DropSegments(channel, lease.Term, collection.Id, orphans), ct);
        }

        // Their files are deleted in the next pass, when no record references them.
        var dropped = segments.SelectMany(s =>
            s.Indexes.Where(f => collection.AllIndexes().All(i => i.Id != f.IndexId)).Select(f => (s, f)));
        foreach (var (segment, file) in dropped)
        {
            await lease.CommitAsync(new DiscardIndex(channel, lease.Term, segment.Id, collection.Id, file.IndexId, file.Path), ct);
        }

        var live = segments.Where(s => s.State == SegmentState.Flushed && !orphans.Contains(s.Id)).ToList();
        var checkpoint = snapshot.CheckpointOf(channel)?.Position ?? LogPosition.Beginning;
        // Every row below the checkpoint is in a flushed segment, so only these segments can still need a delete (S7).
        var applied = snapshot.DeleteFilesOf(channel).Values
            .Where(f => f.Until <= checkpoint && !live.Exists(s => CompactionPlanner.Concerns(f, s)))
            .Select(f => f.Id).ToImmutableArray();
        if (!applied.IsEmpty)
        {
            await lease.CommitAsync(new DiscardDeletes(channel, lease.Term, collection.Id, applied), ct);
        }
    }

    // A later reader must be able to learn the tick below which rows were purged (Q7), even if a compaction left no rows.
    // Query nodes ignore dropped partitions, so each partition needs its own witness.
    private static SegmentId WitnessOf(IEnumerable<SegmentRecord> segments) =>
        segments
            .Where(s => s.State is SegmentState.Flushed or SegmentState.Dropped && s.PurgedUntil > Timestamp.Zero)
            .MaxBy(s => (s.PurgedUntil, s.State == SegmentState.Flushed))?.Id ?? SegmentId.None;

    /// <param name="until">Segments compacted at or before this time have no readers left.</param>
    private static bool IsSettled(SegmentRecord segment, Timestamp until) =>
        (segment.State == SegmentState.Compacted || (segment.State == SegmentState.Dropped && segment.End > LogPosition.Beginning))
        && segment.CompactedAt <= until;

    // A manifest and its column files share one attempt number; each index has its own.
    private static bool IsReferenced(SegmentRecord segment, string key, long number, Timestamp settled) =>
        (segment.State is SegmentState.Flushed || (segment.State is SegmentState.Compacted && !IsSettled(segment, settled)))
        && (segment.Indexes.Any(i => i.Path == key)
            || (segment.ManifestPath.Length > 0 && !ObjectPaths.IsIndexFile(key)
                && ObjectPaths.ParseAttempt(segment.ManifestPath) == number));
}
