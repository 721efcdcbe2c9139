using System.Diagnostics;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Events;
using MiniMilvus.Launcher;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Experiments;

/// <summary>The first line that a child process reads. It is not passed as arguments because settings may hold secrets.</summary>
/// <param name="BucketLatencyMs">Not null if the bucket is simulated.</param>
internal sealed record ServerRequest(Dictionary<string, string> Settings, double? BucketLatencyMs, int Seed, Station[] Trace);

[JsonDerivedType(typeof(Trace), nameof(Trace))]
[JsonDerivedType(typeof(ReadGauge), nameof(ReadGauge))]
[JsonDerivedType(typeof(Lag), nameof(Lag))]
[JsonDerivedType(typeof(CountRequests), nameof(CountRequests))]
[JsonDerivedType(typeof(ReadLeaseWait), nameof(ReadLeaseWait))]
[JsonDerivedType(typeof(Stop), nameof(Stop))]
internal abstract record ServerCommand
{
    public sealed record Trace(Station[] Stations) : ServerCommand;

    public sealed record ReadGauge(string Name) : ServerCommand;

    public sealed record Lag(double Milliseconds, bool DropsSignalledTicks) : ServerCommand;

    public sealed record CountRequests(string Prefix) : ServerCommand;

    public sealed record ReadLeaseWait : ServerCommand;

    public sealed record Stop : ServerCommand;
}

[JsonSerializable(typeof(ServerRequest))]
[JsonSerializable(typeof(ServerCommand))]
[JsonSerializable(typeof(TraceEvent[]))]
[JsonSerializable(typeof(ObjectRequestTotals))]
internal sealed partial class ServerJson : JsonSerializerContext;

/// <summary>This program, started again as a server (<see cref="ServeVerb"/>). Commands and replies are lines of JSON.</summary>
internal sealed class ServerProcess : IAsyncDisposable
{
    private static readonly TimeSpan s_replyTimeMax = TimeSpan.FromMinutes(5);
    private readonly BackgroundProcess _server;

    public ServerProcess(ServerRequest request, string? native)
    {
        var program = native is null ? Environment.ProcessPath! : Path.GetFullPath(native);
        string[] assembly = Path.GetFileNameWithoutExtension(program) == "dotnet" ? [Assembly.GetEntryAssembly()!.Location] : [];
        var start = new ProcessStartInfo(program, [.. assembly, ServeVerb.Name])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true,
        };
        _server = new BackgroundProcess("the server", start, linesMax: 0, capturesOutput: false) { KillsDescendants = false };
        _server.Process.StandardInput.WriteLine(JsonSerializer.Serialize(request));
    }

    public int Id => _server.Id;

    public bool HasExited => _server.HasExited;

    public bool WasReady { get; private set; }

    public async Task ReadyAsync(CancellationToken ct) => WasReady = await ReadAsync<bool>(ct);

    public async Task<T> AskAsync<T>(ServerCommand command, CancellationToken ct)
    {
        await _server.Process.StandardInput.WriteLineAsync(JsonSerializer.Serialize(command).AsMemory(), ct);
        return await ReadAsync<T>(ct);
    }

    public void Signal(string name) => _server.Signal(name);

    public ValueTask DisposeAsync() => _server.DisposeAsync();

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
