using System.Globalization;
using System.IO.Compression;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace MiniMilvus.Experiments.Tests;

/// <summary>
/// The manual's results are generated from the runs in docs/runs. To publish one, copy its run.json and samples.csv to a folder there, add
/// a marker for each figure to the page, and run this test with MINIMILVUS_WRITE_DOCS=1, which also rounds and compresses the samples.
/// </summary>
public sealed class PublishedRunTests : IDisposable
{
    private static readonly bool s_writes = Environment.GetEnvironmentVariable("MINIMILVUS_WRITE_DOCS") == "1";

    private readonly TemporaryFolder _plots = new();

    public void Dispose() => _plots.Delete();

    [Fact]
    public void Plots_and_figures_of_the_manual_match_their_runs()
    {
        var page = Regex.Replace(File.ReadAllText(Docs("experiments.md")), @"(?s)<!--run:(\S+) (\S+?)-->.*?<!--end-->",
            marker => Generate(marker.Groups[1].Value, marker.Groups[2].Value));

        AssertFile("experiments.md", page);
        Assert.All(Directory.GetDirectories(Docs("runs")), run => Assert.Contains($"<!--run:{Path.GetFileName(run)} ", page));
        Assert.All(Directory.GetFiles(Docs("images/experiments")), svg => Assert.Contains($" {Path.GetFileName(svg)[..^4]}-->", page));
    }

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

    private string Generate(string run, string name)
    {
        var folder = Docs($"runs/{run}");
        var program = JsonElement.Parse(File.ReadAllText(Path.Combine(folder, "run.json"))).GetProperty("program").GetString()!;
        if (s_writes && File.Exists(Path.Combine(folder, "samples.csv")))
        {
            Reduce(folder, program);
        }

        var (record, samples) = RunFiles.Read(folder, program);
        var experiments = SampleProgram.ExperimentsOf(System.Reflection.Assembly.Load($"MiniMilvus.{program}"));
        var figure = Report.WritePlots(_plots.Path, samples, experiments, [record]).Single(plot => plot.Figure.Name == name).Figure;
        AssertFile($"images/experiments/{name}.svg", File.ReadAllText(Path.Combine(_plots.Path, $"{name}.svg")));
        string[] parts =
        [
            $"<!--run:{run} {name}-->\n![{figure.Title}](images/experiments/{name}.svg)",
            .. figure.Summaries.Select(table => string.Join('\n',
                table.Skip(1).Prepend([.. table[0].Select(_ => "---")]).Prepend(table[0]).Select(row => $"| {string.Join(" | ", row)} |"))),
            $"From [this run](runs/{run}/run.json) of `{program} {record.Settings.Arguments}`.\n<!--end-->",
        ];
        return string.Join("\n\n", parts);
    }
}
