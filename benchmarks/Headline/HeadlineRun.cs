using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Launcher;
using ThisMachine = MiniMilvus.Experiments.ThisMachine;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>Runs the benchmarks of <see cref="HeadlineTables"/>, each in its own process. An interrupted run of a commit resumes.</summary>
/// <param name="suite">The tables to measure, and the name of their result file.</param>
internal sealed class HeadlineRun(string suite)
{
    private readonly string[] _commands = HeadlineTables.CommandsOf(suite);

    private string Results => $"benchmarks/results/{suite}.jsonl";

    /// <param name="measures">False to rewrite the tables from the stored results.</param>
    public async Task RunAsync(Report report, bool measures)
    {
        if (!File.Exists("MiniMilvus.sln"))
        {
            throw new FileNotFoundException("headline: run this command in the root of the checkout");
        }

        if (measures)
        {
            await MeasureAsync(report, ThisMachine.Commit[..7]);
        }

        // The README quotes several suites.
        var header = Stored(Results)[0];
        var figures = Directory.GetFiles(Path.GetDirectoryName(Results)!, "*.jsonl").SelectMany(file => Stored(file).Skip(1));
        HeadlineTables.Write(
            suite,
            $"Commit {header["commit"]}, on {header["machine"]} ([results](../{Results})).",
            figures.ToLookup(line => $"{line["benchmark"]}", line => line.Deserialize(MeasurementJson.Default.Measurement)!));
    }

    private async Task MeasureAsync(Report report, string commit)
    {
        var host = ThisMachine.Describe();
        var machine = $"{host.Cores} {host.Processor} cores with {host.OperatingSystem} and {host.Runtime}";
        var header = JsonSerializer.Serialize(new { commit, machine });
        if (!File.Exists(Results) || File.ReadLines(Results).FirstOrDefault() != header)
        {
            await File.WriteAllLinesAsync(Results, [header]);
        }

        var servers = suite != HeadlineTables.Main ? [] : new Dictionary<string, string>
        {
            ["JIT"] = ServerProgram.Own, ["NATIVE"] = await PublishAsync("Native"), ["COMPOSITE"] = await PublishAsync("Composite"),
        };
        foreach (var command in _commands.Except(Stored(Results).Select(line => $"{line["benchmark"]}")))
        {
            report.Note($"== {command}");
            var (code, output) = await DotnetAsync(
                [typeof(HeadlineRun).Assembly.Location, .. command.Split(' ').Select(a => servers.GetValueOrDefault(a, a)), "--json"]);
            var lines = output.Split('\n').Where(line => line.StartsWith('{')).Select(line => JsonNode.Parse(line)!).ToList();
            lines.ForEach(line => line["benchmark"] = command);
            // Exit code 1 also means a missed target, which is a result. A failed check of the data is not.
            var isValid = code is 0 or 1 && !lines.Exists(line => $"{line["target"]}" == "must hold" && !(bool)line["holds"]!);
            report.Note(isValid ? $"{lines.Count} figures" : $"FAILED with exit code {code}:\n{output}");
            await File.AppendAllLinesAsync(Results, isValid ? lines.Select(line => line.ToJsonString()) : []);
        }

        async Task<string> PublishAsync(string kind)
        {
            var folder = $"obj/headline/{commit}/{kind}";
            var (code, output) = File.Exists($"{folder}/minimilvus") ? (0, "")
                : await DotnetAsync(["publish", "src/Host", "-c", "Release", $"-p:{kind}=true", "-o", folder]);
            return code == 0 ? $"{folder}/minimilvus" : throw new InvalidOperationException(output);
        }
    }

    private static List<JsonNode> Stored(string file) => [.. File.ReadLines(file).Select(line => JsonNode.Parse(line)!)];

    private static async Task<(int Code, string Output)> DotnetAsync(string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true })!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, output);
    }
}
