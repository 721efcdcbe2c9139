using System.Text;
using MiniMilvus.Course.Checking;
using MiniMilvus.Course.Replays;
using MiniMilvus.Course.Tests.OtherDesign;

namespace MiniMilvus.Course.Tests;

/// <summary>The replays of chapters 1 to 8 show the true state, whatever the learner's format.</summary>
public sealed class DrawingTests
{
    private static readonly Step s_a = new(Act.Insert, Key: "a"), s_b = new(Act.Insert, Key: "b");

    /// <summary>The other design, with records that do not contain their messages as text.</summary>
    private static readonly Type[] s_opaque =
        [typeof(HexFile), typeof(TwoStepTakeover), typeof(FilePerRecord), typeof(HexObjects), typeof(PatientQuorum)];

    [Fact]
    public void Acknowledged_row_without_a_sync_is_cached_and_is_lost_at_the_power_cut()
    {
        var steps = Play(1, Parts.Starter, s_a, new(Act.PowerCut));
        var acknowledged = steps.First(step => step.Log is [{ IsAcknowledged: true }]);
        Assert.Equal(CellState.Pending, acknowledged.Log[0].State);
        Assert.Equal(("t1 insert a Cached", ""), (Show(acknowledged, "page cache"), Show(acknowledged, "disk")));
        Assert.Equal(CellState.Lost, steps.First(step => step.IsFault).Log[0].State);
    }

    [Fact]
    public void Torn_record_of_an_unknown_format_is_drawn_until_recovery_removes_it()
    {
        const int TornTail = 82;
        var steps = Play(1, s_opaque, s_a, s_b with { Events = 4 }, new(Act.PowerCut, Variant: TornTail), s_a);
        Assert.Equal("t1 insert a Durable, t2 insert b Torn", Show(steps.First(step => step.IsFault), "disk"));
        Assert.Equal("t1 insert a Durable, t3 insert a Durable", Show(steps[^1], "disk"));
    }

    [Theory]
    [InlineData(6, "disk", "fence Fence, t1 insert a Durable, t2 insert b Unused")]
    [InlineData(7, "bucket", "t1 insert a Durable, t2 insert b Unused, fence Fence")]
    [InlineData(8, "store 2", "t1 insert a Durable, fence Fence")]
    public void Fence_is_drawn_and_a_late_record_is_not_part_of_the_log(int chapter, string panel, string expected) =>
        Assert.Equal(expected, Show(Play(chapter, s_opaque, s_a, new(Act.TakeOver), s_b with { Act = Act.InsertAtOldServer })[^1], panel));

    [Fact]
    public void Record_is_durable_on_two_stores_and_missing_on_the_third()
    {
        var steps = Play(8, Parts.Solution, new(Act.LoseRequest, Link.Store1), s_a);
        Assert.Equal("store 1", steps.First(step => step.IsFault).InFlight.Single(message => message.Delivery == Delivery.Lost).To);
        Assert.Equal(CellState.Pending, steps.First(step => Show(step, "store 2") == "t1 insert a Durable").Log[0].State);
        var second = steps.First(step => Show(step, "store 3") == "t1 insert a Durable");
        Assert.Equal((CellState.Durable, "t1 insert a Missing"), (second.Log[0].State, Show(second, "store 1")));
    }

    [Fact]
    public void Paused_server_keeps_its_messages_and_a_dead_one_does_not()
    {
        var faults = Play(6, Parts.Solution, s_a with { Events = 1 }, new(Act.Pause), new(Act.Kill)).Where(step => step.IsFault).ToList();
        Assert.True(faults[0] is { States: [{ IsPaused: true, IsDown: false }], InFlight: [{ Delivery: Delivery.Stalled }] });
        Assert.True(faults[1] is { States: [{ IsPaused: false, IsDown: true }], InFlight: [] });
    }

    [Fact]
    public void Handoff_moves_rows_to_a_sealed_segment_where_deletes_reach_them()
    {
        var steps = Play(5, Parts.Solution, s_a, new(Act.Flush), s_b, new(Act.Delete, Key: "a"), new(Act.Search));
        Assert.Equal(["", "t1 insert a Unused", "t1 insert a Durable"], steps.Select(step => Show(step, "bucket")).Distinct());
        Assert.Equal("row a Deleted, row b Memory", Show(steps[^1], "query node"));
        Assert.Equal([StripKind.Sealed, StripKind.Growing], steps[^1].Panels![0].Strips.Select(strip => strip.Kind));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    public void Acknowledged_write_of_a_correct_design_is_never_drawn_as_unsafe(int chapter)
    {
        var seeds = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 300 : 8;
        foreach (var seed in Enumerable.Range(1, seeds))
        {
            var schedule = Chapter.Get(chapter).Schedule(seed).TakeWhile(step => step.Act is not (Act.Damage or Act.Drill));
            var cells = Play(chapter, chapter == 5 ? Parts.Solution : s_opaque, [.. schedule]).SelectMany(step => step.Log);
            Assert.False(cells.Any(cell => cell is { IsAcknowledged: true, State: CellState.Pending or CellState.Lost }), $"seed {seed}");
        }
    }

    private static IReadOnlyList<ReplayStep> Play(int chapter, IReadOnlyList<Type> types, params Step[] schedule)
    {
        var progress = new Progress { ThreadId = Environment.CurrentManagedThreadId };
        var world = Chapter.Get(chapter).CreateWorld(new(new(types, n => n == chapter), progress, IsStory: false, IsTraced: true));
        world.Start();
        Array.ForEach(schedule, world.Play);
        Assert.True(world.Failure is null || types == Parts.Starter, $"{world.Failure}");
        return world.Trace.ToReplay("").Steps;
    }

    private static string Show(ReplayStep step, string title) => string.Join(", ", step.Panels!.Single(panel => panel.Title == title)
        .Strips.SelectMany(strip => strip.Blocks).Select(block => $"{block.Text} {block.State}"));

    private static string ToHex(string record) => Convert.ToHexString(Encoding.ASCII.GetBytes(record));

    private static async Task<IReadOnlyList<string>> FromHexAsync(Task<IReadOnlyList<string>> records) =>
        [.. (await records).Select(record => Encoding.ASCII.GetString(Convert.FromHexString(record)))];

    private sealed class HexFile(Disk disk, string name) : IRecordFile
    {
        private readonly FramedFile _file = new(disk, name);

        public Task<IReadOnlyList<string>> RecoverAsync() => FromHexAsync(_file.RecoverAsync());

        public Task AppendAsync(string record) => _file.AppendAsync(ToHex(record));
    }

    private sealed class HexObjects(Bucket bucket) : IObjectSegments
    {
        private readonly MarkerObjects _objects = new(bucket);

        public Task AppendAsync(string segment, int index, string record) => _objects.AppendAsync(segment, index, ToHex(record));

        public Task<int> FenceAsync(string segment) => _objects.FenceAsync(segment);

        public Task<IReadOnlyList<string>> ReadAsync(string segment, int length) => FromHexAsync(_objects.ReadAsync(segment, length));

        public Task DeleteAsync(string segment, int length) => _objects.DeleteAsync(segment, length);
    }
}
