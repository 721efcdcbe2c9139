using Microsoft.Extensions.Logging;
using MiniMilvus.Core;

namespace MiniMilvus.StreamingNode;

/// <summary>Log messages of the streaming node: 4000-4099.</summary>
internal static partial class Log
{
    [LoggerMessage(4000, LogLevel.Information, "pchannel {Channel}: opened in term {Term}, confirmed {Confirmed}, {Shards} shards")]
    public static partial void ChannelOpened(ILogger logger, PChannel channel, Term term, LogPosition confirmed, int shards);

    [LoggerMessage(4001, LogLevel.Error, "pchannel {Channel}: term {Term} ended with an error; requesting reassignment")]
    public static partial void ChannelFailed(ILogger logger, PChannel channel, Term term, Exception reason);

    [LoggerMessage(4002, LogLevel.Information, "pchannel {Channel}: term {Term} closed")]
    public static partial void ChannelClosed(ILogger logger, PChannel channel, Term term);

    [LoggerMessage(4003, LogLevel.Debug, "pchannel {Channel}: truncated below {Position}")]
    public static partial void LogTruncated(ILogger logger, PChannel channel, LogPosition position);

    [LoggerMessage(4008, LogLevel.Information, "pchannel {Channel}: term {Term} was superseded by a newer term: {Reason}")]
    public static partial void ChannelLost(ILogger logger, PChannel channel, Term term, string reason);

    [LoggerMessage(4006, LogLevel.Information, "pchannel {Channel}: taken over from node {Owner} in term {Term}")]
    public static partial void ChannelTaken(ILogger logger, PChannel channel, long owner, Term term);

    [LoggerMessage(4007, LogLevel.Warning, "pchannel {Channel}: cannot be taken over from node {Owner} yet: {Reason}")]
    public static partial void ChannelNotTaken(ILogger logger, PChannel channel, long owner, string reason);

    [LoggerMessage(4009, LogLevel.Warning,
        "pchannel {Channel}: handed over to node {Node} because it could not be served here; takeovers by this node are paused")]
    public static partial void ChannelGivenUp(ILogger logger, PChannel channel, long node);

    [LoggerMessage(4040, LogLevel.Debug, "cannot report the load of this node's channels: {Reason}")]
    public static partial void LoadNotReported(ILogger logger, string reason);

    [LoggerMessage(4020, LogLevel.Warning, "pchannel {Channel}: cannot read the recovery checkpoint; replaying the whole log: {Reason}")]
    public static partial void CheckpointNotLoaded(ILogger logger, PChannel channel, string reason);

    [LoggerMessage(4021, LogLevel.Warning, "pchannel {Channel}: cannot write the recovery checkpoint: {Reason}")]
    public static partial void CheckpointNotSaved(ILogger logger, PChannel channel, string reason);

    [LoggerMessage(4022, LogLevel.Warning, "channel {Shard}: cannot load its keys, so writes must read rows to check them: {Reason}")]
    public static partial void KeysNotLoaded(ILogger logger, VChannel shard, string reason);

    [LoggerMessage(4004, LogLevel.Warning, "pchannel {Channel}: truncation failed; retrying")]
    public static partial void TruncationFailed(ILogger logger, PChannel channel, Exception reason);

    [LoggerMessage(4005, LogLevel.Warning, "pchannel {Channel}: cannot open in term {Term} yet; retrying in the next term: {Reason}")]
    public static partial void ChannelNotOpen(ILogger logger, PChannel channel, Term term, string reason);
}
