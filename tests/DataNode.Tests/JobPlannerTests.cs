using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Planning;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Segments.Compaction;

namespace MiniMilvus.DataNode.Tests;

public sealed class JobPlannerTests
{
    private static readonly Timestamp Now = Timestamp.FromUnixMilliseconds(1_000_000);
    private static readonly IndexRecord Hnsw =
        new() { Id = 9, Name = "v", Field = FakeLog.Vector, IndexType = "HNSW", Metric = MetricType.L2 };

    [Theory]
    [InlineData(199, 0, "index 1")]
    [InlineData(200, 0, "compact 1 in 60 s, index 1")]
    [InlineData(500, 0, "compact 1")]
    [InlineData(350, 150, "compact 1")]
    [InlineData(300, 500, "compact 1 in 60 s, index 1 in 30 s")]
    [InlineData(950, 50, "compact 1 in 60 s, index 1 in 30 s")]
    [InlineData(0, 1000, "index 1 in 30 s")]
    [InlineData(1000, 0, "compact 1")]
    public void Dead_rows_decide_between_purging_and_indexing(int purgeable, int retained, string expected) => Assert.Equal(
        expected, Describe(Shard(Segment(1, 1000, purgeable) with { Retained = retained, MissingIndexes = [Hnsw] })));

    [Fact]
    public void Purge_waits_for_a_pause_in_the_deletes_but_not_forever()
    {
        var worn = Segment(1, 1000, 300);
        Assert.Equal("compact 1", Describe(Shard(worn) with { LastDeleteAt = Now.Minus(TimeSpan.FromMinutes(1)) }));
        Assert.Equal("compact 1", Describe(Shard(worn with { WornAt = Now.Minus(TimeSpan.FromMinutes(10)) })));
    }

    [Fact]
    public void Purge_takes_only_much_smaller_segments_along() =>
        Assert.Equal("compact 1 2", Describe(Shard(Segment(1, 1000, 500), Segment(2, 100), Segment(3, 300))));

    [Fact]
    public void More_waste_is_purged_first()
    {
        var other = Segment(2, 1000, 900);
        other = other with { Record = other.Record with { Partition = new(12) } };
        Assert.Equal("compact 2, compact 1", Describe(Shard(Segment(1, 1000, 500), other)));
    }

    [Fact]
    public void Further_flushes_do_not_postpone_a_merge()
    {
        var later = Now.Plus(TimeSpan.FromSeconds(50));
        var shard = Shard(Segment(1, 10), Segment(2, 10), Segment(3, 10), new(Segment(4, 10).Record with { MaxTick = later }));
        Assert.Equal("compact 1 2 3 4 in 10 s", Describe(shard with { Now = later }));
    }

    [Fact]
    public void Output_that_holds_its_inputs_is_indexed_first_unless_it_is_empty_or_must_be_erased()
    {
        var output = Segment(2, 1000, 900) with { MissingIndexes = [Hnsw] };
        output = output with { Record = output.Record with { CompactedFrom = [new(7)] } };
        Assert.Equal("index 2, index 1", Describe(Shard(Segment(1, 10) with { MissingIndexes = [Hnsw] }, output) with { IsLoaded = true }));
        Assert.Equal("compact 2", Describe(Shard(output with { Purgeable = 1000 }) with { IsLoaded = true }));
        Assert.Equal("compact 2", Describe(Shard(output with { MustErase = true }) with { IsLoaded = true }));
    }

    [Theory]
    [InlineData(3, "compact 1 2 3 in 60 s, index 1, index 2, index 3")]
    [InlineData(5, "compact 1 2 3 4, index 5")]
    public void Merge_that_fills_a_segment_starts_at_once_and_its_inputs_are_not_indexed(int count, string expected) => Assert.Equal(
        expected, Describe(Shard([.. Enumerable.Range(1, count).Select(id => Segment(id, 260_000) with { MissingIndexes = [Hnsw] })])));

    [Fact]
    public void Output_gets_its_postings_before_the_graph_that_triggers_its_handoff()
    {
        var postings = Hnsw with { Id = 10 };
        var output = new SegmentCounts(Segment(2, 1000).Record with { CompactedFrom = [new(7)] }) { MissingIndexes = [Hnsw, postings] };
        var jobs = JobPlanner.Plan(Shard(output) with { IsLoaded = true, IsInverted = postings.Equals }, new(), wasteMin: 1);
        Assert.Equal([postings, Hnsw], jobs.OrderByDescending(job => job.Priority).Select(job => ((Job.BuildIndex)job).Index));
    }

    [Theory]
    [InlineData(1000, false, 10, 10)]
    [InlineData(0, true, 10, 10)]
    [InlineData(99, false, 10, 0)]
    [InlineData(1000, false, 3600, 0)]
    public void Manual_compaction_waits_for_a_short_retention_instead_of_copying_many_deleted_rows(
        int retained, bool awaitsCount, int retentionSeconds, int expectedSeconds)
    {
        var replaced = Segment(1, 1000) with { Retained = retained, AwaitsCount = awaitsCount };
        var unplanned = Segment(3, 1000) with { Retained = 1000 };
        var shard = Shard(replaced, Segment(2, 1000), unplanned) with { Retention = TimeSpan.FromSeconds(retentionSeconds) };
        var plan = new CompactionPlan(replaced.Record.Channel, new(11), [new(1), new(2)], CompactionPlanState.Executing, SegmentId.None);

        var dueAt = JobPlanner.ManualTime(shard, plan, Now, new CompactionOptions(), wasteMin: 100_000);

        Assert.Equal(Now.Plus(TimeSpan.FromSeconds(expectedSeconds)), Timestamp.Later(Now, dueAt));
    }

    private static ShardCounts Shard(params SegmentCounts[] segments) =>
        new([.. segments], Now) { LastDeleteAt = Now, Retention = TimeSpan.FromSeconds(10) };

    private static SegmentCounts Segment(long id, long rows, long purgeable = 0) => new(new SegmentRecord
    {
        Id = new(id), Collection = new(10), Partition = new(11), Channel = VChannel.Of(World.PChannel, new(10), 0),
        State = SegmentState.Flushed, Rows = rows, Bytes = 1000 * rows, MaxTick = Now,
    }) { Purgeable = purgeable, WornAt = Now };

    private static string Describe(ShardCounts shard) => string.Join(", ",
        JobPlanner.Plan(shard, new CompactionOptions(), wasteMin: 1).OrderByDescending(job => job.Priority).Select(job =>
            (job is Job.Compact c ? $"compact {string.Join(' ', c.Plan.Inputs.Select(s => s.Id))}"
                : $"index {((Job.BuildIndex)job).Segment.Id}")
            + (job.DueAt > shard.Now ? $" in {(job.DueAt.UnixMilliseconds - shard.Now.UnixMilliseconds) / 1000} s" : "")));
}
