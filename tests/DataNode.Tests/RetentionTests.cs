using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Compaction;

namespace MiniMilvus.DataNode.Tests;

/// <summary>What is deleted for good has been deleted for the retention time, whatever happened to the oracle's clock.</summary>
public sealed class RetentionTests
{
    private static readonly TimeSpan s_day = TimeSpan.FromDays(1);
    private readonly ManualTime _time = new();
    private Timestamp _now = Timestamp.FromUnixMilliseconds(1_800_000_000_000);

    [Fact]
    public void Retention_is_not_shortened_if_the_clock_jumps_ahead()
    {
        var horizon = new RetentionHorizon(s_day, _time);
        var deleted = _now;
        Assert.True(horizon.At(_now) < deleted);
        Pass(TimeSpan.FromHours(1));
        _now = _now.Plus(Ticks(s_day * 365));
        Assert.True(horizon.At(_now) < deleted, "a year passed on the wall and an hour in truth");
        Pass(TimeSpan.FromHours(22));
        Assert.True(horizon.At(_now) < deleted, "23 hours passed");
        Pass(TimeSpan.FromHours(1));
        Assert.True(horizon.At(_now) >= deleted, "a day passed");
    }

    [Fact]
    public void Rows_deleted_after_a_clock_jump_are_purged_one_retention_time_later()
    {
        var horizon = new RetentionHorizon(s_day, _time);
        horizon.At(_now);
        _now = _now.Plus(Ticks(s_day * 365));
        horizon.At(_now);
        var deleted = _now;
        Pass(s_day - TimeSpan.FromMinutes(1));
        Assert.True(horizon.At(_now) < deleted);
        Pass(TimeSpan.FromMinutes(1));
        Assert.True(horizon.At(_now) >= deleted);
    }

    private static ulong Ticks(TimeSpan span) => (ulong)span.TotalMilliseconds << Timestamp.LogicalBits;

    private void Pass(TimeSpan by)
    {
        _time.Advance(by);
        _now = _now.Plus(Ticks(by));
    }
}
