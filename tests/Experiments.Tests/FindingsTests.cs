using MathNet.Numerics.Distributions;
using MiniMilvus.Freshness;

namespace MiniMilvus.Experiments.Tests;

public sealed class FindingsTests
{
    private static readonly int[] s_rates = [6_000, 24_000, 96_000, 384_000];
    private readonly VirtualClock _clock = new();
    private readonly Random _random = new(1);

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 15)]
    [InlineData(5, 15)]
    public async Task Two_equal_systems_are_rarely_ranked(int repeats, int rankedMax)
    {
        var ranked = 0;
        for (var run = 0; run < 200; run++)
        {
            ranked += (await MeasureAsync(repeats, 5, 5)).Ranking().Contains("From lowest to highest", StringComparison.Ordinal) ? 1 : 0;
        }

        Assert.InRange(ranked, 0, rankedMax);
    }

    [Theory]
    [InlineData(5, " From lowest to highest: bucket (simulated) and quorum (no measurable order); local.")]
    [InlineData(1, " The repeats are too few to confirm a difference.")]
    public async Task Slower_system_is_ranked_only_with_repeats(int repeats, string expected) =>
        Assert.Equal(expected, (await MeasureAsync(repeats, 15, 5, 5)).Ranking());

    [Theory]
    [InlineData(new[] { 3.0 }, new[] { 150.0 }, Findings.TooFewRepeats, "too few repeats")]
    [InlineData(new[] { 2.9, 3.1 }, new[] { 100.0, 200 }, Findings.TooFewRepeats, "too few repeats")]
    [InlineData(new[] { 2.9, 3.1 }, new[] { 3.0, 3.2 }, Findings.NoDifference, "no measurable difference")]
    public void No_difference_is_stated_only_for_ranges_that_overlap(double[] a, double[] b, string ranking, string change)
    {
        Assert.Equal($" {ranking}.", Findings.Ranking([("a", Repeats(a)), ("b", Repeats(b))]));
        Assert.Contains(change, Findings.Change(Repeats(a), Repeats(b), Statistics.Mean, "ms"));

        static List<Sample> Repeats(double[] values) => [.. values.Select((v, i) => new Sample("", new("local"), i + 1, "", 0, "ms", v))];
    }

    [Theory]
    [InlineData(5, "the longest step is \"local\"")]
    [InlineData(15, "no step is measurably the longest")]
    public async Task Longest_must_exceed_the_runner_up(double second, string expected) => Assert.Equal(
        expected, Findings.Longest("step", (await MeasureAsync(5, 15, second, 1)).BySetup().Select(s => (s.Key.Label, s.ToList()))));

    [Fact]
    public void Median_of_one_repeat_is_the_range_of_its_quarters() => Assert.Equal(
        "5 to 35 ms (one repeat)",
        Enumerable.Range(1, 40).Select(ms => new Sample("", new(Backends.Local), 1, "", 0, "ack_ms", ms)).Median().Format("ms"));

    [Theory]
    [InlineData(new[] { 15_800 }, "between 6,000 and 24,000 rows/s (one repeat).", Findings.NoDifference)]
    [InlineData(new[] { 23_000, 23_000 }, "between 6,000 and 24,000 rows/s.", Findings.NoDifference)]
    [InlineData(new[] { 23_000, 25_000 }, "between 6,000 and 96,000 rows/s.", Findings.NoDifference)]
    [InlineData(new[] { 100 }, "at or below 6,000 rows/s (one repeat).", Findings.TooFewRepeats)]
    [InlineData(new[] { 500_000, 500_000 }, "above 384,000 rows/s.", "lowest to highest: quorum; local.")]
    public void Saturation_is_a_range_of_offered_loads(int[] capacities, string range, string comparison)
    {
        var samples =
            from repeat in capacities.Index()
            from server in new[] { (Name: Backends.Local, Capacity: repeat.Item), (Name: Backends.Quorum, Capacity: 31_900) }
            from rate in s_rates
            select new Sample("saturation", new(server.Name), repeat.Index + 1, "", rate, "saturated", rate > server.Capacity ? 1 : 0);

        var finding = new Saturation().Plot([.. samples]).Single().Finding;

        Assert.StartsWith($"On local, saturation begins {range}", finding);
        Assert.Contains(comparison, finding);
    }

    /// <summary>One backend for each latency. The machine's speed differs between trials, as a real one's does.</summary>
    private Task<List<Sample>> MeasureAsync(int repeats, params double[] latenciesMs) => _clock.DriveAsync(async () =>
    {
        var samples = new List<Sample>();
        for (var repeat = 1; repeat <= repeats; repeat++)
        {
            foreach (var (backend, ms) in Backends.All.Zip(latenciesMs))
            {
                var offset = Normal.Sample(_random, 0, 0.2);
                var load = await new OpenLoop(_clock, repeat).RunAsync(new(20, 0, 1), async _ =>
                {
                    await _clock.SleepUntilAsync(_clock.Now + (ms * LogNormal.Sample(_random, offset, 0.1) / 1000), default);
                    return true;
                }, default);
                samples.AddRange(load.Responses.Select(r => new Sample("", new(backend), repeat, "", 0, "ack_ms", r.LatencyMs)));
            }
        }

        return samples;
    });
}
