using System.Collections.Immutable;
using MiniMilvus.Core;

namespace MiniMilvus.LiveView.Events;

/// <summary>What changes slowly enough to be looked up now and then: logs, their segments, and what holds each log back.</summary>
internal sealed record PipelineState(ImmutableArray<LogState> Logs)
{
    public static readonly PipelineState Empty = new([]);
}

/// <param name="Term">The term of its owner.</param>
/// <param name="IsOwned">Whether this process writes it, so that its entries are told here.</param>
/// <param name="Segments">The newest ones.</param>
internal sealed record LogState(
    string Name, Term Term, bool IsOwned, LogMarks Marks, ImmutableArray<ShardName> Shards, ImmutableArray<SegmentView> Segments,
    LogHolder? Holder);

/// <summary>A shard and its collection, which is DATABASE.NAME outside the default database.</summary>
internal sealed record ShardName(string Shard, string Collection);

/// <param name="State">growing, writing, sealed, indexed, compacting or compacted.</param>
/// <param name="Size">Null if this process does not know it.</param>
internal sealed record SegmentView(
    SegmentId Id, string Shard, string State, SegmentSize? Size, LogPosition Start, LogPosition End, ImmutableArray<SegmentId> From,
    SegmentId Into);

/// <param name="Rows">Includes the deleted ones.</param>
/// <param name="Deleted">Null unless this process has the segment in memory.</param>
internal sealed record SegmentSize(long Rows, long Bytes, long? Deleted);

/// <summary>Whoever needs the oldest part of a log, and so keeps it from being truncated.</summary>
/// <param name="Kind">growing segment, checkpoint, reader, subscription or subscribers.</param>
/// <param name="Name">The segment, the shard, the node, the subscription or a proxy's report.</param>
internal sealed record LogHolder(string Kind, string Name, string? Shard, LogPosition Position);

/// <summary>How far a reader has come in a log; everything below the position it has handled.</summary>
internal readonly record struct ReaderView(string Reader, string Log, LogPosition Position);
