using MathNet.Numerics.Distributions;

namespace MiniMilvus.Experiments.Tests;

public sealed class StatisticsTests
{
    [Theory]
    [InlineData(9, 50, null)]
    [InlineData(10, 50, 5.0)]
    [InlineData(499, 99, null)]
    [InlineData(500, 99, 495.0)]
    public void Percentile_needs_five_samples_beyond_it(int count, int percent, double? expected) =>
        Assert.Equal(expected, Statistics.Percentile(Enumerable.Range(1, count).Select(i => (double)i), percent));

    [Fact]
    public void Mean_of_one_value_per_repeat_has_the_interval_of_Student()
    {
        // The standard deviation is 1.581, and t(0.975, 4) is 2.776.
        var mean = new[] { 8.0, 9, 10, 11, 12 }.Select((value, i) => SampleOf(i + 1, value)).Mean()!.Value;
        Assert.Equal((10, 8.037, 11.963), (mean.Value, Math.Round(mean.Low, 3), Math.Round(mean.High, 3)));
    }

    [Fact]
    public void Tail_has_the_range_of_its_repeats() => Assert.Equal(
        new Estimate(980, 495, 990) { IsRange = true },
        Enumerable.Range(1, 500).SelectMany(i => new[] { SampleOf(1, i), SampleOf(2, 2 * i) }).Percentile(99));

    [Fact]
    public void Too_few_repeats_have_their_range_instead_of_an_interval()
    {
        List<Sample> samples = [.. Enumerable.Repeat(SampleOf(1, 3), 11), .. Enumerable.Repeat(SampleOf(2, 150), 10)];

        Assert.Equal("3 (3–150) ms", samples.Median().Format("ms"));
        Assert.Equal("73 (3–150) ms", samples.Mean().Format("ms"));
        Assert.False(Statistics.Fit([(1, 5.1), (2, 6.9), (3, 8.9)])!.Value.Slope.HasInterval);
    }

    [Theory]
    [InlineData(new[] { 0.2624 }, "0.26")]
    [InlineData(new[] { 15_473, 2.71, 287 }, "290 (2.7–15,000)")]
    [InlineData(new[] { 1, double.NaN }, "–")]
    public void Summary_has_two_digits_of_the_median_repeat_and_of_the_range(double[] repeats, string expected) =>
        Assert.Equal(expected, repeats.Select((value, i) => SampleOf(i + 1, value)).OverRepeats(Statistics.Mean).Rounded());

    [Fact]
    public void Single_repeat_has_no_interval() =>
        Assert.False(Enumerable.Range(1, 100).Select(value => SampleOf(1, value)).Median()!.Value.HasInterval);

    /// <summary>Each repeat has its own offset, so an interval for independent samples would be far too narrow.</summary>
    [Fact]
    public void Interval_of_the_median_covers_the_true_value_although_repeats_differ()
    {
        var random = new Random(1);
        var covered = Enumerable.Range(0, 400).Count(_ => Enumerable.Range(1, 5).SelectMany(repeat =>
        {
            var offset = Normal.Sample(random, 0, 0.15);
            return Enumerable.Range(0, 100).Select(_ => SampleOf(repeat, LogNormal.Sample(random, offset, 0.4)));
        }).Median() is { Low: < 1, High: > 1 });
        Assert.InRange(covered, 360, 395);
    }

    [Fact]
    public void Fit_finds_the_slope_of_a_line()
    {
        var fit = Statistics.Fit([(1, 5.1), (2, 6.9), (3, 9), (4, 10.9), (5, 13.1)])!.Value;
        Assert.Equal((2, 3, 0.999), (Math.Round(fit.Slope.Value, 6), Math.Round(fit.Intercept, 6), Math.Round(fit.RSquared, 3)));
        Assert.Equal(2.116, fit.Slope.High, 3);
    }

    private static Sample SampleOf(int repeat, double value) => new("test", new(Backends.Local), repeat, "", 0, "value_ms", value);
}
