namespace MiniMilvus.Core.Catalog;

/// <summary>A change in the membership of a cluster, or a move of work between its nodes.</summary>
/// <param name="Time">UTC, in whole milliseconds.</param>
/// <param name="Node">The node that joined or left, or that received the work.</param>
public sealed record ClusterEvent(DateTimeOffset Time, string Kind, NodeIdentity Node)
{
    public const string NodeJoined = "node joined";

    /// <summary>The node kept its id across a new leader or the end of its session.</summary>
    public const string NodeReconnected = "node reconnected";

    public const string NodeLeaving = "node leaving";

    /// <summary>The session ended after <see cref="NodeLeaving"/>.</summary>
    public const string NodeLeft = "node left";

    /// <summary>The session ended without notice.</summary>
    public const string NodeLost = "node lost";

    /// <summary>The node is alive, but a broken link keeps it from working. The subject names the link.</summary>
    public const string NodeExcluded = "node excluded";

    public const string NodeReadmitted = "node readmitted";

    public const string LeaderElected = "leader elected";

    public const string ChannelAssigned = "channel assigned";

    /// <summary>A data node took over the flushing of a channel.</summary>
    public const string FlushAssigned = "flush assigned";

    public const string ShardAssigned = "shard assigned";

    /// <summary>The query node has loaded the shard and caught up with the log.</summary>
    public const string ShardReady = "shard ready";

    /// <summary>The channel or shard.</summary>
    public string? Subject { get; init; }

    /// <summary>The node that had the work before.</summary>
    public NodeIdentity? From { get; init; }

    /// <summary>One of <see cref="MoveReason"/>.</summary>
    public string? Reason { get; init; }

    /// <summary>The new owner's term.</summary>
    public long? Term { get; init; }

    public static ClusterEvent Now(TimeProvider time, string kind, NodeIdentity node) =>
        new(DateTimeOffset.FromUnixTimeMilliseconds(time.GetUtcNow().ToUnixTimeMilliseconds()), kind, node);
}
