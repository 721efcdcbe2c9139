using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>A flushed segment whose files cannot be used, and why.</summary>
internal sealed record DamagedSegment(SegmentRecord Record, MiniMilvusException Problem);

/// <summary>A delete file that cannot be used, and why.</summary>
internal sealed record DamagedDeletes(DeleteFileRecord Record, MiniMilvusException Problem);

/// <summary>The damaged files found during a shard's initial load. Their rows and deletes must be replayed from the log.</summary>
internal sealed record TargetDamage(IReadOnlyList<DamagedSegment> Segments, IReadOnlyList<DamagedDeletes> Deletes)
{
    public bool IsNone => Segments.Count == 0 && Deletes.Count == 0;

    /// <summary>
    /// Whether a fork inherited a damaged file from its source collection. Replaying the fork's log cannot recover such a file.
    /// </summary>
    public bool IsInherited => Segments.Any(s => s.Record.Inherited is not null) || Deletes.Any(d => d.Record.Inherited is not null);

    /// <summary>Where the replay starts, or Max if nothing is damaged.</summary>
    public LogPosition Start =>
        Segments.Select(s => s.Record.Start).Concat(Deletes.Select(d => d.Record.From)).Aggregate(LogPosition.Max, LogPosition.Min);

    public MiniMilvusException Problem => Segments.Count > 0 ? Segments[0].Problem : Deletes[0].Problem;

    public string Name => Segments.Count > 0 ? $"segment {Segments[0].Record.Id}" : $"delete file {Deletes[0].Record.Id}";

    /// <summary>Whether a data node may still rebuild one of the files, and so needs the log.</summary>
    public bool AwaitsRebuild(CatalogSnapshot now) => Segments.Select(s => s.Record.Inherited?.Channel ?? s.Record.Channel)
        .Concat(Deletes.Select(d => d.Record.Inherited?.Channel ?? d.Record.Channel))
        .Any(writer => now.HasDamage(writer) && now.CheckpointOf(writer)?.FailureOf(ReportJob.Rebuild) is null);

    /// <summary>Whether one of the files has left the catalog, which means that it was garbage-collected rather than damaged.</summary>
    public bool IsStale(CatalogSnapshot now, VChannel channel, CollectionId collection) =>
        Segments.Any(
            d => now.SegmentsOf(collection).GetValueOrDefault(d.Record.Id) is not { State: SegmentState.Flushed } known
                || known.ManifestPath != d.Record.ManifestPath)
        || Deletes.Any(d => now.DeleteFilesOf(channel).GetValueOrDefault(d.Record.Id)?.Path != d.Record.Path);
}
