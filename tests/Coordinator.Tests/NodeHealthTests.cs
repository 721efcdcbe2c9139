using MiniMilvus.Coordinator.Health;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Coordinator.Tests;

/// <summary>Processes are named by the initial of their role, "b" is the bucket, and "p1>s1" is a broken link (S15).</summary>
public sealed class NodeHealthTests : IDisposable
{
    private static readonly string[] s_processes = ["c", "p1", "p2", "s1", "s2", "q1", "q2", "d1", "d2"];
    private static readonly Peer[] s_peers = [.. s_processes.Concat(["b", "l1", "l2", "l3"]).Select(PeerOf)];
    private readonly World _world = new();
    private readonly Dictionary<string, long> _nodes = [];
    private readonly Dictionary<string, Verdict?> _verdicts = [];
    private readonly Dictionary<(string, Peer), int> _silence = [];
    private CoordinatorRole _role = null!;

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData("s1>b", "s1")]
    [InlineData("q2>b d1>b", "q2 d1")]
    [InlineData("s1>l1", "")]
    [InlineData("s1>l1 s1>l3", "s1")]
    [InlineData("*>s1", "s1")]
    [InlineData("*>q1", "q1")]
    [InlineData("p1>s1", "s1")]
    [InlineData("c>s1", "s1")]
    [InlineData("q1>s1", "q1")]
    [InlineData("p1>s1 p1>s2", "p1")]
    [InlineData("d1>s1 d1>s2", "d1")]
    [InlineData("p1>s1 s2>b", "p1 s2")]
    [InlineData("*>b", "")]
    [InlineData("*>s1 *>s2", "")]
    [InlineData("*>b *>s1", "s1")]
    [InlineData("*>b s1>l1 s1>l2", "s1")]
    [Trait("Speed", "Slow")]
    public async Task Broken_links_exclude_the_fewest_nodes_once(string cuts, string excluded)
    {
        await StartAsync();
        await RunAsync(10, cuts);
        var (writes, catalog) = (_world.Meta.Writes, await CatalogAsync());

        Assert.Equal(excluded, await ExcludedAsync());
        Assert.All(catalog.Assignments.Values, a => Assert.Null(catalog.Sessions[a.NodeId].Exclusion));
        Assert.All(catalog.Assignments.Keys, channel => Assert.Null(catalog.DataNodeOf(channel)!.Exclusion));
        await RunAsync(120, cuts);
        Assert.Equal(writes, _world.Meta.Writes);
    }

    [Fact]
    public async Task Shared_fault_that_one_node_notices_first_excludes_no_node()
    {
        await StartAsync();
        await RunAsync(4, "s1>b");
        await RunAsync(20, "*>b");

        Assert.DoesNotContain(_role.History.Events, e => e.Kind == ClusterEvent.NodeExcluded);
    }

    [Fact]
    public async Task Owner_that_fails_during_a_bucket_outage_keeps_its_channel()
    {
        await StartAsync();
        await RunAsync(10, "*>b");
        var assignment = (await CatalogAsync()).Assignments.Values.First();
        for (var failure = 0; failure < 3; failure++)
        {
            assignment = await _role.ReportErrorAsync(assignment, default);
            Assert.Equal(_nodes["s1"], assignment.NodeId);
        }
    }

    [Fact]
    public async Task Repaired_node_returns_after_a_probation_that_doubles_if_it_flaps()
    {
        await StartAsync();
        foreach (var probation in new[] { 10, 20, 40 })
        {
            await RunAsync(10, "s1>b");
            await RunAsync(probation - 1, "");
            Assert.False(await TakesOverAsync("s1"));
            await RunAsync(1, "");
            Assert.True(await TakesOverAsync("s1"));
        }
    }

    [Fact]
    public async Task Probation_ends_early_if_the_replacement_fails()
    {
        await StartAsync();
        await RunAsync(10, "s1>b");
        await RunAsync(8, "s2>b");

        Assert.Equal("s2", await ExcludedAsync());
    }

    [Fact]
    public async Task Exclusion_survives_a_lost_reply_and_a_new_leader()
    {
        await StartAsync();
        _world.Meta.LoseReplyTo = CatalogKeys.SessionPrefix;
        await RunAsync(10, "s1>b");
        await _role.ReportReaderPositionAsync(_nodes["s1"], _role.PChannels[0], LogPosition.Beginning, default);
        _role = await _world.StartAsync();
        foreach (var session in (await CatalogAsync()).Sessions.Values)
        {
            await _role.ResumeAsync(session with { Exclusion = null }, _world.Stop);
        }

        await RunAsync(2, "s1>b s2>c");

        Assert.Equal("s1", await ExcludedAsync());
        Assert.False(await TakesOverAsync("s1"));
    }

    [Theory]
    [InlineData("s1>c", "")]
    [InlineData("c>s1", "")]
    [InlineData("*>b", "")]
    [InlineData("c>b", "b")]
    [InlineData("d1>c d2>c", "d1 d2")]
    [InlineData("c>s1 c>s2", "s1 s2")]
    [InlineData("c>s1 s2>b", "s1")]
    [InlineData("s1>c s2>b", "s1")]
    public async Task Leader_asks_for_a_successor_only_if_one_could_do_better(string cuts, string missing)
    {
        await StartAsync();
        await RunAsync(10, cuts);

        Assert.Equal(missing.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(PeerOf), _role.Health.Missing);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Healthy_set_has_no_conflict_and_as_many_roles_as_any_subset()
    {
        var random = new Random(1);
        for (var round = 0; round < 300; round++)
        {
            var members = s_processes.Select(PeerOf).Select((self, id) => new Member(id, self, LostStores.None,
                s_peers.Where(p => Peer.Needs(self.Role, p.Role) && random.Next(3) == 0).ToHashSet(), random.Next(4) == 0)).ToList();
            var subsets = Enumerable.Range(0, 1 << members.Count).Select(bits => members.FindAll(m => (bits >> (int)m.Id) % 2 == 1));

            var healthy = HealthySet.Of(members);

            Assert.Equal(subsets.Max(WorkingRoles), WorkingRoles(healthy));
            Assert.All(members.Except(healthy), m => Assert.Contains(healthy, m.ConflictsWith));
        }

        static int WorkingRoles(List<Member> set) => set.Exists(m => set.Exists(m.ConflictsWith)) ? 0 : set.DistinctBy(m => m.Role).Count();
    }

    private static Peer PeerOf(string name) => name[0] switch
    {
        'b' => Peer.Bucket,
        'c' => new(NodeIdentity.Coordinator, name),
        'p' => new(Peer.ProxyRole, name),
        's' => new(NodeSession.StreamingNode, name),
        'q' => new(NodeSession.QueryNode, name),
        'd' => new(NodeSession.DataNode, name),
        _ => new(NodeIdentity.LogStore, name),
    };

    private async Task StartAsync()
    {
        _role = await _world.StartAsync();
        foreach (var name in s_processes[3..])
        {
            _nodes[name] = await _role.RegisterAsync(PeerOf(name).Role, name, _world.Stop);
        }

        await RunAsync(1, "");
    }

    private async Task RunAsync(int ticks, string cuts)
    {
        var broken = cuts.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(cut => cut.Split('>')).ToList();
        for (var tick = 0; tick < ticks; tick++)
        {
            foreach (var (id, name) in s_processes.Index().Where(p => !IsCut(p.Item, PeerOf("c"))))
            {
                var links = s_peers.Where(to => Peer.Needs(PeerOf(name).Role, to.Role))
                    .Select(to => new Link(to, _silence[(name, to)] = IsCut(name, to) ? _silence[(name, to)] + 1 : 0));
                long[] nodes = _nodes.TryGetValue(name, out var node) ? [node] : [];
                _verdicts[name] = _role.Health.Report(new LinkReport(id, name, [PeerOf(name).Role], nodes, [.. links], Quorum: 2));
            }

            _world.Time.Advance(Link.Tick);
            await _role.Health.AdvanceAsync(default);
        }

        bool IsCut(string from, Peer to) => broken.Exists(cut => (cut[0] == "*" || cut[0] == from) && PeerOf(cut[1]) == to);
    }

    private async Task<CatalogSnapshot> CatalogAsync() => CatalogSnapshot.Of(await _world.Meta.RangeAsync("", default));

    private async Task<bool> TakesOverAsync(string name) =>
        (await _role.TakeOverAsync((await CatalogAsync()).Assignments.Values.First(), _nodes[name], default)).NodeId == _nodes[name];

    private async Task<string> ExcludedAsync()
    {
        var sessions = (await CatalogAsync()).Sessions;
        return string.Join(' ', s_processes.Where(name =>
            _nodes.TryGetValue(name, out var node) ? sessions[node].Exclusion is not null : _verdicts[name] is { IsReplaceable: true }));
    }
}
