using System.Diagnostics;
using System.Text.RegularExpressions;
using MiniMilvus.Client;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>One <c>minimilvus</c> server, in a process of its own or hosted in the test process.</summary>
internal sealed partial class ServerProcess : IAsyncDisposable
{
    private static readonly TimeSpan StartTime = TimeSpan.FromSeconds(180);
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(30);
    private readonly BackgroundProcess? _process;
    private readonly HostedRun? _hosted;

    private ServerProcess(BackgroundProcess process) => _process = process;

    private ServerProcess(HostedRun hosted) => _hosted = hosted;

    private BackgroundProcess Process => _process ?? throw new InvalidOperationException("A hosted server has no process; use StartAsync.");

    private IEnumerable<string> Lines => _hosted?.Output.Split(Environment.NewLine)[..^1] ?? Process.Lines;

    public int Id => Process.Id;

    public string GrpcAddress { get; private set; } = "";

    public string HttpAddress { get; private set; } = "";

    public IReadOnlyCollection<string> LogLines => [.. Lines.Where(line => !BackgroundProcess.ReadyLine.IsMatch(line))];

    public bool HasExited => _hosted?.Exited.IsCompleted ?? Process.HasExited;

    public static string Assembly { get; } = Path.Combine(
        Tools.Root, "src/Host/bin", new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name,
        "net11.0/minimilvus.dll");

    /// <summary>The server under test. <c>./test.sh --native</c> sets the variable.</summary>
    public static string Executable { get; } = Environment.GetEnvironmentVariable("MINIMILVUS_NATIVE") ?? Assembly;

    /// <summary>The program that takes the server's path as its first argument and runs it.</summary>
    public static string Runner => Executable.EndsWith(".dll", StringComparison.Ordinal) ? "dotnet" : "env";

    /// <summary>For a coordinator whose test counts takeovers, which a busy machine must not add to.</summary>
    public static string[] SlowFailover { get; } = ["--coordinator.failoverTimeout", "00:00:10"];

    /// <summary>The command line, for tests that start the server under another program.</summary>
    public static string[] Command(string dataFolder, params string[] more)
        => [Runner, Executable, "run", "--data", dataFolder, "--grpc-port", "0", "--http-port", "0", .. FewLogs(more), .. more];

    /// <summary>A new cluster has 16 logs by default, which most tests would only wait for.</summary>
    private static string[] FewLogs(string[] arguments) =>
        arguments.Contains("--roles") && !arguments.Contains("--coordinator.pChannels", StringComparer.OrdinalIgnoreCase)
            ? ["--coordinator.pChannels", "2"]
            : [];

    public static Task<ServerProcess> StartAsync(string dataFolder, params string[] more) => StartAsync(Command(dataFolder, more));

    /// <param name="ct">Kills the process if it is not ready yet.</param>
    public static Task<ServerProcess> StartAsync(IReadOnlyList<string> command, CancellationToken ct = default) =>
        Launch(command).ReadyAsync(ct);

    /// <summary>For a server whose process is not under test. It cannot be killed or paused, and disposal stops it gracefully.</summary>
    public static async Task<ServerProcess> HostAsync(string dataFolder, params string[] more)
    {
        if (!HostedRun.IsEnabled)
        {
            return await StartAsync(dataFolder, more);
        }

        var server = new ServerProcess(new HostedRun(Command(dataFolder, more)[2..]));
        for (var waited = Stopwatch.StartNew(); !server.HasExited && waited.Elapsed < StartTime; await Task.Delay(50))
        {
            if (server.Lines.Select(line => BackgroundProcess.ReadyLine.Match(line)).FirstOrDefault(match => match.Success) is { } ready)
            {
                (server.GrpcAddress, server.HttpAddress) = (ready.Groups[1].Value, ready.Groups[2].Value);
                return server;
            }
        }

        throw new InvalidOperationException($"The server did not start (exit code {await server.StopAsync()}):\n{server.Log()}");
    }

    public static ServerProcess Launch(IReadOnlyList<string> command) =>
        new(new BackgroundProcess("the server", Tools.StartInfo(command[0], command.Skip(1), Path.GetTempPath())));

    public async Task<ServerProcess> ReadyAsync(CancellationToken ct = default)
    {
        (GrpcAddress, HttpAddress) = await Process.WaitForAddressesAsync(StartTime, ct);
        return this;
    }

    public Task WaitForLogAsync(string pattern) => Process.WaitUntilReadyAsync(line => Regex.IsMatch(line, pattern), StartTime);

    /// <summary>A client without retries, so that a test sees every error that the server returns.</summary>
    public MilvusClient Connect() => new(new Uri($"http://{GrpcAddress}"), new MilvusClientOptions { Retry = MilvusRetryPolicy.None });

    /// <summary>SIGKILL: no handler runs, nothing is flushed.</summary>
    public Task KillAsync() => Process.KillAsync();

    /// <summary>Freezes the process. Its connections stay open.</summary>
    public void Pause() => Process.Signal("STOP");

    public void Resume() => Process.Signal("CONT");

    /// <summary>Sends SIGTERM and returns the exit code.</summary>
    public Task<int> StopAsync() => _hosted?.StopAsync().WaitAsync(StopTime) ?? Process.StopAsync(StopTime);

    /// <summary>Waits for the server to exit without a signal, and returns the exit code.</summary>
    public Task<int> EndedAsync() => Process.WaitForExitAsync(StopTime);

    public string Log() => string.Join('\n', LogLines.TakeLast(200));

    /// <summary>
    /// Clients retry and hide errors; the server's log does not. Lines that match one of <paramref name="askedFor"/> are expected.
    /// </summary>
    public IEnumerable<string> Complaints(params string[] askedFor)
        => LogLines.Where(line => Complaint().IsMatch(line) && !askedFor.Any(a => Regex.IsMatch(line, a)));

    public ValueTask DisposeAsync() => _process?.DisposeAsync() ?? new(_hosted!.StopAsync().WaitAsync(StartTime));

    [GeneratedRegex(
        @"UNIMPLEMENTED|INTERNAL|\bretr(y|ies|ied|ying)\b|\(attempt \d|^\S* ?(fail|crit): |Unhandled exception",
        RegexOptions.IgnoreCase)]
    private static partial Regex Complaint();
}
