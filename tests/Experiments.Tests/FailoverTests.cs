using MiniMilvus.Recovery;

namespace MiniMilvus.Experiments.Tests;

public sealed class FailoverTests
{
    private const string Killed = "kill -9: streaming node";

    [Fact]
    public void Gap_ignores_failed_calls_and_successes_before_the_fault()
    {
        Response[] responses = [new(0, 1, true), new(9, 9.5, true), new(10, 10.25, true), new(10.5, 11, false), new(11, 12.25, true)];

        Assert.Equal(new Gap(10.25, 12.25), Gap.Longest(responses, since: 10));
        Assert.Equal(new Gap(10.5, 12.25), Gap.Longest(responses, since: 10.5));
    }

    [Theory]
    [InlineData(new[] { 11, 11.25, 11.5 }, 1000, 500, 500)]
    [InlineData(new[] { 11, 12.5 }, 1000, 0, 1000)]
    [InlineData(new[] { 9, 10.5 }, 0, 500, 1500)]
    [InlineData(new double[0], 2000, 0, 0)]
    public void Gap_is_split_at_the_first_and_last_change_before_its_end(double[] changes, int detection, int reassignment, int replay)
    {
        var samples = Record(repeat: 1, Killed, new Gap(10, 12), changes);

        Assert.Equal(
            [("gap_ms", 2000), ("detection_ms", detection), ("reassignment_ms", reassignment), ("replay_ms", replay)],
            samples.Select(s => (s.Metric, (int)s.Value)));
    }

    [Fact]
    public void Plot_shows_the_repeat_with_the_median_gap_and_tabulates_the_worst()
    {
        Sample[] samples =
        [
            .. Record(1, Killed, new Gap(0, 8), [7]), .. Record(2, Killed, new Gap(0, 1), [0.25, 0.5]),
            .. Record(3, Killed, new Gap(0, 0.5), [0]), .. Record(1, Failover.NoFault, new Gap(0, 0.125), []),
        ];

        var figure = Assert.Single(new Failover().Plot(samples));

        var panel = Assert.Single(figure.Panels);
        Assert.Equal([Failover.NoFault, Killed], panel.Y.Categories);
        Assert.Equal([250, 250, 500], panel.Marks.Cast<Bars>().Select(bars => bars.Values[1]!.Value.Value));
        Assert.Equal([Backends.Quorum, Killed, "1,000 (500–8,000)"], figure.Summaries[0][2][..3]);
        Assert.Contains("125 ms with no fault, 500 to 8,000 ms for kill -9. The repeats are too few", figure.Finding);
    }

    [Fact]
    public void Finding_names_only_the_faults_whose_gap_exceeds_the_noise()
    {
        (string Fault, double Seconds)[] gaps = [(Failover.NoFault, 0.1), (Killed, 3), ("kill -9: data node", 0.12)];
        var samples = Enumerable.Range(1, 3).SelectMany(r => gaps.SelectMany(g => Record(r, g.Fault, new Gap(0, g.Seconds * r), [])));

        Assert.EndsWith("no fault: kill -9 of streaming node.", new Failover().Plot([.. samples]).Single().Finding);
    }

    [Theory]
    [InlineData("", "timeline")]
    [InlineData("--cluster", "cluster")]
    [InlineData("--only cluster", "cluster")]
    [InlineData("--only timeline --cluster", "timeline,cluster")]
    public async Task Cluster_runs_only_on_request(string arguments, string expected)
    {
        var options = new RunOptions([new Timeline(), new Failover()], []);
        var command = new System.CommandLine.Command("recovery") { new System.CommandLine.Option<string>("--output") };
        options.All.ToList().ForEach(command.Options.Add);

        var run = await options.ReadAsync(command.Parse($"--output out {arguments}"), _ => { }, default);

        Assert.Equal(expected, string.Join(',', run.Experiments));
    }

    private static IReadOnlyList<Sample> Record(int repeat, string fault, Gap gap, double[] changes)
    {
        var trial = new Trial(new Failover(), new(Backends.Quorum), repeat, new(), null!, new());
        Failover.Record(trial, fault, gap, changes);
        return trial.Samples;
    }
}
