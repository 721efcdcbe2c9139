using System.Diagnostics;
using System.Net.Sockets;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>One process of the cluster, which can be started again with the same command. All its runs share one log file.</summary>
internal sealed class ChaosNode(string role, string name, ProcessStartInfo start, Uri health, string logFile) : IAsyncDisposable
{
    private readonly TextWriter _log = TextWriter.Synchronized(new StreamWriter(logFile) { AutoFlush = true });
    private readonly List<BackgroundProcess> _runs = [];
    private int _starts;

    public string Role => role;

    public string Name => name;

    /// <summary>The client port of a proxy, or the role port of another node.</summary>
    public int Port { get; init; }

    /// <summary>Whether the test has given up the node, and no longer expects it to run.</summary>
    public bool IsAbandoned { get; set; }

    public Uri Health => health;

    /// <summary>Changes before each start.</summary>
    public string Process => $"{name}#{Volatile.Read(ref _starts)}";

    /// <summary>The relays that each kind of partition cuts.</summary>
    public required ILookup<FaultKind, Relay> Links { get; init; }

    /// <summary>Null while it runs.</summary>
    public int? ExitCode => _runs[^1] is { HasExited: true } run ? run.Process.ExitCode : null;

    public void Start()
    {
        Interlocked.Increment(ref _starts);
        _runs.Add(new BackgroundProcess(name, start, linesMax: 20, onLine: _log.WriteLine));
    }

    public async Task SignalAsync(string signal)
    {
        Assert.True(ExitCode is null, $"{name} exited with code {ExitCode} before SIG{signal}");
        await _log.WriteLineAsync($"{DateTime.UtcNow:O} the test sends SIG{signal}");
        _runs[^1].Signal(signal);
    }

    public Task<int> WaitForExitAsync(TimeSpan limit) => _runs[^1].WaitForExitAsync(limit);

    /// <returns>"ready", or what the health check reported instead.</returns>
    public async Task<string> StateAsync(HttpClient http)
    {
        try
        {
            using var reply = await http.GetAsync(health);
            return reply.IsSuccessStatusCode ? "ready" : await reply.Content.ReadAsStringAsync();
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
        {
            return e.Message;
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var run in _runs)
        {
            await run.DisposeAsync();
        }

        await _log.DisposeAsync();
    }
}
