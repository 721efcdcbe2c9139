using MiniMilvus.Coordinator.History;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Host.Cluster;

/// <summary>Adds to the leader's snapshot what only the supervisor knows: every process, its name, and the injected faults.</summary>
internal sealed class SupervisorView
{
    private readonly SharedSnapshot _shared;

    public SupervisorView(Supervisor supervisor, IClusterPeers peers, TimeProvider time, DemoWorkload? demo = null)
    {
        // Asking a paused coordinator would only delay the page.
        var leader = new RemoteView(
            () => string.Join(',', supervisor.Running.Where(n => n.Stage == Stage.Coordinators).Select(n => n.Address)), peers, time);
        _shared = new(() => TakeAsync(supervisor, leader, demo), time);
    }

    public Task<ClusterSnapshot> ReadAsync(CancellationToken ct) => _shared.GetAsync(ct);

    private static async Task<ClusterSnapshot> TakeAsync(Supervisor supervisor, RemoteView leader, DemoWorkload? demo)
    {
        var snapshot = await leader.TakeAsync();
        var processes = await supervisor.StatusAsync(CancellationToken.None);
        var others = snapshot.Nodes.Where(n => processes.All(p => p.Address != n.Address));
        var fault = supervisor.Faults.LastOrDefault(f => f.Kind is not ("resumed" or "repaired"));
        return snapshot with
        {
            HasControls = true,
            Cuts = supervisor.Cuts,
            Demo = demo is null ? null : demo.View(fault?.Time ?? default) with { Fault = fault },
            Nodes = [.. processes.Select(p => ViewOf(p, snapshot)), .. others],
            // The sort is stable, so a fault precedes its effects within the same millisecond.
            Events = [.. supervisor.Faults.Concat(snapshot.Events).OrderBy(e => e.Time).TakeLast(ClusterHistory.EventsMax)],
        };
    }

    private static NodeView ViewOf(NodeStatus process, ClusterSnapshot snapshot)
    {
        var role = NodeSpec.RoleOf(process.Name);
        var node = snapshot.Nodes.Where(n => n.Address == process.Address).MinBy(n => n.State == NodeView.Down);
        var isRegistered = node is not null && snapshot.Leader is not null;
        var hasSession = role is NodeSession.StreamingNode or NodeSession.QueryNode or NodeSession.DataNode;
        var state = process.State switch
        {
            NodeState.Ready when isRegistered => node!.State,
            NodeState.Ready when role == NodeIdentity.Coordinator => NodeView.Unknown,
            NodeState.Ready => hasSession && snapshot.Leader is not null ? "unregistered" : NodeView.Up,
            NodeState.Starting when isRegistered && node!.State is NodeView.Leader or NodeView.Unreachable => node.State,
            NodeState.Unready when isRegistered && node!.State == NodeView.Excluded => node.State,
            var other => other.ToString().ToLowerInvariant(),
        };
        return (node ?? new(role, process.Address, state)) with
        {
            State = state, Name = process.Name, ProcessId = process.ProcessId, Restarts = process.Restarts,
            Problem = process is { State: NodeState.Ready or NodeState.Unready, Detail.Length: > 0 } ? process.Detail : node?.Problem,
        };
    }
}
