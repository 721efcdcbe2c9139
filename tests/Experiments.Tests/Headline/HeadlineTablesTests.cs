using MiniMilvus.Benchmarks.Headline;
using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Experiments.Tests;

/// <summary>The rules by which stored benchmark runs become the tables of docs/benchmarks.md and the README.</summary>
public sealed class HeadlineTablesTests
{
    private static readonly Machine s_machine = new("Linux", "EPYC", 2, 1, ".NET");

    [Theory]
    [InlineData(0.4894, "0.49")]
    [InlineData(0.5, "0.50")]
    [InlineData(0.0024, "0.0024")]
    [InlineData(0.996, "1.0")]
    [InlineData(9.96, "10")]
    [InlineData(10_597, "11,000")]
    [InlineData(0, "0")]
    public void Single_repeat_has_two_significant_digits_and_no_range(double value, string expected) =>
        Assert.Equal(expected, Spread.Of([value]).ToString());

    [Theory]
    [InlineData("ms", new[] { 3.0, 1, 2 }, new[] { 4.0, 5, 9 }, "**2.0 (1.0–3.0)** | Eventually: 5.0 (4.0–9.0) | 0.22 (0.20–0.75)")]
    [InlineData("ms", new[] { 4.0, 4, 4 }, new[] { 2.0, 2, 2 }, "4.0 (4.0–4.0) | Eventually: **2.0 (2.0–2.0)** | 2.0 (2.0–2.0)")]
    [InlineData("MB/s", new[] { 4.0, 4, 4 }, new[] { 2.0, 2, 2 }, "**4.0 (4.0–4.0)** | Eventually: 2.0 (2.0–2.0) | 2.0 (2.0–2.0)")]
    [InlineData("MB/s", new[] { 2.0, 2, 2 }, new[] { 4.0, 4, 4 }, "2.0 (2.0–2.0) | Eventually: **4.0 (4.0–4.0)** | 0.50 (0.50–0.50)")]
    public void Better_figure_is_bold_if_the_ranges_are_apart(string unit, double[] ours, double[] baseline, string cells) =>
        Assert.EndsWith($"| Strong search, p50 ({unit}) | {cells} |", Generate("strong", Repeats(ours, baseline, unit)));

    [Theory]
    [InlineData(new[] { 1.0, 1, 5 }, new[] { 4.0, 9, 9 })] // The medians are far apart, but the ranges overlap.
    [InlineData(new[] { 1.0, 1, 4.01 }, new[] { 4.04, 9, 9 })] // The ranges touch as they are printed.
    [InlineData(new[] { 1.0, 1 }, new[] { 9.0, 9 })]
    [InlineData(new[] { 1.0 }, new[] { 9.0 })]
    public void No_winner_is_marked_if_the_ranges_meet_or_the_repeats_are_too_few(double[] low, double[] high)
    {
        Assert.DoesNotContain("**", Generate("strong", Repeats(low, high)));
        Assert.DoesNotContain("**", Generate("strong", Repeats(high, low)));
    }

    [Fact]
    public void Page_shows_what_is_not_measured()
    {
        var runs = Repeats([1, 1, 1], [2, 2, 2]);
        Assert.Contains("| No filter | not measured |", Generate("documents", runs));
        Assert.Contains("fewer than 3 repeats", Generate("origin", runs));
    }

    [Fact]
    public void Runs_from_two_kinds_of_processor_are_rejected()
    {
        var runs = Repeats([1, 1, 1], [2, 2, 2]);
        runs[1] = runs[1] with { Machine = s_machine with { Processor = "Xeon" } };
        var error = Assert.Throws<FormatException>(() => Generate("origin", runs));
        Assert.Contains("found 2 cores of EPYC and 2 cores of Xeon", error.Message);
    }

