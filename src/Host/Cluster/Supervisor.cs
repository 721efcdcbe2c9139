using MiniMilvus.Coordinator.History;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Cli;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Host.Cluster;

/// <summary>Starts, watches and stops the nodes of a local cluster, and injects faults on request. Dispose it to stop the nodes.</summary>
/// <param name="report">Receives one line for each event, from any thread.</param>
internal sealed class Supervisor(
    IReadOnlyList<NodeSpec> layout, INodeLauncher launcher, LinkCuts cuts, TimeProvider time, Action<string> report) : IAsyncDisposable
{
    /// <summary>A node that exits this often before it is ready fails the startup.</summary>
    private const int StartAttemptsMax = 3;

    private static readonly TimeSpan s_probeInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_startTimeout = TimeSpan.FromMinutes(3);
    private readonly SupervisedNode[] _nodes = [.. layout.Select(spec => new SupervisedNode(spec, launcher, time, report))];
    private readonly Stack<(CancellationTokenSource Stop, Task Running)> _stages = [];
    private readonly ClusterHistory _faults = new(time);
    private volatile bool _isStarted;

    /// <summary>The recent kills, pauses, resumptions, cuts and repairs, oldest first.</summary>
    public IReadOnlyList<ClusterEvent> Faults => _faults.Events;

    public IReadOnlyList<LinkCut> Cuts => cuts.Current;

    /// <summary>The nodes that have a process and are not paused.</summary>
    public IEnumerable<NodeSpec> Running => _nodes.Where(n => n.IsRunning).Select(n => n.Spec);

    /// <summary>Returns when every node is ready or on standby. Errors: Invalid if a node rejects its settings, else Unavailable.</summary>
    public async Task StartAsync(CancellationToken ct)
    {
        foreach (var stage in _nodes.GroupBy(n => n.Spec.Stage).OrderBy(g => g.Key))
        {
            report($"starting {string.Join(", ", stage.Select(n => n.Spec.Name))}");
            var stop = new CancellationTokenSource();
            _stages.Push((stop, Task.WhenAll(stage.Select(n => RunAsync(n, stop.Token)))));
            foreach (var node in stage)
            {
                await WaitUntilReadyAsync(node, ct);
            }
        }

        _isStarted = true;
    }

    public Task<NodeStatus[]> StatusAsync(CancellationToken ct) => Task.WhenAll(_nodes.Select(n => n.StatusAsync(ct)));

    /// <summary>Kills a node without warning and waits for its exit. It restarts like any other node that exits.</summary>
    public Task KillAsync(string name, CancellationToken ct) => Inject(Find(name), NodeSignal.Kill, "killed").Exited.WaitAsync(ct);

    /// <summary>Freezes a node. Its connections stay open, so the others cannot tell it from a slow one.</summary>
    public void Pause(string name)
    {
        var node = Find(name);
        Inject(node, NodeSignal.Pause, "paused");
        report($"{node.Spec} is paused");
    }

    public void Resume(string name)
    {
        var node = Find(name);
        Inject(node, NodeSignal.Resume, "resumed");
        report($"{node.Spec} is resumed");
    }

    /// <inheritdoc cref="LinkCuts.Cut"/>
    public void Cut(string node, string peer, bool isRefused) => ChangeLinks("cut", () => [cuts.Cut(node, peer, isRefused)]);

    public void Repair(string node, string peer) => ChangeLinks("repaired", () => cuts.Repair(node, peer));

    public async ValueTask DisposeAsync()
    {
        // A node that is paused or cut off cannot stop, and would delay the nodes that depend on it.
        Array.ForEach(_nodes, n => n.Wake());
        cuts.Clear();
        while (_stages.TryPop(out var stage))
        {
            stage.Stop.Cancel();
            await stage.Running;
            stage.Stop.Dispose();
        }
    }

    public static MiniMilvusException UnknownNode(string name, IReadOnlyList<string> names) =>
        MiniMilvusException.Invalid($"node: expected one of {string.Join(", ", names)}, found '{name}'{Nearest.Hint(name, names)}");

    private SupervisedNode Find(string name) =>
        Array.Find(_nodes, n => n.Spec.Name == name) ?? throw UnknownNode(name, [.. layout.Select(n => n.Name)]);

    private INodeProcess Inject(SupervisedNode node, NodeSignal signal, string kind)
    {
        // Timed before the signal, so that it precedes its effects.
        var fault = ClusterEvent.Now(time, kind, new(NodeSpec.RoleOf(node.Spec.Name), node.Spec.Address));
        var process = node.Send(signal);
        _faults.Record(fault);
        return process;
    }

    private void ChangeLinks(string kind, Func<IReadOnlyList<LinkCut>> change)
    {
        var fault = ClusterEvent.Now(time, kind, new("", ""));
        foreach (var link in change())
        {
            var address = layout.FirstOrDefault(n => n.Name == link.Node)?.Address ?? "";
            _faults.Record(fault with { Node = new(NodeSpec.RoleOf(link.Node), address), Subject = $"{link}" });
            report($"the link from {link} is {kind}");
        }
    }

    private async Task RunAsync(SupervisedNode node, CancellationToken stop)
    {
        await node.RunAsync(stop);
        if (node.HasInvalidSettings && _isStarted)
        {
            report($"{node.Spec} {(await node.StatusAsync(CancellationToken.None)).Detail}; it will not be restarted");
        }
    }

    private async Task WaitUntilReadyAsync(SupervisedNode node, CancellationToken ct)
    {
        for (var (began, reported) = (time.GetTimestamp(), ""); ; await Task.Delay(s_probeInterval, time, ct))
        {
            if (Array.Find(_nodes, n => n.HasInvalidSettings) is { } invalid)
            {
                throw MiniMilvusException.Invalid($"{invalid.Spec} {(await invalid.StatusAsync(ct)).Detail}");
            }

            var status = await node.StatusAsync(ct);
            if (status.State is NodeState.Ready or NodeState.Standby)
            {
                return;
            }

            if (status.State == NodeState.Exited && status.Restarts + 1 >= StartAttemptsMax)
            {
                throw MiniMilvusException.Unavailable($"{node.Spec} failed to start {StartAttemptsMax} times: it {status.Detail}");
            }

            if (time.GetElapsedTime(began) >= s_startTimeout)
            {
                throw MiniMilvusException.Unavailable($"{node.Spec} was not ready within {s_startTimeout.TotalMinutes:0} minutes: "
                    + (reported.Length > 0 ? reported : $"see `minimilvus cluster logs {node.Spec.Name}`"));
            }

            if (status is { State: NodeState.Starting or NodeState.Unready, Detail.Length: > 0 } && status.Detail != reported)
            {
                reported = status.Detail;
                report($"{node.Spec}: {reported}");
            }
        }
    }
}
