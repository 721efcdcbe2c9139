using MiniMilvus.Freshness;

namespace MiniMilvus.Experiments.Tests;

public sealed class TimeticksTests
{
    [Theory]
    [InlineData(200, 0)]
    [InlineData(200, 50)]
    [InlineData(50, 25)]
    [InlineData(50, 200)]
    public void Theory_is_the_mean_wait_over_all_phases_of_the_tick(double interval, double grace)
    {
        var tickAges = Enumerable.Range(0, 1000).Select(step => interval * (step + 0.5) / 1000);

        Assert.Equal(tickAges.Average(age => age <= grace ? 0 : interval - age), Timeticks.MeanWait(interval, grace), tolerance: 0.01);
    }

    [Fact]
    public void Each_periodic_curve_has_its_theory_and_ticks_on_demand_have_none()
    {
        Sample[] samples =
        [
            Of("periodic", 0, "interval_ms", 200), Of("periodic", 0, "search_ms", 103), Of("periodic", 100, "search_ms", 27),
            Of(Timeticks.OnDemand, 0, "interval_ms", 0), Of(Timeticks.OnDemand, 0, "search_ms", 2),
        ];

        var figure = Assert.Single(new Timeticks().Plot(samples));

        var lines = Assert.Single(figure.Panels).Marks.Cast<Line>();
        Assert.Equal(
            [(Timeticks.OnDemand, "", 2.0), ("periodic", "", 103), ("periodic", "theory", 100)],
            lines.Select(line => (line.Color, line.Dash, line.Points[0].Y.Value)));

        static Sample Of(string series, double grace, string metric, double value) =>
            new("timeticks", new(Backends.Local), 1, series, grace, metric, value);
    }
}
