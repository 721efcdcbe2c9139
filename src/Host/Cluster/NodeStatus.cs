namespace MiniMilvus.Host.Cluster;

internal enum NodeState
{
    /// <summary>Not ready yet, or not answering its health check.</summary>
    Starting,
    Ready,
    Standby,
    Paused,
    Exited,

    /// <summary>Running, but its health check reports that it cannot do its job.</summary>
    Unready,
}

/// <param name="ProcessId">Null if the node has no process.</param>
/// <param name="Detail">What a starting node is waiting for, or why a node is degraded, is unready or has exited; otherwise empty.</param>
internal sealed record NodeStatus(
    string Name, int? ProcessId, NodeState State, int Restarts, string Address, string HttpAddress, string Detail);
