namespace MiniMilvus.Experiments.Tests;

/// <summary>The load generator against a fake server whose delays are known, in virtual time.</summary>
public sealed class OpenLoopTests
{
    private readonly VirtualClock _clock = new();
    private double _busyUntil;

    [Fact]
    public async Task Known_delay_is_measured_exactly_and_the_warm_up_is_left_out()
    {
        var load = await RunAsync(new(100, WarmUpSeconds: 2, Seconds: 10), r => RespondAtAsync(_clock.Now + (r.IsWarmUp ? 0.5 : 0.007)));
        Assert.Equal(1000, load.Responses.Count);
        Assert.All(load.Responses, response => Assert.Equal(7, response.LatencyMs, 6));
        Assert.Equal((100, false), (load.AchievedPerSecond, load.IsSaturated));
    }

    /// <summary>A closed loop would record one slow request in a thousand, and report a p99 of 1 ms.</summary>
    [Fact]
    public async Task Every_request_that_is_due_during_a_stall_counts_with_its_wait()
    {
        var load = await RunAsync(new(100, 0, Seconds: 10), _ => RespondAtAsync(_clock.Now is >= 4 and < 6 ? 6 : _clock.Now + 0.001));
        var latencies = load.Responses.Select(response => response.LatencyMs).ToList();
        Assert.Equal(200, latencies.Count(ms => ms > 1.001), tolerance: 1.0);
        Assert.Equal(1, Statistics.Percentile(latencies, 50)!.Value, 6);
        Assert.Equal(1000, Statistics.Percentile(latencies, 90)!.Value, tolerance: 20);
        Assert.Equal(1900, Statistics.Percentile(latencies, 99)!.Value, tolerance: 20);
    }

    [Fact]
    public async Task Request_that_waits_for_a_free_slot_is_timed_from_when_it_was_due()
    {
        var load = await RunAsync(new(OpenLoop.InFlightMax, 0, Seconds: 4), _ => RespondAtAsync(Math.Max(3, _clock.Now + 0.001)));
        Assert.Equal(4 * OpenLoop.InFlightMax, load.Responses.Count);
        Assert.Equal(1000, load.Responses[2 * OpenLoop.InFlightMax].LatencyMs, tolerance: 10);
        Assert.Equal(0, load.Late);
    }

    [Fact]
    public async Task Generator_that_falls_behind_counts_its_late_requests()
    {
        var load = await RunAsync(new(100, 0, Seconds: 3), request =>
        {
            _clock.Skip(request.Index == 50 ? 1 : 0);
            return Task.FromResult(true);
        });
        Assert.InRange(load.Late, 97, 100);
    }

    [Fact]
    public async Task Rate_above_the_capacity_is_reported_as_offered_and_achieved()
    {
        var load = await RunAsync(new(500, 0, Seconds: 4), _ => RespondAtAsync(_busyUntil = Math.Max(_busyUntil, _clock.Now) + 0.005));
        Assert.Equal(200, load.AchievedPerSecond, tolerance: 1);
        Assert.Equal((500, true), (load.Schedule.PerSecond, load.IsSaturated));
    }

    [Fact]
    public async Task Server_that_answers_everything_late_in_one_burst_is_saturated()
    {
        var load = await RunAsync(new(100, 0, Seconds: 2), _ => RespondAtAsync(8));
        Assert.Equal(25, load.AchievedPerSecond, tolerance: 0.1);
        Assert.True(load.IsSaturated);
    }

    [Fact]
    public async Task Backlog_of_the_lead_in_does_not_lower_the_measured_capacity()
    {
        var load = await RunAsync(new(500, 1, Seconds: 1), _ => RespondAtAsync(_busyUntil = Math.Max(_busyUntil, _clock.Now) + 0.005));
        Assert.Equal(200, load.AchievedPerSecond, tolerance: 1);
    }

    [Fact]
    public async Task Absurd_rate_ends_soon_and_still_measures_the_capacity()
    {
        var load = await RunAsync(new(1e9, 1, Seconds: 1), _ => RespondAtAsync(_busyUntil = Math.Max(_busyUntil, _clock.Now) + 0.001));
        Assert.Equal(1000, load.AchievedPerSecond, tolerance: 10);
        Assert.InRange(_clock.Now, 3, 3.1 + (OpenLoop.InFlightMax * 0.001));
    }

    [Fact]
    public async Task Stall_of_the_generator_itself_delays_requests_but_drops_none()
    {
        var load = await RunAsync(new(100, WarmUpSeconds: 1, Seconds: 1), request =>
        {
            _clock.Skip(request.Index == 0 ? 5 : 0);
            return Task.FromResult(true);
        });
        Assert.Equal(100, load.Responses.Count);
        Assert.All(load.Responses, response => Assert.InRange(response.LatencyMs, 2990, 4010));
    }

    [Fact]
    public async Task Rejected_requests_are_not_achieved()
    {
        var load = await RunAsync(new(100, 0, Seconds: 2), request => Task.FromResult(request.Index % 4 == 0));
        Assert.Equal(25, load.AchievedPerSecond);
    }

    [Fact]
    public async Task Error_ends_the_load_and_is_rethrown()
    {
        await Assert.ThrowsAsync<IOException>(
            () => RunAsync(new(100, 0, Seconds: 60), r => r.Index < 50 ? RespondAtAsync(0) : throw new IOException()));
        Assert.InRange(_clock.Now, 0.5, 0.6);
    }

    private Task<LoadResult> RunAsync(Schedule schedule, Func<Request, Task<bool>> send) =>
        _clock.DriveAsync(() => new OpenLoop(_clock, seed: 1).RunAsync(schedule, send, default));

    private async Task<bool> RespondAtAsync(double time)
    {
        await _clock.SleepUntilAsync(time, default);
        return true;
    }
}
