using System.Collections.Immutable;
using MiniMilvus.Coordinator.Ddl;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Snapshots;

// A snapshot or fork has too many records for one transaction, so it is built out of sight:
//
//   1. unowned/{id} is written. After a crash, AbandonedData removes every record under the id.
//   2. The source's records are copied, 100 per transaction. Each transaction compares the originals, so a file gains a reference only
//      while it still has one (F2). If a compaction or merge got in between, the records are read again and the difference is copied.
//   3. One transaction replaces unowned/{id} with the record of the snapshot or fork (F4).

/// <summary>Copies the segment and delete file records of a collection or snapshot to a new id.</summary>
/// <param name="at">Every write up to this timestamp must already be in the source's files.</param>
/// <param name="intent">The comparison that fails once the copy has been abandoned.</param>
internal sealed class RecordCopy(DdlContext context, CollectionId target, Timestamp at, MetaCompare intent)
{
    /// <summary>A transaction takes 128 comparisons and 128 operations.</summary>
    private const int RecordsPerTransaction = 100;

    /// <summary>The key of the copy of each version of an original.</summary>
    private readonly Dictionary<MetaCompare.ModRevision, string> _copies = [];

    public static async ValueTask<RecordCopy> BeginAsync(DdlContext context, CollectionId target, Timestamp at, CancellationToken ct)
    {
        var put = new MetaOperation.Put(CatalogKeys.Unowned(target), CatalogCodec.Encode(target.Value));
        var result = await context.Meta.TransactAsync([], [put], ct);
        return new RecordCopy(context, target, at, new MetaCompare.ModRevision(put.Key, result.Revision));
    }

    /// <summary>Makes the copies match the source. Returns the definition that describes them, or null if the source changed.</summary>
    /// <param name="owner">The entry of the collection or snapshot from which <paramref name="source"/> was read.</param>
    public async ValueTask<CollectionRecord?> TryUpdateAsync(CollectionRecord source, MetaEntry owner, CancellationToken ct)
    {
        var contents = ContentsOf(CollectionHistory.At(source, at));
        var originals = await ReadAsync(source, contents, ct);
        var stale = _copies.Keys.Except(originals.Select(o => o.Version)).ToList();
        await context.Meta.DeleteAsync(stale.Select(version => _copies[version]), ct);
        stale.ForEach(version => _copies.Remove(version));

        ImmutableArray<MetaOperation> markShared = owner.Key == CatalogKeys.Collection(source.Id)
            ? [new MetaOperation.Put(CatalogKeys.Shared(source.Id), CatalogCodec.Encode(source.Id.Value))]
            : [];
        foreach (var chunk in originals.Where(o => !_copies.ContainsKey(o.Version)).ToList().Chunk(RecordsPerTransaction))
        {
            var firstId = await context.Ids.AllocateIdsAsync(chunk.Length, ct);
            var puts = chunk.Select((original, i) => original.Copy(firstId + i)).ToList();
            var result = await context.Meta.TransactAsync(
                [intent, VersionOf(owner), .. chunk.Select(o => o.Version)], [.. markShared, .. puts], ct);
            if (!result.Succeeded)
            {
                return null;
            }

            context.Copies.Invalidate();
            foreach (var (original, put) in chunk.Zip(puts))
            {
                _copies[original.Version] = put.Key;
            }
        }

        return contents;
    }

    /// <summary>Writes the record that owns the copies. Returns the revision, or null if a comparison failed.</summary>
    public async ValueTask<long?> TryCommitAsync(MetaEntry owner, string name, ImmutableArray<MetaOperation> puts, CancellationToken ct)
    {
        var result = await context.Meta.TransactAsync(
            [intent, VersionOf(owner), MetaCompare.IsAbsent(name)], [new MetaOperation.Delete(intent.Key), .. puts], ct);
        return result.Succeeded ? result.Revision : null;
    }

    /// <summary>
    /// Partitions, fields and indexes keep their ids, which the files contain. Shards keep their logs, so that inherited log positions
    /// precede the fork's own (F6).
    /// </summary>
    private CollectionRecord ContentsOf(CollectionRecord source) => new()
    {
        Id = target,
        Database = source.Database,
        Name = source.Name,
        Schema = source.Schema,
        State = DdlState.Creating,
        Channels = [.. source.Channels.Select((channel, shard) => VChannel.Of(channel.PChannel, target, shard))],
        Partitions = [.. source.Partitions.Select(p => p with { IsReleased = false })],
        Indexes = source.Indexes,
        Consistency = source.Consistency,
        Properties = source.Properties,
        ExpiredUntil = source.ExpiredUntil,
        CreatedAt = at,
        UpdatedAt = at,
    };

    private async ValueTask<List<Original>> ReadAsync(CollectionRecord source, CollectionRecord contents, CancellationToken ct)
    {
        // Delete files first. One is discarded only after compaction has applied it, so these cover the segments of any later revision.
        var deletes = (await context.Meta.RangeAsync(CatalogKeys.DeleteFiles(source.Id), ct)).Entries;
        var segments = (await context.Meta.RangeAsync(CatalogKeys.Segments(source.Id), ct)).Entries
            .Select(entry => (Entry: entry, Record: CatalogCodec.Segment(entry))).OrderBy(s => s.Record.Id).ToList();
        var purged = segments.Aggregate(Timestamp.Zero, (last, s) => Timestamp.Later(last, s.Record.PurgedUntil));
        ForkPoint.Require(source, at, purged, "compaction has removed the rows that were deleted, expired or dropped by then");

        var partitions = contents.Partitions.Select(p => p.Id).ToHashSet();
        return
        [
            .. segments.Where(s => s.Record.State == SegmentState.Flushed && s.Record.MinTick <= at)
                .Where(s => partitions.Contains(s.Record.Partition))
                .Select(s => new Original(VersionOf(s.Entry), id => Inherit(s.Record, id, ShardOf(s.Record.Channel)))),
            .. deletes.Select(entry => (Entry: entry, Record: CatalogCodec.DeleteFile(entry)))
                .Select(f => new Original(VersionOf(f.Entry), id => Inherit(f.Record, id, ShardOf(f.Record.Channel)))),
        ];

        VChannel ShardOf(VChannel original) => contents.Channels[source.Channels.IndexOf(original)];
    }

    private MetaOperation.Put Inherit(SegmentRecord segment, long id, VChannel shard) =>
        new(CatalogKeys.Segment(target, new SegmentId(id)), CatalogCodec.Encode(segment with
        {
            Id = new SegmentId(id),
            Collection = target,
            Channel = shard,
            IsDamaged = false,
            CompactedFrom = [],
            Inherited = segment.Inherited ?? new Inheritance(segment.Channel, segment.Id.Value, at),
        }));

    private MetaOperation.Put Inherit(DeleteFileRecord file, long id, VChannel shard) =>
        new(CatalogKeys.DeleteFile(target, shard, id), CatalogCodec.Encode(file with
        {
            Id = id,
            Collection = target,
            Channel = shard,
            IsDamaged = false,
            MaxTick = file.MaxTick < at ? file.MaxTick : at,
            Inherited = file.Inherited ?? new Inheritance(file.Channel, file.Id, at),
        }));

    private static MetaCompare.ModRevision VersionOf(MetaEntry entry) => new(entry.Key, entry.ModRevision);

    /// <param name="Copy">Builds the copy, given its id.</param>
    private sealed record Original(MetaCompare.ModRevision Version, Func<long, MetaOperation.Put> Copy);
}
