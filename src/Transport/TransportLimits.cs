namespace MiniMilvus.Transport;

/// <summary>Message sizes and the keepalive intervals that decide how soon a silent peer is considered dead.</summary>
internal static class TransportLimits
{
    /// <summary>Milvus's proxy.grpc.serverMaxRecvSize.</summary>
    public const int RequestBytesMax = 256 << 20;

    /// <summary>Milvus's proxy.grpc.serverMaxSendSize. Query nodes limit their results to the same size.</summary>
    public const int ResponseBytesMax = 512 << 20;

    /// <summary>The longest pause between attempts to resume a session.</summary>
    public static readonly TimeSpan ReconnectPause = TimeSpan.FromMilliseconds(500);

    /// <summary>An idle connection is pinged after this delay.</summary>
    public static readonly TimeSpan PingDelay = TimeSpan.FromSeconds(20);

    /// <summary>
    /// The connection is aborted if the ping is not answered in this time. A Node.js client cannot answer while its event loop is blocked,
    /// and loses its next call after an abort. Kestrel's graceful close of idle connections, after 130 s, must therefore come first.
    /// </summary>
    public static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(130);

    /// <summary>Shorter on the port for roles, so that a write to a lost node reaches its successor before the write times out.</summary>
    public static readonly TimeSpan RolePingDelay = TimeSpan.FromSeconds(3);

    public static readonly TimeSpan RolePingTimeout = TimeSpan.FromSeconds(6);

    /// <summary>How often a node tells the coordinator that it is alive.</summary>
    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Bounds calls to a frozen coordinator that has no successor. It exceeds the heartbeat interval, so healthy nodes send no pings.
    /// </summary>
    public static readonly TimeSpan CoordinatorPingDelay = TimeSpan.FromSeconds(2);

    public static readonly TimeSpan CoordinatorPingTimeout = TimeSpan.FromSeconds(3);

    /// <summary>While a call to the coordinator is pending, the other coordinators are probed at this interval.</summary>
    public static readonly TimeSpan CoordinatorProbeInterval = TimeSpan.FromMilliseconds(250);

    public static readonly TimeSpan CoordinatorProbeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Long enough to retransmit one lost packet.</summary>
    public static readonly TimeSpan CoordinatorConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long to retry unanswered calls to the coordinator. With the default lease, a standby takes over in this time.</summary>
    public static readonly TimeSpan CoordinatorWait = TimeSpan.FromSeconds(15);

    /// <summary>The same for a node that is stopping. It is shorter, because the whole cluster may be shutting down.</summary>
    public static readonly TimeSpan LeaveWait = TimeSpan.FromSeconds(5);
}
