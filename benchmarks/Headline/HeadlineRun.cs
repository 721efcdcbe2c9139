using System.Diagnostics;
using System.Text.Json;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.Peers;
using RunFiles = MiniMilvus.Experiments.RunFiles;
using ThisMachine = MiniMilvus.Experiments.ThisMachine;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>The command that measures every published row, each repeat in a new process, and rewrites the pages.</summary>
internal static class HeadlineRun
{
    /// <summary>What is measured. A commit that changes only results or documents does not restart an interrupted run.</summary>
    private static readonly string[] s_code = ["src", "samples", "benchmarks", "Directory.*", ":!benchmarks/results", ":!*.md"];

    /// <param name="measures">False to rewrite the pages from the stored results.</param>
    /// <returns>Whether nothing is left to measure.</returns>
    public static async Task<bool> RunAsync(Report report, bool measures)
    {
        if (!File.Exists("MiniMilvus.sln"))
        {
            throw new FileNotFoundException("headline: run this command in the root of the checkout");
        }

        List<string> incomplete = [];
        if (measures)
        {
            incomplete = await HeadlineSchedule.RunAsync(
                StoredRun.ResultFile, await CommitAsync(), ThisMachine.Describe(), benchmark => MeasureAsync(report, benchmark));
        }

        if (incomplete.Count > 0)
        {
            report.Note($"Repeats are missing for: {string.Join(", ", incomplete)}. Fix the errors above and run headline again.");
        }

        WritePages(StoredRun.ReadAll(StoredRun.ResultFile));
        return incomplete.Count == 0;
    }

    private static void WritePages(List<StoredRun> runs)
    {
        File.WriteAllText(HeadlineTables.Page, HeadlineTables.Rewrite(File.ReadAllText(HeadlineTables.Page), runs));
        if (RecallPlot.Render(runs) is { } plot)
        {
            File.WriteAllText(RecallPlot.ImageFile, plot);
        }

        var (engines, samples) = RunFiles.Read(ReadmeTable.EnginesFolder, "Freshness");
        File.WriteAllText(ReadmeTable.Page, new ReadmeTable(runs, engines, samples).Rewrite(File.ReadAllText(ReadmeTable.Page)));
    }

    private static async Task<string> CommitAsync()
    {
        var timeout = TimeSpan.FromMinutes(1);
        var changes = await PeerProcess.RunAsync(timeout, ["git", "status", "--porcelain", "--", .. s_code]);
        if (changes.Trim().Length > 0)
        {
            throw new ArgumentException($"headline: expected committed code, found changes:\n{changes}");
        }

        return (await PeerProcess.RunAsync(timeout, ["git", "log", "-1", "--format=%H", "--", .. s_code])).Trim();
    }

    /// <returns>Null if the benchmark failed.</returns>
    private static async Task<List<Measurement>?> MeasureAsync(Report report, string benchmark)
    {
        report.Note($"== {benchmark}");
        var clock = Stopwatch.StartNew();
        string[] arguments = [typeof(HeadlineRun).Assembly.Location, .. benchmark.Split(' '), "--json"];
        using var process = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true })!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        var figures = output.Split('\n').Where(line => line.StartsWith('{'))
            .Select(line => JsonSerializer.Deserialize(line, MeasurementJson.Default.Measurement)!).ToList();
        var failure = FailureOf(benchmark, process.ExitCode, figures);
        report.Note($"== {benchmark}, after {clock.Elapsed.TotalSeconds:N0} s: {failure ?? "stored"}");
        return failure is null ? figures : null;
    }

    /// <summary>Exit code 1 also means a missed target, which is a result. A failed check of the data is not.</summary>
    private static string? FailureOf(string benchmark, int exitCode, List<Measurement> figures)
    {
        if (exitCode is not (0 or 1))
        {
            return $"FAILED with exit code {exitCode}";
        }

        if (figures.Find(figure => figure is { Target: Report.CheckTarget, Holds: false }) is { } check)
        {
            return $"FAILED {check.Name} (found {check.Unit})";
        }

        var missing = Array.Find(HeadlineRow.All, row => row.Benchmark == benchmark && !figures.Exists(f => f.Name == row.Figure));
        return missing is null ? null : $"FAILED to measure '{missing.Figure}'";
    }
}
