namespace MiniMilvus.Core.Catalog;

/// <summary>The values of <see cref="ClusterEvent.Reason"/>.</summary>
public static class MoveReason
{
    /// <summary>No node has had the work since this leader started.</summary>
    public const string Startup = "startup";

    /// <summary>A collection was loaded, or needs another replica.</summary>
    public const string Load = "load";

    public const string NodeLost = "node lost";

    public const string NodeLeaving = "node leaving";

    public const string NodeExcluded = "node excluded";

    public const string Rebalance = "rebalance";

    /// <summary>One streaming node was appending many more bytes than another.</summary>
    public const string UnevenWrites = "uneven write load";

    public const string OwnerFailed = "owner reported a failure";

    public const string OutOfMemory = "out of memory";

    public const string Operator = "operator request";

    /// <summary>The previous leader crashed, stopped or lost its lease. Its successor cannot tell which.</summary>
    public const string LeaderGone = "previous leader gone";
}
