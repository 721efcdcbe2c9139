using MiniMilvus.Core.Catalog;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Host.Tests;

/// <summary>How the limits of the parts fit into the memory of a small machine.</summary>
public sealed class MemorySharesTests
{
    private const long MiB = 1 << 20;

    [Fact]
    public void The_process_may_keep_four_fifths_of_what_there_is_unless_a_setting_says_otherwise()
    {
        Assert.Equal(800 * MiB, MemoryShares.BytesMax(new HostOptions(), 1000 * MiB));
        Assert.Equal(300 * MiB, MemoryShares.BytesMax(new HostOptions { MemoryBytesMax = 300 * MiB }, 1000 * MiB));
    }

    [Theory]
    [InlineData(0, 384, 128)]
    [InlineData(0, 6144, 2048)]
    [InlineData(396, 8192, 200)]
    [InlineData(32, 8192, 64)]
    [InlineData(8192, 384, 128)]
    public void One_call_fits_both_the_heap_and_the_memory_limit(long limit, long heap, long expected) =>
        Assert.Equal(expected * MiB, MemoryShares.CallBytesMax(new HostOptions { MemoryBytesMax = limit * MiB }, heap * MiB));

    [Fact]
    public void On_a_small_machine_the_parts_together_stay_within_the_whole()
    {
        var whole = 384 * MiB;
        var fitted = MemoryShares.Fit(new HostOptions(), whole);
        var (query, data) = (fitted.QueryNode, fitted.DataNode);
        Assert.True(query.GrowingBytesMax + data.BufferBytesMax + fitted.StreamingNode.TailBufferBytes <= whole * 2 / 3);
        Assert.True(data.BufferBytesMax >= fitted.StreamingNode.SegmentBytesMax, "a segment must fit into the buffers");
        Assert.True(data.SealPressureBytes < data.BufferBytesMax, "seals must be asked for before the buffers are full");
        Assert.True(fitted.Coordinator.CollectionsMax * 11_000L <= whole / 2, "the catalog must fit too");
    }

    [Theory, InlineData(16), InlineData(64), InlineData(128), InlineData(768)]
    public void On_a_small_machine_the_graph_of_a_full_segment_takes_a_quarter_at_most(int dimension)
    {
        var whole = 384 * MiB;
        var fitted = MemoryShares.Fit(new HostOptions(), whole);
        var graphBytesPerRow = Array.MaxLength / IndexFileRows.MaxOf(dimension, m: 16);
        Assert.InRange(GraphBytes(fitted.StreamingNode.SegmentRowsMax, fitted.StreamingNode.SegmentBytesMax), whole / 20, whole / 4);
        Assert.InRange(GraphBytes(fitted.DataCoord.SegmentRowsMax, fitted.DataCoord.SegmentBytesMax), whole / 20, whole / 4);

        long GraphBytes(long rowsMax, long bytesMax) => graphBytesPerRow * Math.Min(rowsMax, bytesMax / (dimension * sizeof(float)));
    }

    [Fact]
    public void On_a_large_machine_nothing_changes()
    {
        var usual = new HostOptions();
        Assert.Equal(usual, MemoryShares.Fit(usual, 64L << 30));
    }

    [Fact]
    public void A_limit_that_was_set_stays()
    {
        var set = new HostOptions();
        set = set with { QueryNode = set.QueryNode with { GrowingBytesMax = 3L << 30 } };
        Assert.Equal(3L << 30, MemoryShares.Fit(set, 384 * MiB).QueryNode.GrowingBytesMax);
    }

    [Theory]
    [InlineData("QueryNode:SealedBytesMax", "8589934592")]
    [InlineData("DataCoord:Segment:MaxSize", "1073741824")]
    public void So_does_one_that_was_set_to_its_default(string key, string value)
    {
        var before = MemoryShares.Fit(new HostOptions(), 384 * MiB);
        var after = MemoryShares.Fit(Settings.Load(new Dictionary<string, string?> { [key] = value }, null).Options, 384 * MiB);
        Assert.NotEqual(
            (before.QueryNode.SealedBytesMax, before.DataCoord.SegmentBytesMax),
            (after.QueryNode.SealedBytesMax, after.DataCoord.SegmentBytesMax));
        Assert.Contains(long.Parse(value), new[] { after.QueryNode.SealedBytesMax, after.DataCoord.SegmentBytesMax });
    }
}
