namespace MiniMilvus.Engine;

/// <summary>Timeouts for starting and stopping a server process.</summary>
internal static class HostLimits
{
    /// <summary>How long startup waits for collections to reload before the server accepts requests without them.</summary>
    public static readonly TimeSpan LoadTime = TimeSpan.FromSeconds(60);

    public static readonly TimeSpan LoadPoll = TimeSpan.FromMilliseconds(5);

    /// <summary>How long overdue cleanup waits after the start, so that it does not compete with the first requests.</summary>
    public static readonly TimeSpan CleanupDelay = TimeSpan.FromSeconds(1);

    /// <summary>A standalone process that stops within <see cref="ShortRun"/> spends up to <see cref="CleanupTime"/> on cleanup.</summary>
    public static readonly TimeSpan ShortRun = TimeSpan.FromMinutes(1), CleanupTime = TimeSpan.FromSeconds(5);

    /// <summary>How long a data node waits for a query node's graph before it builds its own.</summary>
    public static readonly TimeSpan GraphTime = TimeSpan.FromSeconds(30);

    /// <summary>How often a standby checks whether the metadata folder is still locked.</summary>
    public static readonly TimeSpan LockPoll = TimeSpan.FromMilliseconds(100);

    /// <summary>How often a standby tries to take the metadata folder although it appears to be locked.</summary>
    public static readonly TimeSpan StandbyPause = TimeSpan.FromSeconds(2);

    /// <summary>How often a standby with etcd checks whether an active coordinator on its machine has exited.</summary>
    public static readonly TimeSpan ProcessPoll = TimeSpan.FromMilliseconds(250);

    /// <summary>The pause before the roles start again when the coordinator, etcd or the bucket is unreachable.</summary>
    public static readonly TimeSpan OutagePause = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a stopping server waits for running calls. A proxy holds nothing that others need, and waits longer.</summary>
    public static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(5), ProxyDrainTime = TimeSpan.FromSeconds(30);
}
