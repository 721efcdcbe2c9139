using System.Diagnostics;
using System.Globalization;
using System.Text;
using MiniMilvus.Simulation.Scheduling;

namespace MiniMilvus.Simulation;

/// <summary>Carries out one order after the other (Console/Program, "serve"). It ends with its input, so with its test host.</summary>
internal sealed class WorldWorker : IDisposable
{
    private readonly Process _process;
    private readonly StringBuilder _errors = new();

    public WorldWorker()
    {
        Assert.SkipWhen(KnownThreadPool.Problem is not null, $"{KnownThreadPool.Problem}");
        var start = new ProcessStartInfo("dotnet", [typeof(WorldWorker).Assembly.Location, "serve"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,

            // Unlike other processes of the tests, this one computes for minutes on one thread.
            Environment =
            {
                ["DOTNET_TC_CallCountThreshold"] = "0x400",
                ["DOTNET_TC_CallCountingDelayMs"] = "0",
                ["DOTNET_gcConcurrent"] = "0",
            },
        };
        _process = Process.Start(start) ?? throw new InvalidOperationException("dotnet did not start");
        _process.ErrorDataReceived += (_, line) =>
        {
            lock (_errors)
            {
                _errors.AppendLine(line.Data);
            }
        };
        _process.BeginErrorReadLine();
    }

    public string Errors
    {
        get
        {
            lock (_errors)
            {
                return _errors.ToString();
            }
        }
    }

    /// <summary>What it printed, and its exit code: null when it did not answer in time, or ended.</summary>
    public (string Printed, int? Code) Ask(TimeSpan patience, params string[] order)
    {
        var printed = new StringBuilder();
        var deadline = DateTime.UtcNow + patience;
        _process.StandardInput.WriteLine(string.Join('\t', order));
        while (true)
        {
            var reading = _process.StandardOutput.ReadLineAsync();
            var left = deadline - DateTime.UtcNow;
            if (left <= TimeSpan.Zero || !reading.Wait(left) || reading.Result is not { } line)
            {
                return (printed.ToString(), null);
            }

            if (line.StartsWith(Console.Program.AnswerEnd, StringComparison.Ordinal))
            {
                return (printed.ToString(), int.Parse(line[Console.Program.AnswerEnd.Length..], CultureInfo.InvariantCulture));
            }

            printed.AppendLine(line);
        }
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
    }
}
