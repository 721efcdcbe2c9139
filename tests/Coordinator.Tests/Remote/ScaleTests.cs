using MiniMilvus.Contracts.Internal.Meta;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Transport;

namespace MiniMilvus.Coordinator.Tests.Remote;

/// <summary>
/// Counts the coordinator's messages in one simulated second of a busy cluster. The coordinator, its services, the remote clients and the
/// catalog views are production code. The roles are replaced by the calls that they make at their default intervals.
/// docs/internals/scale.md quotes the results.
/// </summary>
public sealed class ScaleTests(ITestOutputHelper output)
{
    private const int Logs = 20, DataNodes = 10, QueryNodes = 60, Proxies = 10, Shards = 1000, ShardsPerCollection = 10;

    /// <summary>A reply takes one step. Every proxy starts this many Strong reads in a step, and every log starts one group.</summary>
    private const int ReadsPerStep = 10, StepsPerSecond = 100;

    private sealed record Node(long Id, RemoteCoordinator Coordinator, CatalogView View);

    private sealed record Cluster(
        Dictionary<long, Node> Streaming, Dictionary<long, Node> Data, List<Node> Query, List<Node> Proxies, List<VChannel> Shards);

    private sealed record Counts(int Allocations, int OtherCalls, int WatchMessages, int WatchEvents, int StoreWatches, int StoreWrites);

    [Fact]
    [Trait("Speed", "Slow")]
    public void Messages_per_second_with_100_nodes_and_1000_shards()
    {
        var counts = Simulate();

        Assert.InRange(counts.OtherCalls, Shards, Shards * 3 / 2);
        // A proxy's first read goes alone, and then its reads share one call per step.
        Assert.Equal(((Proxies + Logs) * StepsPerSecond) + Proxies, counts.Allocations);
        // A checkpoint goes to three nodes. Two logs are truncated, and each refresh delivers the held checkpoints in one message.
        Assert.Equal((3 * Shards) + 2, counts.WatchMessages);
        Assert.InRange(counts.WatchEvents, 3 * Shards, 5 * Shards);
        Assert.Equal(1, counts.StoreWatches);
    }

    private Counts Simulate()
    {
        using var world = new RemoteWorld(Logs);
        var (streaming, data, query, proxies, shards) = Start(world);
        var catalog = world.Catalog.Current;
        var terms = world.Role.PChannels.ToDictionary(
            c => c, c => world.Steps.Run(world.Role.AcquireDataChannelAsync(catalog.DataNodeOf(c)!.NodeId, c, default)));
        foreach (var node in proxies.Concat(streaming.Values))
        {
            world.Steps.Run(node.Coordinator.AllocateTimestampsAsync(1, default)); // The first call also stores the limit of the oracle.
        }

        world.Network.ResetCounts();
        var (writes, calls) = (world.Meta.Writes, new List<Task>());
        var readers = shards.Index().Select(s => (Node: query[ServerOf(s.Index)], s.Item.PChannel)).Distinct().ToList();
        var reply = new TaskCompletionSource();
        world.Network.BeforeReply = () => reply.Task;
        for (var step = 0; step < StepsPerSecond; step++)
        {
            calls.AddRange(proxies.SelectMany(p => Enumerable.Repeat(p, ReadsPerStep))
                .Select(p => p.Coordinator.AllocateTimestampsAsync(1, default).AsTask()));
            calls.AddRange(catalog.Assignments.Values.Select(a =>
                streaming[a.NodeId].Coordinator.AllocateTicksAsync(a.Channel, a.Term, 10, default).AsTask()));
            calls.AddRange(Due(shards, step, seconds: 1).Select(s => data[catalog.DataNodeOf(s.PChannel)!.NodeId].Coordinator
                .CommitAsync(new AdvanceCheckpoint(s, terms[s.PChannel], new LogPosition(0, 1), new Timestamp(1)), default).AsTask()));
            calls.AddRange(Due(readers, step, seconds: 5).Select(r =>
                r.Node.Coordinator.ReportReaderPositionAsync(r.Node.Id, r.PChannel, new LogPosition(0, 1), default).AsTask()));
            calls.AddRange(Due([.. catalog.Assignments.Values], step, seconds: 10).Select(a => ReadForTruncationAsync(a)));
            world.Steps.Settle();
            var replying = reply;
            reply = new TaskCompletionSource();
            replying.SetResult();
            world.Steps.Advance(TimeSpan.FromSeconds(1.0 / StepsPerSecond));
        }

        reply.SetResult();
        world.Steps.Run(Task.WhenAll(calls));
        Assert.All(shards.Index(), s => Assert.NotNull(query[ServerOf(s.Index)].View.Current.CheckpointOf(s.Item)));
        var network = world.Network;
        var allocations = network.Calls.Where(c => c.Key.StartsWith("Allocate", StringComparison.Ordinal)).Sum(c => c.Value);
        var counts = new Counts(allocations, network.Calls.Values.Sum() - allocations, network.WatchMessages, network.WatchEvents,
            world.Meta.Watches, world.Meta.Writes - writes);
        output.WriteLine($"{counts}; calls: {string.Join(", ", network.Calls)}");
        return counts;

        async Task ReadForTruncationAsync(ChannelAssignment assignment)
        {
            await streaming[assignment.NodeId].View.RefreshAsync(default);
            await new RemoteMetaStore(world.Network).RangeAsync(CatalogKeys.Readers(assignment.Channel), default);
        }
    }

