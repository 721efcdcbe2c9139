namespace MiniMilvus.Experiments.Tests;

/// <summary>Fake servers whose latency is a function of the virtual time.</summary>
public sealed class WarmUpTests : ReportFixture
{
    private const int SecondsMax = 30;
    private readonly VirtualClock _clock = new();
    private readonly Random _random = new(1);
    private Func<double, double> _compiled = _ => 0;

    [Fact]
    public async Task Warm_server_needs_only_two_windows()
    {
        Assert.True(await WarmUpAsync(_ => 2 + _random.NextDouble()));
        Assert.InRange(_clock.Now, 1.9, 2.1);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public async Task Slow_start_of_one_path_is_waited_out_even_if_only_its_tail_is_slow(int every)
    {
        Assert.True(await WarmUpAsync(_ => 2, request => request.Index % every == 0 ? 2 + (100 * Math.Exp(-_clock.Now / 1.5)) : 2));
        Assert.InRange(_clock.Now, 6, 15);
    }

    [Fact]
    public async Task Plateau_while_the_compiler_is_busy_is_not_stable()
    {
        _compiled = time => 500 * Math.Min(time, 10);
        Assert.True(await WarmUpAsync(_ => _clock.Now < 10 ? 8 : 2));
        Assert.InRange(_clock.Now, 10, 20);
    }

    [Fact]
    public async Task Server_that_rejects_every_request_is_given_up_at_the_limit()
    {
        Assert.False(await WarmUpAsync(_ => null));
        Assert.InRange(_clock.Now, SecondsMax, SecondsMax + 1);
    }

    [Fact]
    public async Task Latency_that_keeps_doubling_is_not_stable() =>
        Assert.False(await WarmUpAsync(_ => Math.Pow(2, _clock.Now - 20)));

    [Fact]
    public async Task Growing_data_and_bursts_of_compilation_do_not_prolong_the_warm_up()
    {
        _compiled = time => (500 * Math.Min(time, 10)) + (400 * Math.Floor(time / 2));
        Assert.True(await WarmUpAsync(_ => _clock.Now));
        Assert.InRange(_clock.Now, 10, 14);
    }

    [Fact]
    public async Task Unstable_warm_up_is_named_in_the_report_and_in_the_plot()
    {
        var log = new RunLog();
        var trial = new Trial(new Latency(), new(Backends.Local), 1, new() { WarmUpSecondsMax = 5 }, null!, log) { Clock = _clock };
        Assert.DoesNotContain("did not stabilize", PageOf(Write(Noise(1), log.Complete(Record))));

        await _clock.DriveAsync(() => trial.WarmUpAsync(null, round => [LoadAsync(round, _ => Math.Exp(_clock.Now))], default));

        var folder = Write(Noise(1), log.Complete(Record));
        Assert.Contains("warm-up: not stable within its time limit in latency", PageOf(folder));
        Assert.Contains("did not stabilize on local", await File.ReadAllTextAsync(Path.Combine(folder, "latency.svg")));
    }

    private Task<bool> WarmUpAsync(params Func<Request, double?>[] paths) => _clock.DriveAsync(() =>
        new WarmUp(_clock, SecondsMax, () => Task.FromResult((long)_compiled(_clock.Now)))
            .RunAsync(round => Array.ConvertAll(paths, path => LoadAsync(round, path))));

    /// <param name="latencyMs">Null rejects the request.</param>
    private Task<LoadResult> LoadAsync(double seconds, Func<Request, double?> latencyMs) =>
        new OpenLoop(_clock, seed: 1).RunAsync(new(200, 0, seconds), async request =>
        {
            var ms = latencyMs(request);
            await _clock.SleepUntilAsync(_clock.Now + ((ms ?? 1) / 1000), default);
            return ms is not null;
        }, default);
}
