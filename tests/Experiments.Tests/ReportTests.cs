using System.Text.Json;
using System.Xml.Linq;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Experiments.Tests;

public sealed class ReportTests : ReportFixture
{
    [Fact]
    public void Page_begins_with_violations_and_has_every_part_in_order()
    {
        var page = PageOf(Write(Noise(1), Record with { Violations = ["row lost"], Status = RunStatus.Interrupted, Notes = ["A note"] }));

        Assert.Contains("<body>\n<div class=\"violations\"", page.ReplaceLineEndings("\n"));
        string[] parts =
        [
            "row lost", "was interrupted", "<h1>", "165 samples", "A note", "<svg", "</svg>\n<figcaption>", "The caption", "The cell",
            "open-loop", "time until the acknowledgment", "0123456789abcdef", "Test CPU",
        ];
        Assert.All(parts, part => Assert.Contains(part, page));
        Assert.Equal(parts, parts.OrderBy(part => page.IndexOf(part, StringComparison.Ordinal)));
        Assert.DoesNotMatch("<script|<link|src=|href=|url\\(", page);
    }

    [Fact]
    public void Reason_of_a_failure_comes_before_the_title_and_the_notes()
    {
        var page = PageOf(Write(Noise(1), Record with { Status = RunStatus.Failed, Failures = ["disk full"], Notes = ["A note"] }));

        Assert.Matches("(?s)This run failed.*disk full.*<h1>.*A note", page);
    }

    [Theory]
    [InlineData(4, true, "Error bars are the range of the repeats.")]
    [InlineData(5, false, "Error bars are 95 % confidence intervals.")]
    public void Plot_says_whether_its_repeats_are_too_few_for_an_interval(int repeats, bool areTooFew, string errorBars)
    {
        var page = PageOf(Write(Noise(1, repeats: repeats)));

        Assert.Equal(areTooFew, page.Contains("Too few repeats for a confidence interval", StringComparison.Ordinal));
        Assert.Contains(errorBars, page);
    }

    [Fact]
    public void Text_is_escaped_in_the_page_and_in_the_plot()
    {
        const string Text = "<script>&\"\u0001";
        var panel = new Panel(Text, new(Text), new(Text) { Categories = [Text] }, [new Bars(Text, [1])]);
        var record = Record with
        {
            Violations = [Text], Notes = [Text], Commit = Text, ServerSettings = new Dictionary<string, string> { [Text] = Text },
        };

        var folder = Write(Noise(1), record, new Latency(_ => new("latency", Text, Text, Text, [panel]) { Table = [[Text], [Text]] }));

        Assert.DoesNotContain("<script", PageOf(folder));
        Assert.Equal("<script>&\" ", XElement.Load(Path.Combine(folder, "latency.svg")).Elements().First().Value);
    }

    [Theory]
    [InlineData(Backends.Local, null)]
    [InlineData(Backends.SimulatedBucket, "median latency of 45 ms")]
    [InlineData(Backends.SimulatedDisk, "The disk is simulated")]
    public void Plot_says_which_backend_is_simulated(string backend, string? expected)
    {
        var svg = File.ReadAllText(Path.Combine(Write(Noise(1, backend)), "latency.svg"));

        Assert.Equal(expected is not null, svg.Contains(expected ?? "simulated", StringComparison.Ordinal));
    }

    [Fact]
    public void Samples_round_trip_and_text_is_never_a_formula()
    {
        string[] texts = ["", "=1+1", "+a", "-a", "@a", " =a", "\t=a", "'", "'=a", "a,\"b\"\r\nc", " padded ", "日本語"];
        double[] values = [-1.5, 0.1 + 0.2, 1e-300, double.NaN, double.NegativeInfinity];
        List<Sample> samples = [.. texts.SelectMany(_ => values, (text, v) => new Sample(text, new(text, text), 1, text, v, text, v))];

        var folder = Write(samples);

        Assert.Equal(samples, RunFiles.Read(folder, "Freshness").Samples);
        var csv = File.ReadAllText(Path.Combine(folder, "samples.csv"));
        Assert.StartsWith("experiment,backend,variant,repeat,series,x,metric,value\n,,,1,,-1.5,,-1.5\n", csv);
        Assert.DoesNotMatch("(^|[,\n])\"?\\s*([=+@]|-a)", csv);
    }

    [Fact]
    public void Run_without_samples_has_a_report_and_a_record()
    {
        var folder = Write([], Record with { Status = RunStatus.Failed });

        Assert.Contains("This run failed", PageOf(folder));
        using var json = JsonDocument.Parse(File.ReadAllText(Path.Combine(folder, "run.json")));
        Assert.Equal(1, json.RootElement.GetProperty("formatVersion").GetInt32());
        Assert.Equal("failed", json.RootElement.GetProperty("status").GetString());
        Assert.Equal(7, json.RootElement.GetProperty("settings").GetProperty("seed").GetInt32());
        Assert.Empty(RunFiles.Read(folder, "Freshness").Samples);
    }

    [Fact]
    public void Bug_in_a_plot_is_reported_and_loses_no_samples()
    {
        var saved = 0;
        var broken = new Latency(_ =>
        {
            saved = RunFiles.Read(Directory.GetDirectories(Output).Single(), "Freshness").Samples.Count;
            throw new InvalidOperationException("the bug");
        });

        Assert.Matches("(?s)latency could not be plotted: the bug.*<h1>", PageOf(Write(Noise(1), Record, broken)));
        Assert.Equal(165, saved);
    }

    [Fact]
    public void Runs_in_the_same_second_get_different_folders() =>
        Assert.Distinct(Enumerable.Range(0, 20).AsParallel().Select(_ => RunFolder.Create(Output, "A", Record.Started)).ToList());

    [Theory]
    [InlineData("file")]
    [InlineData("file/below")]
    [InlineData("nul\0")]
    public void Output_that_cannot_be_a_folder_is_rejected(string name)
    {
        File.WriteAllText(Path.Combine(Output, "file"), "");

        var error = Assert.Throws<MiniMilvusException>(() => RunFolder.Create(Path.Combine(Output, name), "A", Record.Started));

        Assert.Matches("^--output: expected a writable folder at .*, found .*$", error.Message);
    }
}
