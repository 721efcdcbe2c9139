using System.Diagnostics;
using MiniMilvus.Simulation;
using Xunit.Abstractions;

namespace MiniMilvus.ClusterSimulation;

public sealed class LivenessTests(ITestOutputHelper output)
{
    public static TheoryData<string, int> Selections => WorldProcess.IsLong
        ? new() { { "short", 1 }, { "^bucket", 1 }, { "^quorum", 1 }, { "random", 200 } }
        : new() { { "short", 1 } };

    [Theory]
    [MemberData(nameof(Selections))]
    public async Task Cluster_makes_progress_while_faults_last(string selection, int seeds)
    {
        var printed = await RunAsync(selection, seeds);
        if (WorldProcess.IsLong && selection == "short")
        {
            Assert.Equal(printed, await RunAsync(selection, seeds)); // The output includes a hash of each schedule.
        }
    }

    private async Task<string> RunAsync(string selection, int seeds)
    {
        using var process = Process.Start(
            new ProcessStartInfo("dotnet", [typeof(Program).Assembly.Location, "1", $"{seeds}", selection])
            {
                RedirectStandardOutput = true, RedirectStandardError = true,
            })!;

        // A loop that never yields to the scheduler cannot be detected from inside.
        using var limit = new CancellationTokenSource(WorldProcess.Patience);
        using var kill = limit.Token.Register(process.Kill);
        var printed = string.Concat(await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync()));
        await process.WaitForExitAsync();
        output.WriteLine(printed);
        var lines = printed.Split('\n');
        var failures = lines.Where((_, i) => lines.Skip(i).Take(2).Any(line => line.Contains("FAILED", StringComparison.Ordinal)));
        Assert.True(process.ExitCode == 0, $"exit code {process.ExitCode}\n{string.Join('\n', failures.Concat(lines.TakeLast(5)))}");
        return printed;
    }
}
