using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode;

/// <summary>Log messages of the data node: 5000-5099.</summary>
internal static partial class Log
{
    [
        LoggerMessage(
            5000, LogLevel.Information, "pchannel {Channel}: acquired in data term {Term}, reading from {Position}, {Shards} shards")]
    public static partial void ChannelAcquired(ILogger logger, PChannel channel, Term term, LogPosition position, int shards);

    [
        LoggerMessage(
            5001, LogLevel.Warning, "pchannel {Channel}: released because data term {Term} was superseded; writing has stopped")]
    public static partial void ChannelLost(ILogger logger, PChannel channel, Term term);

    [LoggerMessage(5002, LogLevel.Error, "pchannel {Channel}: data term {Term} ended with an error")]
    public static partial void ChannelFailed(ILogger logger, PChannel channel, Term term, Exception reason);

    [LoggerMessage(5003, LogLevel.Warning, "{What}: retrying in {Pause}: {Reason}")]
    public static partial void WillRetry(ILogger logger, string what, TimeSpan pause, string reason);

    [LoggerMessage(5004, LogLevel.Information, "segment {Segment} of {Channel}: flushed, {Rows} rows, {Bytes} bytes")]
    public static partial void SegmentFlushed(ILogger logger, SegmentId segment, VChannel channel, long rows, long bytes);

    [LoggerMessage(5005, LogLevel.Information, "segment {Segment} of {Channel}: discarded, the catalog no longer needs it: {Reason}")]
    public static partial void SegmentUnwanted(ILogger logger, SegmentId segment, VChannel channel, string reason);

    [LoggerMessage(5006, LogLevel.Debug, "{Channel}: {Deletes} deletes committed as file {File}")]
    public static partial void DeletesCommitted(ILogger logger, VChannel channel, long deletes, long file);

    [LoggerMessage(5007, LogLevel.Debug, "{Channel}: checkpoint at {Position}")]
    public static partial void CheckpointAdvanced(ILogger logger, VChannel channel, LogPosition position);

    [LoggerMessage(5008, LogLevel.Information, "{Channel}: requesting a seal: {Reason}")]
    public static partial void AskingForSeal(ILogger logger, VChannel channel, string reason);

    [LoggerMessage(5009, LogLevel.Warning, "{Channel}: seal request failed; retrying: {Reason}")]
    public static partial void SealFailed(ILogger logger, VChannel channel, string reason);

    [
        LoggerMessage(5010, LogLevel.Warning,
            "segment {Segment} of {Channel}: {Bytes} bytes evicted from the write buffer; its rows will be replayed from the log")]
    public static partial void BufferEvicted(ILogger logger, SegmentId segment, VChannel channel, long bytes);

    [LoggerMessage(5011, LogLevel.Warning, "segment {Segment} of {Channel}: rows at {Position} without a preceding CreateSegment")]
    public static partial void CreateSegmentMissing(ILogger logger, SegmentId segment, VChannel channel, LogPosition position);

    [
        LoggerMessage(5012, LogLevel.Information,
            "segment {Segment}: index {Index} built over {Rows} rows, {Begun} of them already indexed, {Bytes} bytes")]
    public static partial void IndexBuilt(ILogger logger, SegmentId segment, long index, long rows, long begun, long bytes);

    [LoggerMessage(5013, LogLevel.Information, "segment {Segment}: index {Index} discarded, the catalog no longer needs it: {Reason}")]
    public static partial void IndexUnwanted(ILogger logger, SegmentId segment, long index, string reason);

    [LoggerMessage(5014, LogLevel.Debug, "{Channel}: skipped, its collection {Collection} is not in the catalog")]
    public static partial void CollectionUnknown(ILogger logger, VChannel channel, CollectionId collection);

    [LoggerMessage(5016, LogLevel.Debug, "pchannel {Channel}: deleted {Files} unreferenced files")]
    public static partial void GarbageCollected(ILogger logger, PChannel channel, int files);

    [LoggerMessage(5017, LogLevel.Warning, "pchannel {Channel}: garbage collection failed; retrying later: {Reason}")]
    public static partial void GarbageNotCollected(ILogger logger, PChannel channel, string reason);

    [
        LoggerMessage(
            5018, LogLevel.Error, "segment {Segment}: index {Index} is postponed until the segment's files are rebuilt: {Reason}")]
    public static partial void IndexNotBuilt(ILogger logger, SegmentId segment, long index, string reason);

