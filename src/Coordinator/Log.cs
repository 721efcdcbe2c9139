using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Coordinator;

/// <summary>Log messages of the coordinator: 2000-2099.</summary>
internal static partial class Log
{
    [LoggerMessage(2000, LogLevel.Information, "pchannel {Channel}: assigned to node {Node} in term {Term}")]
    public static partial void ChannelAssigned(ILogger logger, PChannel channel, Term term, long node);

    [LoggerMessage(2001, LogLevel.Information, "node {Node} ({Role}) joined from {Address}")]
    public static partial void NodeJoined(ILogger logger, long node, string role, string address);

    [LoggerMessage(2002, LogLevel.Information, "node {Node} left")]
    public static partial void NodeLeft(ILogger logger, long node);

    [LoggerMessage(2020, LogLevel.Warning, "node {Node} ({Role}) at {Address} has sent no heartbeat for {Seconds} s; ending its session")]
    public static partial void NodeSuspected(ILogger logger, long node, string role, string address, double seconds);

    [LoggerMessage(2021, LogLevel.Warning, "node {Node} is {State}")]
    public static partial void ExclusionChanged(ILogger logger, long node, string state);

    [LoggerMessage(2022, LogLevel.Warning, "an exclusion or readmission could not be recorded yet; retrying: {Reason}")]
    public static partial void ExclusionPostponed(ILogger logger, string reason);

    [LoggerMessage(2003, LogLevel.Information, "collection {Name} ({Id}): {State}")]
    public static partial void CollectionState(ILogger logger, string name, CollectionId id, DdlState state);

    [LoggerMessage(2004, LogLevel.Warning, "unfinished DDL could not be resumed yet; retrying")]
    public static partial void ResumePostponed(ILogger logger, Exception reason);

    [LoggerMessage(2006, LogLevel.Warning, "node {Node}: the end of its session could not be recorded")]
    public static partial void SessionEndFailed(ILogger logger, long node, Exception reason);

    [LoggerMessage(2007, LogLevel.Information, "segment {Segment}: compacted from {Inputs} segments, {Rows} rows")]
    public static partial void SegmentsCompacted(ILogger logger, SegmentId segment, int inputs, long rows);

    [LoggerMessage(2008, LogLevel.Debug, "segment {Segment}: record removed; its rows can no longer be replayed from the log")]
    public static partial void SegmentForgotten(ILogger logger, SegmentId segment);

    [LoggerMessage(2009, LogLevel.Warning, "shard {Shard} becomes {To}: {Damage}")]
    public static partial void ShardMoved(ILogger logger, VChannel shard, VChannel to, string damage);

    [LoggerMessage(2010, LogLevel.Information, "shard {Shard}: {Replicas}")]
    public static partial void ShardAssigned(ILogger logger, VChannel shard, ShardReplicas replicas);

    [LoggerMessage(2011, LogLevel.Warning, "shards could not be assigned to query nodes yet; retrying")]
    public static partial void AssignmentPostponed(ILogger logger, Exception reason);

    [LoggerMessage(2030, LogLevel.Warning, "proxy {Process} has not renewed its catalog lease in time; the lease is revoked")]
    public static partial void LeaseRevoked(ILogger logger, string process);

    [LoggerMessage(EventId = 2031, Message = "the catalog lease of proxy {Process} could not be removed yet; retrying: {Reason}")]
    public static partial void LeaseNotRemoved(ILogger logger, LogLevel level, string process, string reason);

    [LoggerMessage(2012, LogLevel.Information, "resource groups: {Groups}")]
    public static partial void NodesGrouped(ILogger logger, ResourceGroups groups);

    [LoggerMessage(2005, LogLevel.Debug, "segment {Segment}: {Step} committed")]
    public static partial void SegmentCommitted(ILogger logger, SegmentId segment, string step);
}
