using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Writing;

namespace MiniMilvus.Woodpecker.Tests;

public sealed partial class FlushRateTests
{
    private const int Budget = 20;

    [Fact]
    [Trait("Speed", "Slow")]
    public void Single_writer_of_a_new_log_never_waits_and_its_segments_stay_short() => Pump.Run(async () =>
    {
        const int Count = 20_000;
        var world = await OpenWithBudgetAsync(new WoodpeckerOptions().FlushBudget);
        Assert.Equal(Count, await BurstAsync(world, Count));
        Assert.Equal(0, world.Elapsed);
        Assert.Equal(Count / FlushRateLimiter.BlocksPerSegment, world.Writer.Confirmed.Segment);
        Assert.Equal(Enumerable.Range(0, Count), await TestLog.ReadAsync(world.Log, LogPosition.Beginning, world.Writer.Confirmed));
    });

    [Theory, InlineData(Interval), InlineData(0)]
    public void Segments_stay_short_without_a_budget(int interval) => Pump.Run(async () =>
    {
        var world = await World.OpenAsync(interval, new() { SyncIntervalMax = TimeSpan.FromMilliseconds(interval), FlushBudget = 0 });
        for (var i = 0; i <= FlushRateLimiter.BlocksPerSegment; i++)
        {
            await (await world.Writer.EnqueueAsync(TestLog.Entry(i), Never)).Durable;
            await world.AdvanceAsync(Interval);
        }

        Assert.Equal(new LogPosition(1, 1), world.Writer.Confirmed);
    });

    [Fact]
    public void Steady_appends_cost_the_budget_and_one_put_per_interval() => Pump.Run(async () =>
    {
        var world = await OpenWithBudgetAsync();
        for (var at = 0; at < 10_000; at += 10)
        {
            await world.Writer.EnqueueAsync(TestLog.Entry(at), Never);
            await world.SettleAsync();
            await world.AdvanceAsync(10);
        }

        Assert.InRange(world.Puts - (10_000 / Interval), Budget, Budget + 1);
    });

    [Theory, InlineData(5, 5), InlineData(1000, Budget + 1)]
    public void Idle_time_refills_the_budget_up_to_its_size(int intervals, int expected) => Pump.Run(async () =>
    {
        var world = await OpenWithBudgetAsync();
        Assert.Equal(Budget + 1, await BurstAsync(world));
        await world.AdvanceAsync(intervals * Interval);
        Assert.Equal(expected, await BurstAsync(world));
    });

    [Fact]
    public void Appends_during_a_put_share_the_next_one() => Pump.Run(async () =>
    {
        var world = await OpenWithBudgetAsync();
        var released = new TaskCompletionSource();
        world.Objects.Delay = released.Task;
        var last = Task.CompletedTask;
        for (var i = 0; i < 10; i++)
        {
            last = (await world.Writer.EnqueueAsync(TestLog.Entry(i), Never)).Durable;
            await world.SettleAsync();
        }

        await world.Time.ArmedAsync(TimeSpan.FromMilliseconds(Interval)); // For a put that takes longer than the interval.
        released.SetResult();
        await last;
        Assert.Equal((2, 0), (world.Puts, world.Elapsed));
    });

    [Theory, InlineData(true), InlineData(false)]
    [Trait("Speed", "Slow")]
    public void Restarts_neither_refill_nor_empty_the_budget(bool stopsCleanly) => Pump.Run(async () =>
    {
        var world = await OpenWithBudgetAsync(5000);
        foreach (var count in new[] { 2500, 0, 0, 500 })
        {
            Assert.Equal(count, await BurstAsync(world, count));
            await (stopsCleanly ? world.Writer.DisposeAsync() : default);
            await world.RestartAsync();
        }

        Assert.Equal(1999, await BurstAsync(world)); // The flush that began a segment is charged again.
    });

    [Fact]
    public void Restart_charges_no_more_flushes_than_a_segment_can_hold() => Pump.Run(async () =>
    {
        var world = await OpenWithBudgetAsync(5000);
        var entries = Enumerable.Repeat<ReadOnlyMemory<byte>>(TestLog.Entry(0), 6000).ToList();
        await (await world.Writer.AppendBatchAsync(entries, isRefusable: true, Never))[^1].Durable;
        await world.RestartAsync();
        Assert.Equal(5001 - FlushRateLimiter.BlocksPerSegment, await BurstAsync(world));
    });

    [Fact]
    public void Clock_that_is_set_back_costs_at_most_the_budget() => Pump.Run(async () =>
    {
        var world = await OpenWithBudgetAsync();
        await BurstAsync(world);
        await world.RestartAsync();
        world.Time.WallStep = TimeSpan.FromDays(-365);
        await world.RestartAsync();
        await world.AdvanceAsync(5 * Interval);
        Assert.Equal(5, await BurstAsync(world));
    });

    [Fact]
    public void Spent_budget_is_logged_once_until_half_of_it_is_refilled() => Pump.Run(async () =>
    {
        var world = await OpenWithBudgetAsync();
        foreach (var (idleIntervals, warnings) in new[] { (0, 1), (3, 1), (Budget, 2) })
        {
            await world.AdvanceAsync(idleIntervals * Interval);
            await BurstAsync(world);
            Assert.Equal(warnings, world.Logger.Lines.Count(line => line.Contains("budget is spent", StringComparison.Ordinal)));
        }
    });

    [Fact]
    public void Metric_reports_the_budget_of_each_open_log() => Pump.Run(async () =>
    {
        var (world, name, found) = (await OpenWithBudgetAsync(), nameof(Metric_reports_the_budget_of_each_open_log), new List<long>());
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, l) =>
        {
            if (instrument.Name == "minimilvus_woodpecker_flush_budget")
            {
                l.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) => found.AddRange(Equals(name, tags[0].Value) ? [value] : []));
        listener.Start();
        await world.Log.CreateAsync(name, Never);
        var writer = await world.Log.OpenWriterAsync(name, new Term(1), Never);
        await TestLog.AppendAsync(writer, 0);
        listener.RecordObservableInstruments();
        await world.AdvanceAsync(Interval);
        listener.RecordObservableInstruments();
        await writer.DisposeAsync();
        listener.RecordObservableInstruments();
        Assert.Equal([Budget - 1, Budget], found);
    });

    private static Task<World> OpenWithBudgetAsync(int budget = Budget) =>
        World.OpenAsync(Interval, World.Options(Interval) with { FlushBudget = budget });

    /// <summary>Appends one entry at a time until one has to wait for the interval, and returns how many did not.</summary>
    private static async Task<int> BurstAsync(World world, int countMax = 10_000)
    {
        for (var count = 0; count < countMax; count++)
        {
            var durable = (await world.Writer.EnqueueAsync(TestLog.Entry(count), Never)).Durable;
            await world.SettleAsync(until: durable);
            if (!durable.IsCompletedSuccessfully)
            {
                await world.AdvanceAsync(Interval);
                Assert.True(durable.IsCompletedSuccessfully);
                return count;
            }
        }

        return countMax;
    }

    private sealed class RecordingLogger : ILogger
    {
        public List<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Add(formatter(state, exception));
    }
}
