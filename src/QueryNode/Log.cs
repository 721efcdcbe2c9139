using Microsoft.Extensions.Logging;
using MiniMilvus.Core;

namespace MiniMilvus.QueryNode;

/// <summary>Log messages of the query node: 6000-6099.</summary>
internal static partial class Log
{
    [LoggerMessage(6000, LogLevel.Information, "{Channel}: target loaded, {Segments} sealed segments; reading the log from {From}")]
    public static partial void TargetLoaded(ILogger logger, VChannel channel, int segments, LogPosition from);

    [LoggerMessage(6001, LogLevel.Information, "{Channel}: caught up")]
    public static partial void CaughtUp(ILogger logger, VChannel channel);

    [LoggerMessage(6002, LogLevel.Warning, "{Channel}: failed; restarting in {Delay}")]
    public static partial void ShardFailed(ILogger logger, Exception failure, VChannel channel, TimeSpan delay);

    [LoggerMessage(6003, LogLevel.Information, "{Channel}: segment {Segment} handed off, {Rows} rows")]
    public static partial void HandedOff(ILogger logger, VChannel channel, SegmentId segment, int rows);

    [LoggerMessage(6004, LogLevel.Information, "{Channel}: segment {Segment} released")]
    public static partial void Released(ILogger logger, VChannel channel, SegmentId segment);

    [LoggerMessage(6005, LogLevel.Warning, "{Channel}: segment {Segment} could not be loaded; retrying in {Delay}")]
    public static partial void LoadFailed(ILogger logger, Exception failure, VChannel channel, SegmentId segment, TimeSpan delay);

    [LoggerMessage(6006, LogLevel.Information, "{Channel}: index of segment {Segment} loaded")]
    public static partial void IndexLoaded(ILogger logger, VChannel channel, SegmentId segment);

    [LoggerMessage(6021, LogLevel.Debug, "{Channel}: segment {Segment} is resident")]
    public static partial void Promoted(ILogger logger, VChannel channel, SegmentId segment);

    [LoggerMessage(6007, LogLevel.Warning, "pchannel {Channel}: could not report reader position {Position} to the coordinator")]
    public static partial void ReportFailed(ILogger logger, Exception failure, PChannel channel, LogPosition position);

    [LoggerMessage(6008, LogLevel.Error, "graph building for segment {Segment} failed; using exact search")]
    public static partial void GraphFailed(ILogger logger, Exception failure, SegmentId segment);

    [LoggerMessage(6011, LogLevel.Error,
        "{Channel}: an index of segment {Segment} is unusable; using exact search until it is rebuilt: {Problem}")]
    public static partial void IndexRefused(ILogger logger, VChannel channel, SegmentId segment, string problem);

    [LoggerMessage(6045, LogLevel.Information,
        "{Channel}: an index of segment {Segment} has a format of release 0.4.0 or earlier; using exact search until it is rebuilt")]
    public static partial void IndexObsolete(ILogger logger, VChannel channel, SegmentId segment);

    [LoggerMessage(6009, LogLevel.Information, "{Channel}: shard released")]
    public static partial void ShardStopped(ILogger logger, VChannel channel);

    [LoggerMessage(6010, LogLevel.Warning,
        "{Channel}: growing rows take {Bytes} bytes, the limit is {Limit}; log consumption is paused until a handoff")]
    public static partial void GrowingFull(ILogger logger, VChannel channel, long bytes, long limit);

    [LoggerMessage(6012, LogLevel.Error,
        "{Channel}: the files of segment {Segment} are unusable; replaying its rows from the log at {Start}: {Problem}")]
    public static partial void SegmentDamaged(ILogger logger, VChannel channel, SegmentId segment, LogPosition start, string problem);

    [LoggerMessage(6013, LogLevel.Error,
        "{Channel}: the delete file {Path} is unusable; replaying its deletes from the log at {Start}: {Problem}")]
    public static partial void DeletesDamaged(ILogger logger, VChannel channel, string path, LogPosition start, string problem);

    [LoggerMessage(6020, LogLevel.Warning,
        "{Channel}: this query node is full and requests reassignment of the shard; growing rows take {Bytes} of {Limit} bytes")]
    public static partial void NodeCrowded(ILogger logger, VChannel channel, long bytes, long limit);

    [LoggerMessage(6043, LogLevel.Information, "{Channel}: requested a seal, because this query node is full")]
    public static partial void SealRequested(ILogger logger, VChannel channel);

    [LoggerMessage(6044, LogLevel.Warning, "{Channel}: this query node is full, and could not request a seal: {Problem}")]
    public static partial void SealNotRequested(ILogger logger, VChannel channel, string problem);

    [LoggerMessage(6018, LogLevel.Warning, "{Channel}: could not report load progress to the coordinator: {Problem}")]
    public static partial void ReplicaNotReported(ILogger logger, VChannel channel, string problem);

    [LoggerMessage(6014, LogLevel.Debug, "segment {Segment}: graph of {Rows} growing rows saved")]
    public static partial void GraphSaved(ILogger logger, SegmentId segment, int rows);

    [LoggerMessage(6015, LogLevel.Warning, "segment {Segment}: graph not saved; it will be rebuilt after a restart: {Problem}")]
    public static partial void GraphNotSaved(ILogger logger, SegmentId segment, string problem);

    [LoggerMessage(6016, LogLevel.Warning, "segment {Segment}: the saved graph is unusable; rebuilding it: {Problem}")]
    public static partial void SavedGraphNotUsed(ILogger logger, SegmentId segment, string problem);

    [LoggerMessage(6040, LogLevel.Debug, "{Path}: opened with its block table; blocks are verified at their first use")]
    public static partial void IndexOpenedUnverified(ILogger logger, string path);

    [LoggerMessage(6041, LogLevel.Warning, "{Path}: the block table is unusable or does not match; verifying the whole file: {Problem}")]
    public static partial void BlockTableNotUsed(ILogger logger, string path, string problem);

    [LoggerMessage(6042, LogLevel.Warning, "{Path}: block table not saved; the next load will verify the whole file again: {Problem}")]
    public static partial void BlockTableNotSaved(ILogger logger, string path, string problem);

    [LoggerMessage(6030, LogLevel.Warning, "collection {Collection}: measuring the recall of a sampled query failed")]
    public static partial void RecallNotMeasured(ILogger logger, Exception failure, CollectionId collection);

    [LoggerMessage(6019, LogLevel.Error, "building the inverted indexes of segment {Segment} failed; scanning its rows instead")]
    public static partial void PostingsFailed(ILogger logger, Exception failure, SegmentId segment);

    [LoggerMessage(6017, LogLevel.Information, "segment {Segment}: resuming from the saved graph of {Rows} rows")]
    public static partial void GraphTakenOver(ILogger logger, SegmentId segment, int rows);
}