    [LoggerMessage(5027, LogLevel.Error, "segment {Segment}: index {Index} could not be built; using exact search until the next restart")]
    public static partial void IndexGivenUp(ILogger logger, SegmentId segment, long index, Exception reason);

    [
        LoggerMessage(5019, LogLevel.Information,
            "segment {Segment} of {Channel}: compacted from {Inputs} segments, {Rows} rows kept and {Purged} purged")]
    public static partial void Compacted(ILogger logger, SegmentId segment, VChannel channel, int inputs, long rows, long purged);

    [LoggerMessage(5020, LogLevel.Information, "{Channel}: compaction abandoned, the catalog no longer needs it: {Reason}")]
    public static partial void CompactionUnwanted(ILogger logger, VChannel channel, string reason);

    [LoggerMessage(5021, LogLevel.Error, "{Channel}: compaction failed; retrying later or after a repair: {Reason}")]
    public static partial void NotCompacted(ILogger logger, VChannel channel, string reason);

    [
        LoggerMessage(5022, LogLevel.Warning,
            "segment {Segment} of {Channel}: damaged files rebuilt from the log; {Manifest} is no longer used")]
    public static partial void SegmentRepaired(ILogger logger, SegmentId segment, VChannel channel, string manifest);

    [
        LoggerMessage(5023, LogLevel.Error,
            "segment {Segment} of {Channel}: the files of {Manifest} are damaged and cannot be rebuilt from the log: {Reason}; "
            + ShardStatus.RepairAdvice)]
    public static partial void SegmentNotRepaired(ILogger logger, SegmentId segment, VChannel channel, string manifest, string reason);

    [
        LoggerMessage(5024, LogLevel.Warning,
            "segment {Segment}: cannot reuse the existing index; rebuilding it: {Reason}")]
    public static partial void GraphNotUsed(ILogger logger, SegmentId segment, string reason);

    [LoggerMessage(5025, LogLevel.Warning, "{Channel}: damaged delete file rebuilt from the log; {Path} is no longer used")]
    public static partial void DeletesRepaired(ILogger logger, VChannel channel, string path);

    [LoggerMessage(5026, LogLevel.Error, "{Channel}: the delete file {Path} is damaged and cannot be rebuilt from the log: {Reason}; "
        + ShardStatus.RepairAdvice)]
    public static partial void DeletesNotRepaired(ILogger logger, VChannel channel, string path, string reason);

    [LoggerMessage(5032, LogLevel.Warning, "segment {Segment}: not enough memory for index {Index} over {Rows} rows; retrying in {Pause}")]
    public static partial void IndexPostponed(ILogger logger, SegmentId segment, long index, long rows, TimeSpan pause);

    [LoggerMessage(5033, LogLevel.Warning, "pchannel {Channel}: not enough memory for a compaction; retrying in the next cycle")]
    public static partial void CompactionPostponed(ILogger logger, PChannel channel);

    [LoggerMessage(5028, LogLevel.Debug, "{Channel}: {Files} delete files merged, {Kept} deletes kept and {Dropped} purged")]
    public static partial void DeletesMerged(ILogger logger, VChannel channel, int files, long kept, long dropped);

    [LoggerMessage(5029, LogLevel.Information, "{Channel}: delete files were not merged; retrying in the next cycle: {Reason}")]
    public static partial void DeletesNotMerged(ILogger logger, VChannel channel, string reason);

    [LoggerMessage(5030, LogLevel.Warning, "pchannel {Channel}: restarting from the checkpoints because the log was truncated: {Reason}")]
    public static partial void ChannelRestarted(ILogger logger, PChannel channel, string reason);

    [LoggerMessage(5015, LogLevel.Information, "{Channel}: collection {Collection} dropped, buffers released")]
    public static partial void CollectionDropped(ILogger logger, VChannel channel, CollectionId collection);

    [LoggerMessage(5035, LogLevel.Information, "pchannel {Channel}: replaying {Segments} evicted segments in one read")]
    public static partial void BuffersReplayedTogether(ILogger logger, PChannel channel, int segments);

    [LoggerMessage(5031, LogLevel.Information, "pchannel {Channel}: handed over to data node {Node}")]
    public static partial void ChannelHandedOver(ILogger logger, PChannel channel, long node);

    [LoggerMessage(5034, LogLevel.Warning, "{Channel}: {Job} failed; retrying in {Pause}: {Reason}")]
    public static partial void JobFailed(ILogger logger, VChannel channel, string job, TimeSpan pause, string reason);
}
