using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Events;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Launcher;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Experiments;

/// <summary>The first line that an instrumented server reads. It is not passed as arguments because settings may hold secrets.</summary>
internal sealed record ServerRequest(Dictionary<string, string> Settings, Station[] Trace);

/// <summary>How to start a server.</summary>
/// <param name="Program">A build of minimilvus, or of these experiments if it has instruments.</param>
/// <param name="IsContained">Whether each process gets a new process table, as in a restarted container.</param>
internal sealed record ServerLaunch(string Program, bool HasInstruments, bool IsContained = false);

/// <summary>One stage of a start, as the server has timed it.</summary>
internal sealed record StartStage(string Name, double Milliseconds);

[JsonDerivedType(typeof(Trace), nameof(Trace))]
[JsonDerivedType(typeof(ReadGauge), nameof(ReadGauge))]
[JsonDerivedType(typeof(Lag), nameof(Lag))]
[JsonDerivedType(typeof(CountRequests), nameof(CountRequests))]
[JsonDerivedType(typeof(ReadLeaseWait), nameof(ReadLeaseWait))]
[JsonDerivedType(typeof(ReadStages), nameof(ReadStages))]
[JsonDerivedType(typeof(Stop), nameof(Stop))]
internal abstract record ServerCommand
{
    public sealed record Trace(Station[] Stations) : ServerCommand;

    public sealed record ReadGauge(string Name) : ServerCommand;

    public sealed record Lag(double Milliseconds, bool DropsSignalledTicks) : ServerCommand;

    public sealed record CountRequests(string Prefix) : ServerCommand;

    public sealed record ReadLeaseWait : ServerCommand;

    public sealed record ReadStages : ServerCommand;

    public sealed record Stop : ServerCommand;
}

[JsonSerializable(typeof(ServerRequest))]
[JsonSerializable(typeof(ServerCommand))]
[JsonSerializable(typeof(TraceEvent[]))]
[JsonSerializable(typeof(StartStage[]))]
[JsonSerializable(typeof(ObjectRequestTotals))]
internal sealed partial class ServerJson : JsonSerializerContext;

/// <summary>A server in a child process. With instruments (<see cref="ServeVerb"/>), it takes commands as lines of JSON.</summary>
internal sealed class ServerProcess : IAsyncDisposable
{
    private static readonly TimeSpan s_replyTimeMax = TimeSpan.FromMinutes(5);
    private readonly ServerLaunch _launch;
    private readonly BackgroundProcess _server;

    public ServerProcess(ServerRequest request, ServerLaunch launch)
    {
        var (hasInstruments, container) = (launch.HasInstruments, launch.IsContained ? Container : []);
        string[] command = [.. container, .. ServerProgram.Command(launch.Program), hasInstruments ? ServeVerb.Name : "run"];
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = hasInstruments,
            RedirectStandardOutput = true,
        };
        foreach (var (name, value) in ServerSettings.ToVariables(hasInstruments ? [] : request.Settings))
        {
            start.Environment[name] = value;
        }

        _launch = launch;
        _server = new("the server", start, linesMax: 200, capturesOutput: !hasInstruments) { KillsDescendants = false };
        if (hasInstruments)
        {
            _server.Process.StandardInput.WriteLine(JsonSerializer.Serialize(request));
        }
    }

    /// <summary>The command that runs a program in a new PID namespace. Without privileges, that needs a user namespace too.</summary>
    public static string[] Container =>
        ["unshare", .. Environment.IsPrivilegedProcess ? [] : (string[])["--map-root-user"], "--pid", "--mount-proc", "--kill-child"];

    /// <summary>That of the server itself, also in a container.</summary>
    public int Id => _launch.IsContained ? new ProcessTree(_server.Id).Members[^1] : _server.Id;

    public bool HasExited => _server.HasExited;

    public bool WasReady { get; private set; }

    public async Task ReadyAsync(CancellationToken ct) => WasReady = _launch.HasInstruments ? await ReadAsync<bool>(ct)
        : await _server.WaitUntilReadyAsync(BackgroundProcess.ReadyLine.IsMatch, s_replyTimeMax, ct) is not null;

    public async Task<T> AskAsync<T>(ServerCommand command, CancellationToken ct)
    {
        if (!_launch.HasInstruments)
        {
            throw new InvalidOperationException($"the experiment must override {nameof(Experiment.UsesInstruments)}");
        }

        await _server.Process.StandardInput.WriteLineAsync(JsonSerializer.Serialize(command).AsMemory(), ct);
        return await ReadAsync<T>(ct);
    }

    public void Signal(string name)
    {
        try
        {
            using var server = Process.GetProcessById(Id);
            ChildProcess.Signal(server, name);
        }
        catch (ArgumentException)
        {
            // The server has already exited.
        }
    }

    /// <summary>As under a container runtime, the server has exited before its successor can start.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_launch.IsContained && !HasExited)
        {
            Signal("KILL");
            await _server.Exited;
        }

        await _server.DisposeAsync();
    }

    private async Task<T> ReadAsync<T>(CancellationToken ct)
    {
        if (await _server.Process.StandardOutput.ReadLineAsync(ct).AsTask().WaitAsync(s_replyTimeMax, ct) is { } line)
        {
            return JsonSerializer.Deserialize<T>(line)!;
        }

        await _server.Exited.WaitAsync(ct);
        throw new InvalidOperationException($"the server exited with code {_server.Process.ExitCode}: {_server.LastError}");
    }
}
