using System.Numerics;
using MiniMilvus.Course.Playground;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Tests;

/// <summary>The book's front page without a browser. All times are simulated.</summary>
public sealed class PipelineTests
{
    private static readonly Vector2 s_query = new(420, 220);

    /// <summary>Not created in the constructor, where xunit has another synchronization context than in the test.</summary>
    private Pipeline Running => field ??= new(s_query);

    [Fact]
    public void First_frame_has_every_stage_and_a_fresh_row_that_only_the_tail_scan_finds()
    {
        var (on, off) = (Advance(0), Advance(0, scansTail: false));
        Assert.InRange(on.Segments.Length, 4, 5);
        Assert.Contains(on.Log, cell => cell.State == CellState.Pending);
        Assert.Contains(on.Segments[^1].Points, row => row.Links.Count > 0);
        Assert.Empty(on.Missed);
        Assert.NotEmpty(off.Missed);
        Assert.Equal(on.Hits.Except(off.Hits), off.Missed);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(400, 300)]
    [InlineData(9_000, -5)]
    public void Without_the_tail_scan_a_fresh_row_is_missed_every_few_seconds_and_with_it_never(int x, int y)
    {
        var (query, waitedMs) = (new Vector2(x, y), 0);
        for (var i = 0; i < 300; i++)
        {
            Assert.Empty(Running.Advance(200, query, scansTail: true).Missed);
            var frame = Running.Advance(0, query, scansTail: false);
            Assert.All(frame.Missed, label => Assert.Empty(frame.Segments[^1].Points.Single(row => row.Label == label).Links));
            waitedMs = frame.Missed.Length > 0 ? 0 : waitedMs + 200;
            Assert.InRange(waitedMs, 0, 6_000);
        }
    }

    [Fact]
    public void Power_cut_at_any_moment_loses_exactly_the_unacknowledged_writes()
    {
        var (random, jobs) = (new Random(1), new HashSet<string?>());
        for (var i = 0; i < 100; i++)
        {
            var before = Advance(random.Next(6_000));
            jobs.Add(before.Job);
            Running.CutPower();
            var after = Advance(0);
            Assert.Empty(after.Segments);
            Assert.NotEmpty(after.Outage!.Lost);
            var pending = before.Log.Where(cell => cell is { State: CellState.Pending, IsDelete: false });
            Assert.Equal(pending.Select(cell => cell.Row), after.Outage.Lost);
            for (var waits = 0; after.Segments is []; waits++)
            {
                Assert.InRange(waits, 0, 50);
                Running.CutPower();
                after = Advance(100);
            }

            Assert.Equal(LiveRows(before), LiveRows(after));
            Assert.Equal(after.Outage!.Acknowledged, after.Outage.Recovered);
        }

        Assert.Equal([null, "compacting", "handing off", "sealing"], jobs.Order());
    }

    [Fact]
    public void Nothing_grows_in_an_hour()
    {
        for (var i = 0; i < 360; i++)
        {
            var frame = Advance(10_000);
            Assert.InRange(LiveRows(frame).Length, Pipeline.RowsMax - 10, Pipeline.RowsMax + 10);
            Assert.InRange(Replay.ToJson(frame).Length, 1, 30_000);
            Assert.InRange(frame.Segments.Length, 2, 5);
            Assert.InRange(Running.Machine.Keys.Count(), 1, 15);
            Assert.InRange(Running.Machine.Disk.Bytes, 1, 4_000);
        }
    }

    private static string[] LiveRows(Frame frame) =>
        [.. frame.Segments.SelectMany(segment => segment.Points).Where(row => !row.IsDeleted).Select(row => row.Label).Order()];

    private Frame Advance(int milliseconds, bool scansTail = true) => Running.Advance(milliseconds, s_query, scansTail);
}
