using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;

namespace MiniMilvus.Storage.Tests.Compaction;

public sealed class CompactionPlannerTests
{
    private static readonly CompactionOptions Options =
        new() { SegmentBytesMax = 1000, SegmentRowsMax = 100, SegmentsMin = 3, SegmentsMax = 5 };

    [Fact]
    public void Plans_keep_to_the_bounds_and_never_share_a_segment_nor_mix_what_must_be_apart()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var segments = Enumerable.Range(1, random.Next(1, 40))
                .Select(id => Segment(id, random.Next(1, 1400), random.Next(1, 140), $"p_1v{random.Next(2)}", random.Next(2))).ToList();
            var worn = segments.Where(_ => random.Next(6) == 0).Select(s => s.Id).ToHashSet();
            var isForced = random.Next(2) == 0;
            var plans = CompactionPlanner.Plan(segments, Options, s => worn.Contains(s.Id), isForced).ToList();
            var used = plans.SelectMany(p => p.Inputs).Select(s => s.Id).ToList();
            Assert.Equal(used.Count, used.Distinct().Count());
            Assert.Subset(used.ToHashSet(), worn);
            foreach (var plan in plans)
            {
                Assert.InRange(plan.Inputs.Length, 1, Options.SegmentsMax);
                Assert.Single(plan.Inputs.Select(s => (s.Channel, s.Partition)).Distinct());
                Assert.True(
                    plan.Inputs.Length == 1
                        || (plan.Inputs.Sum(s => s.Bytes) <= Options.SegmentBytesMax
                            && plan.Inputs.Sum(s => s.Rows) <= Options.SegmentRowsMax));
                var isWorn = plan.Inputs.Any(s => worn.Contains(s.Id));
                var fill = plan.Inputs.Sum(s => Math.Max(s.Bytes / 1000.0, s.Rows / 100.0));
                Assert.True(
                    isWorn || plan.Inputs.Length >= 3
                        || (plan.Inputs.Length == 2 && (isForced || fill >= Options.CompactableProportion)),
                            $"seed {seed}: {plan.Inputs.Length} inputs that fill {fill}");
                Assert.All(
                    plan.Inputs, s => Assert.True(worn.Contains(s.Id) || (s.Bytes < 500 && s.Rows < 50),
                        $"seed {seed}: {s.Bytes} bytes and {s.Rows} rows are not small"));
            }
        }
    }

    [Fact]
    public void Segments_that_lost_many_rows_are_rewritten_together_as_far_as_they_fit()
    {
        var worn = Enumerable.Range(1, 7).Select(id => Segment(id, 400, 1, "p_1v0", 0)).ToList();
        var plans = CompactionPlanner.Plan(worn, Options, _ => true, isForced: false).ToList();
        Assert.Equal([2, 2, 2, 1], plans.Select(p => p.Inputs.Length));
    }

    // At 384 dimensions, an index file holds 1.18 million rows with M = 16 and 1.03 million with M = 32.
    [Theory, InlineData("16", 6), InlineData("32", 5)]
    public void No_more_rows_are_merged_than_fit_an_index_file(string m, int merged)
    {
        var vector = new FieldId(101);
        var collection = new CollectionRecord
        {
            Id = new CollectionId(1), Database = "db", Name = "c", State = DdlState.Created, Channels = [], Partitions = [],
            CreatedAt = Timestamp.Zero, UpdatedAt = Timestamp.Zero,
            Schema = new CollectionSchema
            {
                Name = "c", Fields = [new FieldSchema { Id = vector, Name = "v", Type = DataType.FloatVector, Dim = 384 }],
            },
            Indexes =
            [
                new IndexRecord
                {
                    Id = 2, Name = "v", Field = vector, IndexType = "HNSW",
                    Params = ImmutableSortedDictionary<string, string>.Empty.Add("M", m),
                },
            ],
        };
        var segments = Enumerable.Range(1, 6).Select(id => Segment(id, 1 << 20, 180_000, "p_1v0", 0));
        var plans = CompactionPlanner.Plan(segments, new CompactionOptions().For(collection), _ => false, isForced: true);
        Assert.Equal(merged, Assert.Single(plans).Inputs.Length);
    }

    [Fact]
    public void What_was_merged_to_the_full_is_not_planned_again()
    {
        var full = Segment(1, 900, 90, "p_1v0", 0);
        Assert.Empty(CompactionPlanner.Plan([full, Segment(2, 10, 1, "p_1v0", 0)], Options, _ => false, isForced: true));
    }

    [Fact]
    public void Segments_stay_few_and_rows_are_rewritten_few_times_however_many_flushes_come()
    {
        const int Flushes = 400; // together less than a full segment
        var options = Options with { SegmentRowsMax = Flushes * 3 };
        var segments = new List<SegmentRecord>();
        var (rewritten, most) = (0L, 0);
        for (var id = 1; id <= Flushes; id++)
        {
            segments.Add(Segment(id, 1, 1, "p_1v0", 0));
            foreach (var plan in CompactionPlanner.Plan([.. segments], options, _ => false, isForced: false))
            {
                var rows = plan.Inputs.Sum(s => s.Rows);
                rewritten += rows;
                segments.RemoveAll(plan.Inputs.Contains);
                segments.Add(Segment(Flushes + id, rows, rows, "p_1v0", 0));
            }

            most = Math.Max(most, segments.Count);
        }

        Assert.Equal(Flushes, segments.Sum(s => s.Rows));
        Assert.InRange(most, 1, 8);
        Assert.InRange(rewritten / (double)Flushes, 1, 12);
    }

    [Fact]
    public void Only_delete_files_before_the_first_young_one_are_applied_for_good()
    {
        DeleteFileRecord File(long id, long from, ulong tick) => new(id, new VChannel("p_1v0"), new CollectionId(1), "", 1,
            new LogPosition(0, from), new LogPosition(0, from + 10), new Timestamp(tick));
        var files = new[] { File(3, 20, 30), File(1, 0, 10), File(2, 10, 20) };
        Assert.Equal([1, 2], CompactionPlanner.Retained(files, new Timestamp(20)).Select(f => f.Id));
        Assert.Empty(CompactionPlanner.Retained(files, new Timestamp(9)));
        var segment = Segment(1, 1, 1, "p_1v0", 0) with { MinTick = new Timestamp(15), DeletesUntil = new LogPosition(0, 20) };
        Assert.Equal(
            [false, false, true], new[] { 1L, 2, 3 }.Select(id => CompactionPlanner.Concerns(files.Single(f => f.Id == id), segment)));
    }

    [Theory]
    [InlineData(1, 9, false), InlineData(1, 10, true), InlineData(12, 13, true), InlineData(20, 30, true), InlineData(21, 30, false)]
    public void Delete_file_concerns_segments_that_may_have_its_keys(long first, long last, bool isConcerned)
    {
        var file = new DeleteFileRecord(
            1, new VChannel("p_1v0"), new CollectionId(1), "", 1, default, new LogPosition(0, 9), new Timestamp(9));
        var segment = Segment(1, 1, 1, "p_1v0", 0) with { Keys = new KeyRange(10, 20) };
        Assert.Equal(isConcerned, CompactionPlanner.Concerns(file with { Keys = new KeyRange(first, last) }, segment));
        Assert.True(CompactionPlanner.Concerns(file, segment));
        Assert.True(CompactionPlanner.Concerns(file with { Keys = new KeyRange(first, last) }, segment with { Keys = null }));
    }

    private static SegmentRecord Segment(long id, long bytes, long rows, string channel, long partition) => new()
    {
        Id = new SegmentId(id), Collection = new CollectionId(1), Partition = new PartitionId(partition), Channel = new VChannel(channel),
            State = SegmentState.Flushed, Bytes = bytes, Rows = rows,
    };
}
