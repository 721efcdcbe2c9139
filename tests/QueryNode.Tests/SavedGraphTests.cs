using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>After a restart a growing segment goes on from its saved graph, and nothing about that graph can change an answer.</summary>
public sealed class SavedGraphTests
{
    private const int Rows = 1_000;
    private static readonly QueryNodeOptions s_options = new() { GraphStepRows = 50, GraphSaveRowsMin = 100 };
    private static readonly string s_path = ObjectPaths.GrowingGraph(World.Collection, World.Partition, new SegmentId(1), World.Vector);

    [Theory]
    [InlineData("", true)]
    [InlineData("missing", false)]
    [InlineData("damaged", false)]
    [InlineData("of other rows", false)]
    [InlineData("of more rows than there are", false)]
    [InlineData("of another metric", false)]
    [Trait("Speed", "Slow")]
    public async Task Restarted_node_links_only_rows_that_no_saved_graph_has(string flaw, bool isUsed)
    {
        await using var world = await SavedAsync();
        await SpoilAsync(world, flaw);
        world.Insert(20, [.. Enumerable.Range(Rows, 60).Select(i => (long)i)]);
        world.Tick(21);
        var expected = World.Keys((await world.SearchAsync(21, World.VectorOf(7))).Keys);

        using var second = world.NewNode();
        var run = world.RunNode(second);
        await world.Journal.WaitAsync(6001);
        await world.GraphsBuiltAsync(21, s_options.GraphStepRows - 1, second);
        Assert.Equal(expected, World.Keys((await world.SearchAsync(21, World.VectorOf(7), node: second)).Keys));
        Assert.Equal(isUsed ? 1 : 0, world.Journal.Count(6017));
        Assert.False(run.IsCompleted);
    }

    [Fact]
    public void Graph_is_saved_as_it_grows_by_half_and_once_nothing_moves()
    {
        var schedule = new SaveSchedule(rowsMin: 2_048);
        var written = 0L;
        for (var rows = 0; rows < 1_000_000; rows += 10_000)
        {
            if (schedule.IsDue(rows, rows + 5_000))
            {
                written += rows;
                schedule.Saved(rows);
            }
        }

        Assert.InRange(written, 1_000_000, 3_000_000);
        // Of a million rows a quarter is worth it after one quiet second, and a hundredth after five.
        schedule.Saved(750_000);
        Assert.False(schedule.IsDue(1_000_000, 1_000_000));
        Assert.True(schedule.IsDue(1_000_000, 1_000_000));
        schedule.Saved(990_000);
        Assert.Equal(5, Enumerable.Range(1, 20).FirstOrDefault(_ => schedule.IsDue(1_000_000, 1_000_000)));
        schedule.Saved(1_000_000);
        Assert.DoesNotContain(Enumerable.Range(1, 20), _ => schedule.IsDue(1_000_000, 1_002_000));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Store_that_takes_no_graph_costs_nothing_else()
    {
        await using var world = await SavedAsync(isStoreAway: true);
        world.Insert(20, [.. Enumerable.Range(Rows, 600).Select(i => (long)i)]);
        world.Tick(21);
        await world.GraphsBuiltAsync(21);
        Assert.Equal(Rows + 600, (await world.KeysAsync(21)).Count);
    }

    /// <summary>A thousand rows whose graph has been saved, or could not be.</summary>
    private static async Task<World> SavedAsync(bool isStoreAway = false)
    {
        var world = await World.ReadyAsync(options: s_options);
        world.Files.IsAway = key => isStoreAway && key == s_path;
        world.Insert(10, [.. Enumerable.Range(0, Rows).Select(i => (long)i)]);
        world.Tick(11);
        await world.GraphsBuiltAsync(11);
        await world.Time.ArmedAsync(s_options.GraphSaveInterval);
        world.Time.Advance(s_options.GraphSaveInterval);
        await world.Journal.WaitAsync(isStoreAway ? 6015 : 6014);
        return world;
    }

    private static async Task SpoilAsync(World world, string flaw)
    {
        var bytes = (await world.Objects.GetAsync(s_path, default)).ToArray();
        var (kind, graph) = GrowingGraphFile.Decode(bytes, new SegmentId(1), s_path);
        Assert.Equal((Rows, MetricType.L2), (graph.Rows, kind.Metric));
        var spoiled = flaw switch
        {
            "missing" => null,
            "damaged" => [.. bytes[..^30], .. new byte[30]],
            "of other rows" => Encoded(kind, graph with { Checksum = graph.Checksum + 1 }),
            "of more rows than there are" => Encoded(kind, graph with { Rows = 10 * Rows }),
            "of another metric" => Encoded(kind with { Metric = MetricType.IP }, graph),
            _ => bytes,
        };
        await world.Objects.DeleteAsync(s_path, default);
        if (spoiled is not null)
        {
            await world.Objects.PutAsync(s_path, new ReadOnlySequence<byte>(spoiled), PutCondition.Always, default);
        }
    }

    private static byte[] Encoded(GraphKind kind, GrowingGraph graph) =>
        GrowingGraphFile.Encode(new SegmentId(1), kind, graph).ToArray();
}
