using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Segments;

/// <summary>
/// What a commit makes of a segment's record, or the record itself where it changes nothing; and of a delete file's, or null.
/// </summary>
internal static class SegmentSteps
{
    /// <summary>
    /// Flushed once (S2). New files take the place of damaged ones. Those of a segment that was flushed have the same rows, and the indexes
    /// over them stay; a compaction's output may have rows again that are deleted.
    /// </summary>
    public static SegmentRecord? Flush(SegmentRecord? stored, SegmentRecord flushed, bool isRestored) => stored switch
    {
        null or { State: SegmentState.Growing } => flushed,
        { State: SegmentState.Flushed, IsDamaged: true } when stored.ManifestPath != flushed.ManifestPath =>
            stored.CompactedFrom.IsEmpty ? flushed with { Indexes = stored.Indexes } : flushed,
        { State: SegmentState.Flushed, IsDamaged: true } when isRestored => stored with { IsDamaged = false },
        _ => stored,
    };

    /// <summary>Only of the files that the record still names.</summary>
    public static SegmentRecord? Damage(SegmentRecord? stored, string manifestPath) =>
        stored is { State: SegmentState.Flushed, IsDamaged: false } && stored.ManifestPath == manifestPath
            ? stored with { IsDamaged = true }
            : stored;

    /// <summary>
    /// Committed once. A file with the same deletes takes the place of a damaged one in its record, so that every view names exactly one of
    /// them (S7).
    /// </summary>
    public static ReadOnlyMemory<byte>? Deletes(MetaEntry? stored, DeleteFileRecord file) =>
        stored is null || (CatalogCodec.DeleteFile(stored) is { IsDamaged: true } old
            && (old.Path != file.Path || old.Inherited is not null))
            ? CatalogCodec.Encode(file)
            : default(ReadOnlyMemory<byte>?);

    /// <summary>Only of the file that the record still names.</summary>
    public static ReadOnlyMemory<byte>? DamageDeletes(MetaEntry? stored, string path) =>
        stored is not null && CatalogCodec.DeleteFile(stored) is { IsDamaged: false } file && file.Path == path
            ? CatalogCodec.Encode(file with { IsDamaged = true })
            : default(ReadOnlyMemory<byte>?);

    /// <summary>A checkpoint only moves forward. Reports change it only if it exists.</summary>
    public static ChannelCheckpoint? Checkpoint(ChannelCheckpoint? old, SegmentCommit commit)
    {
        var failures = old?.Failures ?? ImmutableSortedDictionary<string, string>.Empty;
        var next = commit switch
        {
            AdvanceCheckpoint to when old is null || to.Position > old.Position || (to.Position == old.Position && to.Tick > old.Tick) =>
                new ChannelCheckpoint(to.Channel, to.Position, Timestamp.Later(to.Tick, old?.Tick ?? default), to.Term)
                {
                    Failures = failures.RemoveRange([ReportJob.Flush, ReportJob.Replay]),
                    ErasedUntil = old?.ErasedUntil ?? default,
                },
            ReportJob(_, _, var job, var error) when old is not null =>
                old with { Failures = error is null ? failures.Remove(job) : failures.SetItem(job, error) },
            ReportErasure erased when erased.Until > old?.ErasedUntil => old with { ErasedUntil = erased.Until },
            _ => null,
        };
        return next?.Failures is { IsEmpty: true } ? next with { Failures = null } : next;
    }
}
