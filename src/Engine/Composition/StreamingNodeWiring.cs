using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host;
using MiniMilvus.Storage.Disk;
using MiniMilvus.StreamingNode;

namespace MiniMilvus.Engine.Composition;

/// <summary>The only writer of the log.</summary>
internal static class StreamingNodeWiring
{
    public static StreamingNodeRole Start(Node node, CoordinatorWiring coordinator)
    {
        var process = node.Process;
        var cacheLogger = process.Logs.CreateLogger("MiniMilvus.Cache");
        var slot = process.Owned.Add(new OwnedResources());
        var scratch = new Lazy<IDisk?>(new QueryCache(node.Options, process.Plan, process.Platform.Folders, slot, cacheLogger).OpenDisk);
        var role = new StreamingNodeRole(
            address: node.SessionAddress,
            woodpecker: node.Data.Log,
            coordinator: coordinator.Client,
            assigner: coordinator.Assigner,
            catalog: node.Catalog,
            meta: node.Stores.Meta,
            options: node.Options.StreamingNode,
            memory: process.Memory,
            time: node.Time,
            stations: process.Stations,
            logger: process.Logs.CreateLogger<StreamingNodeRole>())
        {
            Objects = node.Data.Objects,
            Reader = node.CreateReader(NoStations.Instance, startsAnywhere: true),
            Scratch = () => scratch.Value,
            KeepsLastMessage = node.Process.Plan is { HasBucket: true, HasLogStores: false },
        };
        node.Owners.Local = process.Hooks.Owner(role.Handler);
        process.Runner.Start("streaming node", role.RunAsync);
        return role;
    }

    /// <summary>
    /// Waits until every channel of this node is open, so that the first request need not wait for recovery. After a time limit, one open
    /// channel is enough, because a damaged log must not block the others.
    /// </summary>
    public static async Task WaitForChannelsAsync(Node node, StreamingNodeRole role, CancellationToken ct)
    {
        using var limit = new CancellationTokenSource(HostLimits.LoadTime, node.Time);
        var (late, failed) = (Task.Delay(Timeout.InfiniteTimeSpan, node.Time, limit.Token), node.Process.Runner.Failed);
        while (true)
        {
            // Armed before looking: a channel that opens in between must not be missed.
            var opened = role.Changed;
            var snapshot = node.Catalog.Current;
            var mine = snapshot.Assignments.Values.ToList();
            if (mine.Count > 0
                && (role.HasOpened(mine) || role.IsSpare(snapshot) || (late.IsCompleted && mine.Exists(a => role.HasOpened([a])))))
            {
                return;
            }

            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(ct);
            Task[] awaited = [node.Catalog.ChangedAsync(snapshot.Revision, waiting.Token).AsTask(), opened.WaitAsync(ct), failed];
            var moved = await Task.WhenAny(late.IsCompleted ? awaited : [.. awaited, late]);
            waiting.Cancel(); // Otherwise the wait would fail, unobserved, when the view stops.
            if (moved == failed)
            {
                throw MiniMilvusException.Unavailable("a role failed while starting", await failed);
            }

            ct.ThrowIfCancellationRequested();
        }
    }
}
