using System.Collections.Immutable;
using MiniMilvus.Coordinator.Segments;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Snapshots;

/// <summary>
/// Only the shard that wrote a file has its contents in the log (F6). Damage to an inherited file is therefore reported to that shard,
/// and its repair is passed on to every snapshot and fork, as are the indexes that it builds later. They switch first, so that a crash
/// leaves the original's work to be done again. Until its commit, the new files are protected as an attempt in progress (S9).
/// </summary>
internal sealed class InheritedFiles(IMetaStore meta, TermFence fence, SegmentCopies copies)
{
    /// <summary>Returns the commit to apply in place of the given one.</summary>
    public async ValueTask<SegmentCommit> PrepareAsync(SegmentCommit commit, CancellationToken ct)
    {
        switch (commit)
        {
            // If the writer no longer uses the file, the copy's own record is marked, so that the damage is visible.
            case ReportDamage report when await SegmentAsync(report.Collection, report.Segment, ct) is { Inherited: { } from }
                && await SegmentAsync(from.Channel.Collection, new SegmentId(from.Id), ct) is { State: SegmentState.Flushed }:
                return report with { Channel = from.Channel, Collection = from.Channel.Collection, Segment = new SegmentId(from.Id) };
            case ReportDamagedDeletes report when await DeleteFileAsync(report.Channel, report.File, ct) is { Inherited: { } from }
                && await DeleteFileAsync(from.Channel, from.Id, ct) is not null:
                return report with { Channel = from.Channel, Collection = from.Channel.Collection, File = from.Id };
            case CommitFlush { Segment: var repaired }
                when await SegmentAsync(repaired.Collection, repaired.Id, ct) is { IsDamaged: true, State: SegmentState.Flushed }:
                await PassOnAsync(commit, () => ListAsync(CatalogKeys.SegmentPrefix), e => Follow(CatalogCodec.Segment(e), repaired), ct);
                return commit;
            case CommitDeletes { File: var repaired } when await DeleteFileAsync(repaired.Channel, repaired.Id, ct) is { IsDamaged: true }:
                await PassOnAsync(commit, () => ListAsync(CatalogKeys.DeletePrefix), e => Follow(CatalogCodec.DeleteFile(e), repaired), ct);
                return commit;
            case CommitIndex built when await meta.GetAsync(CatalogKeys.Shared(built.Channel.Collection), ct) is not null:
                await PassOnAsync(commit, () => copies.FindAsync(built.Segment, ct), e => Follow(CatalogCodec.Segment(e), built), ct);
                return commit;
            default:
                return commit;
        }

        // Repairs are rare, and unlike an index, a fork cannot make up for one that it missed.
        async ValueTask<IEnumerable<MetaEntry>> ListAsync(string prefix) => (await meta.RangeAsync(prefix, ct)).Entries;
    }

    private static ReadOnlyMemory<byte>? Follow(SegmentRecord copy, SegmentRecord repaired) =>
        copy.Inherited?.Id == repaired.Id.Value && copy.State == SegmentState.Flushed && copy.ManifestPath != repaired.ManifestPath
            ? CatalogCodec.Encode(copy with
            {
                ManifestPath = repaired.ManifestPath,
                Rows = repaired.Rows,
                Bytes = repaired.Bytes,
                MinTick = repaired.MinTick,
                MaxTick = repaired.MaxTick,
                Keys = repaired.Keys,
                IsSmall = repaired.IsSmall,
                Indexes = repaired.CompactedFrom.IsEmpty ? copy.Indexes : [], // As in SegmentSteps.Flush.
            })
            : default(ReadOnlyMemory<byte>?);

    private static ReadOnlyMemory<byte>? Follow(DeleteFileRecord copy, DeleteFileRecord repaired) =>
        copy.Inherited?.Id == repaired.Id && copy.Path != repaired.Path
            ? CatalogCodec.Encode(copy with { Path = repaired.Path, Deletes = repaired.Deletes, Keys = repaired.Keys })
            : default(ReadOnlyMemory<byte>?);

    // Ids only increase, so a declared index with a higher id than the copy was defined after the snapshot.
    private static ReadOnlyMemory<byte>? Follow(SegmentRecord copy, CommitIndex built) =>
        copy.Inherited?.Id == built.Segment.Value && copy.State == SegmentState.Flushed
        && (built.Index.IndexId < copy.Id.Value || MatchIndexes.IsMatchIndex(built.Index.IndexId)) && !copy.Indexes.Contains(built.Index)
            ? CatalogCodec.Encode(copy with { Indexes = copy.Indexes.RemoveAll(i => i.IndexId == built.Index.IndexId).Add(built.Index) })
            : default(ReadOnlyMemory<byte>?);

    private async ValueTask PassOnAsync(SegmentCommit commit, Func<ValueTask<IEnumerable<MetaEntry>>> candidates,
        Func<MetaEntry, ReadOnlyMemory<byte>?> follow, CancellationToken ct)
    {
        for (var isDone = false; !isDone;)
        {
            var term = await fence.OfAsync(commit, ct);
            var writer = await meta.GetAsync(CatalogKeys.Collection(commit.Channel.Collection), ct);
            if (writer is null || CatalogCodec.Collection(writer).State == DdlState.Dropping)
            {
                return; // The new files may already have been deleted.
            }

            isDone = true;
            foreach (var entry in await candidates())
            {
                if (follow(entry) is { } value)
                {
                    ImmutableArray<MetaCompare> compares = [.. term, Unchanged(writer), Unchanged(entry)];
                    isDone &= (await meta.TransactAsync(compares, [new MetaOperation.Put(entry.Key, value)], ct)).Succeeded;
                }
            }
        }
    }

    private static MetaCompare.ModRevision Unchanged(MetaEntry entry) => new(entry.Key, entry.ModRevision);

    private async ValueTask<SegmentRecord?> SegmentAsync(CollectionId collection, SegmentId id, CancellationToken ct) =>
        await meta.GetAsync(CatalogKeys.Segment(collection, id), ct) is { } entry ? CatalogCodec.Segment(entry) : null;

    private async ValueTask<DeleteFileRecord?> DeleteFileAsync(VChannel channel, long id, CancellationToken ct) =>
        await meta.GetAsync(CatalogKeys.DeleteFile(channel.Collection, channel, id), ct) is { } entry
            ? CatalogCodec.DeleteFile(entry)
            : null;
}
