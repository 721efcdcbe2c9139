using MiniMilvus.Recovery;

namespace MiniMilvus.Experiments.Tests;

public sealed class RecoveryPlotTests
{
    private static readonly Setup s_local = new(Backends.Local);

    [Fact]
    public void Replay_is_fitted_against_what_was_replayed_not_against_the_planned_size()
    {
        var figures = new Replay().Plot(ReplaySamples(s_local)).ToList();

        Assert.Equal(["local", "3 [3, 3]", "20", "1.00"], figures[1].Table[1]);
    }

    [Fact]
    public void A_flat_replay_is_not_reported_as_growth()
    {
        var samples = ReplaySamples(s_local).ConvertAll(s => s.Metric == "replay_ms" ? s with { Value = 50 + s.Repeat } : s);

        Assert.Contains("does not exceed the noise", new Replay().Plot(samples).Last().Finding, StringComparison.Ordinal);
    }

    [Fact]
    public void Stages_are_stacked_in_the_order_of_the_start_and_followed_by_the_index()
    {
        var figure = new Replay().Plot(ReplaySamples(s_local)).First();

        var bars = figure.Panels[0].Marks.Cast<Bars>().Select(bar => $"{bar.Label}={bar.Values[^1]?.Value}");
        Assert.Equal(["launch=400", "open=10", "recover=1000", "index=4000"], bars);
        Assert.Contains("the longest stage is \"recover\"", figure.Finding, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(900, 600)]
    [InlineData(1500, 1100)]
    public void Replay_time_is_that_of_the_roles_and_includes_a_replay_after_the_start(double lastInsert, double expected)
    {
        StartStage[] stages = [new("launch", 300), new("open", 100), new("start", 200), new("recover", 400)];

        Assert.Equal(expected, new Restart(stages, Ready: 1000, lastInsert).ReplayMs);
    }

    [Fact]
    public void The_timeline_shows_the_outage_and_the_whole_wait()
    {
        var samples = TimelineSamples(s_local);
        var figure = new Timeline().Plot(samples).Single();

        Assert.All(samples.Of("acked_per_second").Where(s => s.X is >= 0 and < 1), s => Assert.Equal(0, s.Value));
        Assert.InRange(samples.Of("ack_ms").Max(s => s.Value), 1000, 1100);
        Assert.Contains("no insert is acknowledged for 1,050 ms", figure.Finding, StringComparison.Ordinal);
        Assert.Equal([0, 1], figure.Panels[0].Marks.OfType<Events>().SelectMany(e => e.Times));
    }

    [Fact]
    public void The_checkpoint_finding_compares_the_longest_interval_with_the_shortest() => Assert.Equal(
        "local: as the interval shrinks from 9,000 to 1,000 rows, the replayed log falls from 9 (9–9) MB to 1 (1–1) MB. Recovery time "
        + "shows no measurable difference, at 240 (190–290) ms and 160 (110–210) ms. The amount written rises from 1 (1–1) MB to "
        + "9 (9–9) MB.",
        new Checkpoints().Plot(CheckpointSamples(s_local)
            .ConvertAll(s => s.Metric == "recovery_ms" ? s with { Value = s.Value + (100 * s.Repeat) } : s)).Single().Finding);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Every_checkpoint_cell_is_killed_halfway_through_an_interval(bool isQuick)
    {
        var (rows, intervals) = Checkpoints.Plan(new() { IsQuick = isQuick });

        Assert.All(intervals, interval => Assert.Equal(interval / 2, rows % interval));
    }

    [Fact]
    public void Plots_accept_variants_and_partial_samples()
    {
        (Experiment Experiment, Func<Setup, List<Sample>> Samples)[] all =
        [
            (new Timeline(), TimelineSamples), (new Replay(), ReplaySamples), (new Checkpoints(), CheckpointSamples),
            (new PowerCut(), PowerCutSamples), (new LostMachine(), LostMachineSamples),
        ];
        foreach (var (experiment, samplesOf) in all)
        {
            List<Sample> samples = [.. samplesOf(s_local with { Variant = "A" }), .. samplesOf(s_local with { Variant = "B" })];
            var parts = samples.Select(s => s.Metric).Distinct().Select(metric => samples.FindAll(s => s.Metric != metric));
            Assert.All(experiment.Plot(samples), figure => Assert.Matches(@"\bA\b.*\bB\b", figure.Finding));
            foreach (var figure in parts.Append(samples[..1]).Append(samples).SelectMany(experiment.Plot))
            {
                Assert.DoesNotContain("NaN", figure.Finding, StringComparison.Ordinal);
                Assert.All(figure.Table, row => Assert.Equal(figure.Table[0].Length, row.Length));
                Assert.All(figure.Summaries, table => Assert.Single(table.DistinctBy(row => row.Length)));
            }
        }
    }

    [Fact]
    public void The_summary_shows_a_repeat_that_lost_a_row()
    {
        var run = new RunSettings { Backends = [Backends.Local], Options = new Dictionary<string, int[]> { ["--rows"] = [4000] } };
        var samples = ReplaySamples(s_local).ConvertAll(s => s is { Metric: "missing_rows", Repeat: 2 } ? s with { Value = 1 } : s);

        Assert.Equal("0,0,0,0,0,0,1,0,0,0", RecoveryCsv.Lines(run, samples).Last());
    }

    private static List<Sample> ReplaySamples(Setup setup) =>
    [
        .. from stage in Grid(Replay.Key, setup, [1000, 2000, 4000], x => [("launch", 400), ("open", 10), ("recover", x / 4)])
           select stage with { Series = stage.Metric, Metric = "stage_ms" },
        .. RestartSamples(setup),
    ];

    private static List<Sample> RestartSamples(Setup setup) => Grid(Replay.Key, setup, [1000, 2000, 4000], x =>
    [
        ("replay_ms", 20 + (3 * x / 500)), ("index_ms", x), ("replayed_bytes", x / 500 * 1e6),
        ("replayed_entries", x / 125), ("acked_rows", 0), ("folder_bytes", 0), ("ready_ms", 0), ("first_answer_ms", 0),
        ("all_visible_ms", 0), ("found_rows", 0), ("missing_rows", 0), ("duplicated_rows", 0), ("changed_rows", 0),
        ("unacked_found_rows", 0),
    ]);

    private static List<Sample> CheckpointSamples(Setup setup) => Grid("checkpoints", setup, [1000, 3000, 9000], x =>
        [("recovery_ms", x / 100), ("replayed_bytes", x * 1000), ("written_bytes", 9e9 / x)]);

    private static List<Sample> LostMachineSamples(Setup setup) =>
    [
        .. from series in new[] { LostMachine.OwnFolder, LostMachine.EmptyFolder, LostMachine.Frozen }
           from sample in Grid("lost-machine", setup, [1000, 2000], x => [("answer_ms", x), ("lease_ms", 9000)])
           select sample with { Series = series },
    ];

    private static List<Sample> PowerCutSamples(Setup setup) =>
        Grid("power-cut", setup, [1, 2], x => [("acked_rows", x), ("found_rows", 1), ("lost_rows", x - 1), ("unreadable_logs", 0)])
            .ConvertAll(s => s with { Series = PowerCut.WithoutFsync });

    /// <summary>100 requests per second from time 0. The server is killed at 1, is ready at 2 and answers at 2.05.</summary>
    private static List<Sample> TimelineSamples(Setup setup)
    {
        var trial = new Trial(new Timeline(), setup, 1, new(), null!, new());
        var responses = Enumerable.Range(0, 300).Select(i => (i + 0.5) / 100)
            .Select(due => new Response(due, due is > 1 and < 2.05 ? 2.05 : due + 0.001, true));
        Timeline.Record(trial, new(new(100, 0, 3), 0, [.. responses]), killed: 1, ready: 2);
        return [.. trial.Samples];
    }

    private static List<Sample> Grid(string experiment, Setup setup, double[] xs, Func<double, (string Metric, double Value)[]> values) =>
    [
        .. from repeat in Enumerable.Range(1, 2)
           from x in xs
           from value in values(x)
           select new Sample(experiment, setup, repeat, "", x, value.Metric, value.Value),
    ];
}
