namespace MiniMilvus.Host.Cluster;

/// <summary>The supervisor's access to processes and the network.</summary>
internal interface INodeLauncher
{
    /// <summary>Throws <see cref="IOException"/> if the process cannot be created.</summary>
    INodeProcess Start(NodeSpec node);

    /// <summary>Runs the node's health check. A node that does not answer in time is <see cref="NodeState.Starting"/>.</summary>
    Task<(NodeState State, string Problem)> ProbeAsync(NodeSpec node, CancellationToken ct);
}