    [Theory]
    [InlineData(900, false)]
    [InlineData(1100, true)]
    public void Plot_names_a_curve_whose_throughput_rises_with_ef(double rateAtHigherEf, bool isNamed)
    {
        List<StoredRun> runs = [new("vectors", "c1", s_machine, [.. PointOf(160, 0.99, rateAtHigherEf), .. PointOf(80, 0.98, 1000)])];
        Assert.Equal(isNamed, Generate("plot", runs).EndsWith("shows noise: Redis 8.", StringComparison.Ordinal));
        Assert.Contains("Redis 8", RecallPlot.Render(runs));

        static Measurement[] PointOf(int ef, double recall, double rate) =>
        [
            Measurement.Info($"Redis 8, ef {ef}: recall", recall, ""),
            Measurement.Info($"Redis 8, ef {ef}: 8 clients", rate, "searches/s"),
            Measurement.Info($"Redis 8, ef {ef}: one client", rate, "searches/CPU s"),
        ];
    }

    [Theory]
    [InlineData(1, "| ordinary | 2.0 | pgvector: 20 |")]
    [InlineData(3, "| ordinary | **4.0 (2.0–6.0)** | pgvector: 40 (20–60) |")]
    public void Readme_takes_its_ranges_from_repeats_and_not_from_the_kills_within_one(int repeats, string cells)
    {
        var (engines, stored) = StoredEngines();
        var kills =
            from repeat in Enumerable.Range(1, repeats)
            from kill in Enumerable.Range(1, 3)
            from side in new[] { (Setup: new Setup(Backends.Local, "ordinary"), Scale: 1), (Setup: new Setup("pgvector"), Scale: 10) }
            select new Sample("engines", side.Setup, repeat, "", kill, "outage_s", side.Scale * repeat * kill);
        List<Sample> samples = [.. stored.Where(sample => sample.Metric != "outage_s" || sample.Setup.Variant == "native"), .. kills];
        Assert.Contains($"`kill -9` (s) {cells}", new ReadmeTable([], engines, samples).Rewrite("<!--headline:readme-->\nold"));
    }

    [Fact]
    public void Readme_rejects_a_comparison_of_engines_from_another_processor()
    {
        var (engines, samples) = StoredEngines();
        var table = new ReadmeTable(Repeats([1], [2]), engines with { Machine = s_machine with { Processor = "Xeon" } }, samples);
        var error = Assert.Throws<FormatException>(() => table.Rewrite("<!--headline:origin-->\nold"));
        Assert.Contains("one kind of processor", error.Message);
    }

    /// <summary>If this fails, run the benchmarks with <c>headline --tables</c>.</summary>
    [Fact]
    public void Published_pages_match_the_stored_runs()
    {
        var runs = StoredRun.ReadAll(Path.Combine(Tools.Root, StoredRun.ResultFile));
        var page = File.ReadAllText(Path.Combine(Tools.Root, HeadlineTables.Page));
        Assert.All(HeadlineRow.All, row => Assert.Contains($"<!--headline:{row.Table}-->", page));
        Assert.Contains("<!--headline:origin-->", page);
        Assert.Equal(HeadlineTables.Rewrite(page, runs), page);

        var (engines, samples) = StoredEngines();
        var readme = File.ReadAllText(Path.Combine(Tools.Root, ReadmeTable.Page));
        Assert.Contains("<!--headline:readme-->", readme);
        Assert.Contains("<!--headline:origin-->", readme);
        Assert.Equal(new ReadmeTable(runs, engines, samples).Rewrite(readme), readme);
    }

    private static (RunRecord Record, List<Sample> Samples) StoredEngines() =>
        RunFiles.Read(Path.Combine(Tools.Root, ReadmeTable.EnginesFolder), "Freshness");

    private static string Generate(string marker, List<StoredRun> runs) => HeadlineTables.Rewrite($"<!--headline:{marker}-->\nold", runs);

    private static List<StoredRun> Repeats(double[] ours, double[] baseline, string unit = "ms") =>
    [
        .. ours.Zip(baseline, (value, reference) => new StoredRun(
            "strong", "c1", s_machine, [Measurement.Info("Strong search during writes, p50", value, unit, reference, "Eventually")])),
    ];
}
