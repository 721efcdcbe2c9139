using System.Collections.Immutable;
using MiniMilvus.Coordinator.Replicas;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Coordinator.Tests;

/// <summary>Which query nodes the resource groups get, from what they request, their limits and whom they name.</summary>
public sealed class GroupPlanTests
{
    private static NodeSession Node(long id, string? zone = null) => new(id, NodeSession.QueryNode, $"host:{id}")
    {
        Labels = zone is null ? null : ImmutableSortedDictionary<string, string>.Empty.Add("zone", zone),
    };

    private static ResourceGroups Groups(params ResourceGroup[] others) =>
        others.Aggregate(ResourceGroups.Initial, (all, g) => all.With(g));

    private static string Show(ResourceGroups groups) =>
        string.Join(" ", groups.All.Where(g => !g.IsDefault).Select(g => $"{g.Name}:{string.Join(',', g.Nodes)}"));

    private static string Plan(ResourceGroups groups, params NodeSession[] alive)
    {
        var planned = GroupPlan.Of(groups, alive);
        Assert.Same(planned, GroupPlan.Of(planned, alive));
        return Show(planned);
    }

    [Fact]
    public void Group_gets_what_it_requests_and_the_default_one_keeps_the_others()
    {
        var groups = Groups(new ResourceGroup("a", 2, 3), new ResourceGroup("b", 1, 1));
        Assert.Equal("a:4 b:", Plan(groups, Node(4)));
        Assert.Equal("a:3,4 b:2", Plan(groups, Node(1), Node(2), Node(3), Node(4)));
        Assert.Same(ResourceGroups.Initial, GroupPlan.Of(ResourceGroups.Initial, [Node(1)]));
    }

    [Fact]
    public void Node_that_ends_is_replaced_by_one_that_nobody_requests()
    {
        var groups = Groups(new ResourceGroup("a", 1, 1) { Nodes = [2] }, new ResourceGroup("b", 1, 2) { Nodes = [3, 4] });
        Assert.Equal("a:4 b:3", Plan(groups, Node(3), Node(4)));
        Assert.Equal("a: b:3", Plan(groups, Node(3)));
        Assert.Equal("a:5 b:3,4", Plan(groups, Node(3), Node(4), Node(5)));
    }

    [Fact]
    public void Group_takes_from_those_that_it_names_and_gives_to_those_that_it_names()
    {
        ResourceGroup[] spare = [new ResourceGroup("b", 0, 4) { Nodes = [1, 2, 3] }, new ResourceGroup("c", 0, 4) { Nodes = [4] }];
        NodeSession[] alive = [Node(1), Node(2), Node(3), Node(4)];
        Assert.Equal("a:3 b:1,2 c:4", Plan(Groups([new ResourceGroup("a", 1, 1), .. spare]), alive));
        Assert.Equal("a:4 b:1,2,3 c:", Plan(Groups([new ResourceGroup("a", 1, 1) { TransferFrom = ["c"] }, .. spare]), alive));

        ResourceGroup shrunk = new("a", 0, 0) { Nodes = [1] };
        Assert.Equal("a: b:", Plan(Groups(shrunk, new ResourceGroup("b", 0, 1)), alive[0]));
        Assert.Equal("a: b:1", Plan(Groups(shrunk with { TransferTo = ["b"] }, new ResourceGroup("b", 0, 1)), alive[0]));
    }

    [Fact]
    public void Group_with_a_node_filter_gets_nodes_with_its_labels_alone()
    {
        var zone = new ResourceGroup("a", 2, 2) { NodeLabels = ImmutableSortedDictionary<string, string>.Empty.Add("zone", "east") };
        Assert.Equal("a:3", Plan(Groups(zone), Node(1), Node(2, "west"), Node(3, "east")));
        Assert.Equal("a:3,4", Plan(Groups(zone with { Nodes = [1, 3] }), Node(1), Node(3, "east"), Node(4, "east")));
    }

    [Fact]
    public void Group_that_gives_a_node_without_its_labels_away_keeps_the_others()
    {
        var east = ImmutableSortedDictionary<string, string>.Empty.Add("zone", "east");
        ResourceGroup[] groups =
        [
            new("a", 1, 3) { NodeLabels = east, TransferTo = ["b"], Nodes = [1, 2, 3] }, new("b", 0, 3) { NodeLabels = east },
        ];
        Assert.Equal("a:2,3 b:", Plan(Groups(groups), Node(1), Node(2, "east"), Node(3, "east")));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Speed", "Slow")]
    public void Any_groups_and_nodes_settle_at_once_within_limits_and_requests(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 500; round++)
        {
            string[] names = ["a", "b", "c", "d"];
            var groups = ResourceGroups.Initial.With(new ResourceGroup(ResourceGroup.Default, random.Next(2), 1 + random.Next(6)));
            foreach (var name in names)
            {
                var requests = random.Next(3);
                groups = groups.With(new ResourceGroup(name, requests, requests + random.Next(3))
                {
                    TransferFrom = [names[random.Next(4)]],
                    TransferTo = [names[random.Next(4)]],
                    Nodes = [.. Enumerable.Range(0, 12).Where(n => n % 4 == name[0] - 'a' && random.Next(2) == 0).Select(n => (long)n)],
                });
            }

            var alive = Enumerable.Range(0, 12).Where(_ => random.Next(3) > 0).Select(n => Node(n)).ToArray();
            var planned = GroupPlan.Of(groups, alive);
            Assert.Same(planned, GroupPlan.Of(planned, alive));
            Assert.All(planned.All.Where(g => !g.IsDefault), g => Assert.InRange(g.Nodes.Length, 0, g.Limits));
            var inDefault = alive.Count(n => planned.Of(n.NodeId) == ResourceGroup.Default);
            var spare = inDefault - planned.Find(ResourceGroup.Default)!.Requests
                + planned.All.Where(g => !g.IsDefault).Sum(g => Math.Max(0, g.Nodes.Length - g.Requests));
            Assert.True(spare <= 0 || planned.All.All(g => g.IsDefault || g.Nodes.Length >= g.Requests), $"{spare}: {planned}");
        }
    }
}
