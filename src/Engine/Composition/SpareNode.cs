using MiniMilvus.Core.Catalog;
using MiniMilvus.Host;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Engine.Composition;

/// <summary>
/// Decides when a streaming, query or data node warms up: only while other processes serve every loaded shard. A node that joins such a
/// cluster warms up before it registers, so no work moves to it earlier. A node that is needed never waits for its warm-up.
/// </summary>
/// <param name="warmUp">Reports its own failures, and returns when it is cancelled.</param>
internal sealed class SpareNode(string address, CatalogView catalog, Func<CancellationToken, Task> warmUp, TimeProvider time)
{
    /// <summary>Leaves the CPU to a cluster that has only just started or failed over.</summary>
    public static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource _mayRegister = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task MayRegister => _mayRegister.Task;

    /// <summary>Returns when the node may register.</summary>
    public static async Task StartAsync(Node node, CancellationToken ct)
    {
        if (node.Process.Standby.WarmUp is { } warmUp && !node.Options.Has(Roles.Coordinator | Roles.Proxy))
        {
            var spare = new SpareNode(
                node.SessionAddress, node.Catalog, token => warmUp(node.Options, node.Time, node.Process.Logger, token), node.Time);
            node.Process.Runner.Start("warm-up", spare.RunAsync);
            await spare.MayRegister.WaitAsync(ct);
        }
    }

    /// <summary>Returns after one uninterrupted warm-up.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        while (!IsSpare(catalog.Current) || !await TryWarmUpAsync(ct))
        {
            _mayRegister.TrySetResult();
            await WaitUntilAsync(isSpare: true, ct);
            await Task.Delay(SettleTime, time, ct);
        }
    }

    private async Task<bool> TryWarmUpAsync(CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var warming = warmUp(stop.Token);
        var first = await Task.WhenAny(warming, WaitUntilAsync(isSpare: false, stop.Token));
        _mayRegister.TrySetResult();
        stop.Cancel();
        await warming;
        return first == warming;
    }

    private async Task WaitUntilAsync(bool isSpare, CancellationToken ct)
    {
        for (var view = catalog.Current; IsSpare(view) != isSpare;)
        {
            view = await catalog.ChangedAsync(view.Revision, ct);
        }
    }

    private bool IsSpare(CatalogSnapshot view) => !view.Replicas.IsEmpty && view.Replicas.Keys.All(shard =>
        !CatalogRelay.AddressesOf(shard, view).Contains(address)
        && view.ReplicasOf(shard).Any(r => r.State == ReplicaState.Ready)
        && view.AssignmentOf(shard.PChannel) is { } owner && view.Sessions.GetValueOrDefault(owner.NodeId) is { IsLeaving: false }
        && view.DataNodeOf(shard.PChannel) is not null);
}
