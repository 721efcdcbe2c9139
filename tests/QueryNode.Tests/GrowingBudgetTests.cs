using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Growing;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Q8: what a growing segment holds, its graphs too, is charged while it is here.</summary>
public sealed class GrowingBudgetTests
{
    [Fact]
    public async Task Graph_memory_is_charged_as_graphs_grow_and_released_with_the_rows()
    {
        var options = new QueryNodeOptions { GraphStepRows = 64 };
        using var metrics = new QueryNodeMetrics();
        var budget = new MemoryQuota(options.GrowingBytesMax);
        var builder = new GraphBuilder(new AtOnce(), 1, metrics, NullLogger.Instance);
        var segment = GrowingSegment.Create(
            new SegmentId(1), World.Partition, World.Schema, _ => new GrowingSearch(MetricType.L2, new()), options);
        var rows = World.Rows([.. Enumerable.Range(0, 200).Select(i => (long)i)]);
        segment.ChargeTo(budget);
        segment.RowMemory!.Add(rows.Bytes);
        segment.Append(rows, new Timestamp(10), rows.Bytes);
        Assert.Equal(rows.Bytes, budget.Used);

        using var stop = new CancellationTokenSource();
        builder.Offer(segment);
        var building = builder.RunAsync(stop.Token);
        Assert.Equal(8, segment.Vectors.Sum(v => v.UnindexedRows));
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => building);

        var graphs = segment.Vectors.Sum(v => v.IndexBytes);
        Assert.True(graphs > 0);
        Assert.Equal(rows.Bytes + graphs, budget.Used);
        segment.Retire();
        Assert.Equal(0, budget.Used);
        segment.ChargeGraphs();
        Assert.Equal(0, budget.Used);
    }

    /// <summary>
    /// Else it would be held until the next checkpoint, which never comes when nothing is written any more because the budget is full.
    /// </summary>
    [Fact]
    public void Delete_that_is_in_a_file_already_is_applied_and_not_charged()
    {
        var parts = BareShard.PartsOf(new QueryNodeOptions());
        var (log, budget, channel) = (new FakeLog(), parts.Growing, VChannel.Of(new PChannel("p"), World.Collection, 0));
        var shard = BareShard.Of(channel, parts);
        shard.Publish(parts.Resident(World.Rows([1, 2, 3]), new long[] { 10, 10, 10 }));
        var deletes = Enumerable.Range(1, 3).Select(key => new ScalarColumn<long>(World.Id, DataType.Int64, new long[] { key }))
            .Select(keys => log.Append(channel, 20, new DeleteBody(World.Collection, PartitionId.All, keys))).ToList();

        var reserved = budget.Charge(shard.BytesOf(deletes[0]));
        shard.TrimDeletes(deletes[2].Position); // the data node is ahead
        shard.Apply(deletes[0], reserved);
        reserved.Dispose();
        Assert.Equal(0, shard.BytesOf(deletes[1]));
        shard.Apply(deletes[1], budget.Charge());
        Assert.Equal((0, 0), (budget.Used, shard.Buffered.Length));
        Assert.Equal(2, Assert.Single(shard.Snapshot.Sealed).Deletes.Count);
        Assert.True(shard.BytesOf(deletes[2]) > 0);
    }

    private sealed class AtOnce : IComputePool
    {
        public Task<T> RunAsync<T>(Func<T> work, CancellationToken ct) => Task.FromResult(work());
    }
}
