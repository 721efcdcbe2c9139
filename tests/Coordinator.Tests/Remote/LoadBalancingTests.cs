using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Transport;

namespace MiniMilvus.Coordinator.Tests.Remote;

/// <summary>Two streaming nodes report the load of their channels. The second one starts with the first half of the channels.</summary>
public sealed class LoadBalancingTests
{
    private const int ReportsPerMinute = 6;

    [Theory]
    [InlineData(new[] { 8.0, 6, 1, 0 }, 8, 7)]
    [InlineData(new[] { 2.0, 2, 2, 2, 2, 2, 2, 2, 0, 0, 0, 0, 0, 0, 0, 0 }, 8, 8)]
    [InlineData(new[] { 0.0, 5, 5 }, 5, 5)]
    public void Lasting_imbalance_is_corrected_and_the_counts_stay_even(double[] mebibytes, double higher, double lower)
    {
        using var cluster = new Cluster(mebibytes.Length);

        cluster.Run(mebibytes, reports: 10 * ReportsPerMinute);

        var byNode = cluster.Assignments.Index().GroupBy(a => a.Item.NodeId).ToList();
        Assert.Equal([lower, higher], byNode.Select(node => node.Sum(a => mebibytes[a.Index])).Order());
        Assert.InRange(byNode[0].Count() - byNode[1].Count(), -1, 1);
        Assert.Equal(0, cluster.Run(mebibytes, reports: 30 * ReportsPerMinute));
    }

    [Theory]
    [InlineData(new[] { 0.0, 0, 0, 0 })]
    [InlineData(new[] { 5.0, 5, 5, 5 })]
    [InlineData(new[] { 0.4, 0.4, 0, 0 })]
    [InlineData(new[] { 10.0, 10, 8, 8 })]
    [InlineData(new[] { 100.0, 1, 0, 0 })]
    public void Nothing_is_written_if_the_load_is_even_or_low_or_no_move_would_help(double[] mebibytes)
    {
        using var cluster = new Cluster(4);
        Assert.Equal(0, cluster.Run(mebibytes, reports: 30 * ReportsPerMinute));
    }

    [Fact]
    public void Bursts_shorter_than_a_minute_move_nothing()
    {
        using var cluster = new Cluster(4);
        for (var burst = 0; burst < 10; burst++)
        {
            Assert.Equal(0, cluster.Run([50, 50, 0, 0], reports: ReportsPerMinute - 1) + cluster.Run([0, 0, 0, 0], reports: 1));
        }
    }

    [Fact]
    public void Channel_that_moved_for_load_stays_for_ten_minutes()
    {
        using var cluster = new Cluster(4);
        var random = new Random(1);
        var history = new List<IReadOnlyList<ChannelAssignment>> { cluster.Assignments };
        for (var phase = 0; phase < 5; phase++)
        {
            // The load follows the channels of one node for two minutes, which would otherwise cause a move each time.
            var busy = cluster.Assignments[random.Next(4)].NodeId;
            cluster.Run([.. cluster.Assignments.Select(a => a.NodeId == busy ? 10.0 : 0)], reports: 2 * ReportsPerMinute);
            history.Add(cluster.Assignments);
        }

        Assert.Equal(1, history[0].Zip(history[^1], (first, last) => last.Term.Value - first.Term.Value).Max());
    }

    private sealed class Cluster : IDisposable
    {
        private readonly RemoteCoordinator _remote;
        private readonly long[] _nodes;

        public Cluster(int channels)
        {
            World = new RemoteWorld(channels);
            _remote = World.Connect();
            _nodes = [World.Register(NodeSession.StreamingNode, "a"), World.Register(NodeSession.StreamingNode, "b")];
            foreach (var assignment in Assignments)
            {
                World.Steps.Run(_remote.TakeOverAsync(assignment, _nodes[1], default));
            }
        }

        public RemoteWorld World { get; }

        public IReadOnlyList<ChannelAssignment> Assignments => [.. World.Role.PChannels.Select(c => World.Catalog.Current.Assignments[c])];

        /// <returns>The number of metadata writes.</returns>
        public int Run(double[] mebibytes, int reports)
        {
            var writes = World.Meta.Writes;
            for (var round = 0; round < reports; round++)
            {
                World.Steps.Advance(ChannelShares.LoadReportInterval);
                foreach (var node in _nodes)
                {
                    Dictionary<PChannel, long> rates = Assignments.Index().Where(a => a.Item.NodeId == node)
                        .ToDictionary(a => a.Item.Channel, a => (long)(mebibytes[a.Index] * (1 << 20)));
                    if (World.Steps.Run(_remote.ReportLoadAsync(node, rates, default)) is { } suggested)
                    {
                        Assert.Equal(node, World.Steps.Run(_remote.TakeOverAsync(suggested, node, default)).NodeId);
                    }
                }
            }

            return World.Meta.Writes - writes;
        }

        public void Dispose() => World.Dispose();
    }
}