    /// <summary>Neighboring shards are on different logs, so every query node reads many logs.</summary>
    private static int ServerOf(int shard) => shard * QueryNodes / Shards;

    /// <summary>The items whose turn it is, if each has one turn in the given time and the turns are spread evenly.</summary>
    private static IEnumerable<T> Due<T>(List<T> items, int step, int seconds) =>
        items.Where((_, i) => (long)i * seconds * StepsPerSecond / items.Count == step);

    private static Cluster Start(RemoteWorld world)
    {
        var streaming = Register(NodeSession.StreamingNode, Logs);
        var data = Register(NodeSession.DataNode, DataNodes);
        var query = Register(NodeSession.QueryNode, QueryNodes);
        foreach (var (assignment, node) in world.Catalog.Current.Assignments.Values.Zip(streaming))
        {
            world.Steps.Run(world.Role.TakeOverAsync(assignment, node.Id, default));
        }

        var shards = Enumerable.Range(0, Shards / ShardsPerCollection).SelectMany(i => world.Create($"c{i}", ShardsPerCollection)).ToList();
        foreach (var (index, shard) in shards.Index())
        {
            world.Serve(shard, query[ServerOf(index)].Id);
        }

        for (var i = 0; i < Logs; i++)
        {
            // Each writer of logs also watches their records for a newer term.
            var request = new WatchRequest { Prefix = "woodpecker/logs/", FromRevision = world.Catalog.Revision + 1, IsSelective = true };
            _ = new MetaService.MetaServiceClient(world.Network).Watch(request, cancellationToken: world.Stop);
        }

        return new(streaming.Select(Watch).ToDictionary(n => n.Id), data.Select(Watch).ToDictionary(n => n.Id), [.. query.Select(Watch)],
            [.. Enumerable.Range(0, Proxies).Select(i => Watch((0, world.Connect(), $"proxy-{i}")))], shards);

        List<(long Id, RemoteCoordinator Coordinator, string Address)> Register(string role, int count) =>
        [
            .. Enumerable.Range(0, count).Select(i => (Remote: world.Connect(), Address: $"{role}-{i}"))
                .Select(n => (world.Steps.Run(n.Remote.RegisterAsync(role, n.Address, world.Stop)), n.Remote, n.Address)),
        ];

        Node Watch((long Id, RemoteCoordinator Coordinator, string Address) node) =>
            new(node.Id, node.Coordinator, world.Watch(node.Address));
    }
}
