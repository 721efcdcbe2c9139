using System.Globalization;
using System.IO.Compression;
using System.Text.Json;
using System.Text.RegularExpressions;
using MiniMilvus.Freshness.Runbooks;

namespace MiniMilvus.Experiments.Tests;

/// <summary>
/// The manual's results are generated from the runs in docs/runs, which measure.sh stores there. To publish another, add a line to
/// plan.txt and a marker for each figure to the page. With MINIMILVUS_WRITE_DOCS=1, this test writes the page and its plots, and rounds and
/// compresses new samples.
/// </summary>
public sealed class PublishedRunTests : IDisposable
{
    /// <summary>A marker names a run, a figure and, optionally, the word with which the table rows to publish begin.</summary>
    private const string Marker = @"(?s)<!--run:(\S+) ([^\s>]+)(?: (\w+))?-->.*?<!--end-->";

    private static readonly bool s_writes = Environment.GetEnvironmentVariable("MINIMILVUS_WRITE_DOCS") == "1";

    private static readonly Dictionary<string, (string Program, string Arguments)> s_plan = File.ReadLines(Docs("runs/plan.txt"))
        .Select(line => line.Split(' ', 3)).ToDictionary(words => words[0], words => (words[1], words[2]));

    private readonly TemporaryFolder _plots = new();

    public void Dispose() => _plots.Delete();

    [Fact]
    public void Plots_and_figures_of_the_manual_match_their_runs()
    {
        var page = Regex.Replace(File.ReadAllText(Docs("experiments.md")), Marker, marker =>
        {
            var body = Generate(marker.Groups[1].Value, marker.Groups[2].Value, marker.Groups[3].Value);
            return $"{marker.Value.Split('\n')[0]}\n{body}\n<!--end-->";
        });

        AssertFile("experiments.md", page);
        Assert.All(Directory.GetDirectories(Docs("runs")).Select(Path.GetFileName).Union(s_plan.Keys),
            run => Assert.Contains($"<!--run:{run} ", page));
        Assert.All(Directory.GetFiles(Docs("images/experiments")), svg => Assert.Contains($"/{Path.GetFileName(svg)})", page));
    }

    [Fact]
    public void Every_planned_run_has_at_least_three_repeats() =>
        Assert.All(s_plan.Values, run => Assert.Matches(@"--repeats ([3-9]|\d\d+)\b", run.Arguments));

    private static string Docs(string path) => Path.Combine(Tools.Root, "docs", path);

    private static void AssertFile(string path, string text)
    {
        if (s_writes)
        {
            File.WriteAllText(Docs(path), text);
        }

        Assert.Equal(text, File.ReadAllText(Docs(path)));
    }

    private static void Reduce(string folder, string program)
    {
        var (path, (record, samples)) = (Path.Combine(folder, "samples.csv"), RunFiles.Read(folder, program));
        RunFiles.Write(folder, record, samples.ConvertAll(s => s with { X = Math.Round(s.X, 3), Value = Round(s.Value) }));
        using var compressed = new GZipStream(File.Create($"{path}.gz"), CompressionLevel.SmallestSize);
        compressed.Write(File.ReadAllBytes(path));
        File.Delete(path);

        static double Round(double value) =>
            double.IsInteger(value) ? value : double.Parse(FormattableString.Invariant($"{value:G3}"), CultureInfo.InvariantCulture);
    }

    /// <summary>A runbook's plots depend only on its name and its samples.</summary>
    private static List<Experiment> ExperimentsOf(RunRecord record) => record.Program == "Runbook"
        ? [.. record.Settings.Experiments.Select(name =>
            new RunbookExperiment(new(name, []) { IsBurst = name == BuiltInRunbooks.Burst }, null!, 0, record.Settings.Backends))]
        : SampleProgram.ExperimentsOf(System.Reflection.Assembly.Load($"MiniMilvus.{record.Program}"));

    private static string Markdown(List<string[]> table, string firstWord)
    {
        var rows = table.Skip(1).Where(row => row[0].StartsWith(firstWord, StringComparison.Ordinal)).Prepend(table[0])
            .Select(row => $"| {string.Join(" | ", row)} |").ToList();
        rows.Insert(1, $"|{string.Concat(table[0].Select(_ => "---|"))}");
        return string.Join('\n', rows);
    }

    private string Generate(string run, string name, string firstWord)
    {
        var (folder, planned) = (Docs($"runs/{run}"), s_plan[run]);
        if (!Directory.Exists(folder))
        {
            return $"```\ndotnet run -c Release --project samples/{planned.Program} -- {planned.Arguments}\n```";
        }

        var program = JsonElement.Parse(File.ReadAllText(Path.Combine(folder, "run.json"))).GetProperty("program").GetString()!;
        if (s_writes && File.Exists(Path.Combine(folder, "samples.csv")))
        {
            Reduce(folder, program);
        }

        var (record, samples) = RunFiles.Read(folder, program);
        Assert.Equal(RunStatus.Complete, record.Status);
        Assert.Empty(record.Violations);
        var figure = Report.WritePlots(_plots.Path, samples, ExperimentsOf(record), [record]).Single(p => p.Figure.Name == name).Figure;
        AssertFile($"images/experiments/{name}.svg", File.ReadAllText(Path.Combine(_plots.Path, $"{name}.svg")));
        string[] parts =
        [
            $"![{figure.Title}](images/experiments/{name}.svg)",
            .. figure.Summaries.Select(table => Markdown(table, firstWord)),
            $"From [this run](runs/{run}/run.json) of `{planned.Program} {record.Settings.Arguments}`, "
                + $"at commit {string.Concat(record.Commit.Take(8))} on {record.Machine.Cores} cores of {record.Machine.Processor}.",
        ];
        return string.Join("\n\n", parts);
    }
}
