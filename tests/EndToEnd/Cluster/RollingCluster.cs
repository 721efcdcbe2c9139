using System.Collections.Concurrent;
using System.Diagnostics;
using MiniMilvus.Client;
using MiniMilvus.Launcher;
using Xunit.Abstractions;

namespace MiniMilvus.EndToEnd;

/// <summary>A cluster on log stores and a local folder, whose nodes are restarted one at a time while a client writes and reads.</summary>
internal sealed class RollingCluster(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Rows = 20;
    private readonly DataFolder _folder = new();
    private readonly ConcurrentDictionary<string, BackgroundProcess> _running = [];
    private readonly ConcurrentDictionary<string, string> _executables = [];
    private readonly int _firstPort = ReservedPorts.Take(Nodes.Length);
    private readonly Ledger _ledger = new("rolling");
    private long _next;

    /// <summary>In the order of an upgrade.</summary>
    public static string[] Nodes { get; } =
    [
        "coordinator-2", "coordinator-1", "logstore-1", "logstore-2", "logstore-3", "streamingnode-1", "querynode-1", "querynode-2",
        "datanode-1", "proxy-1", "proxy-2",
    ];

    public string Coordinators => $"{AddressOf("coordinator-1")},{AddressOf("coordinator-2")}";

    public string AddressOf(string node) => $"127.0.0.1:{PortOf(node)}";

    public string LogOf(string node) => _running[node].Log;

    public MilvusClient Connect(string proxy) =>
        new(new Uri($"http://{AddressOf(proxy)}"), new MilvusClientOptions { Retry = MilvusRetryPolicy.None });

    public string[] Command(string node, string executable, string[] settings) =>
    [
        executable, "run", "--roles", node[..^2], "--http-port", "0", "--woodpecker.storage.type", "quorum",
        "--data", node.StartsWith("logstore", StringComparison.Ordinal) ? Path.Combine(_folder.Path, node) : _folder.Data,
        .. IsProxy(node) ? ["--grpc-port", $"{PortOf(node)}"] : new[] { "--grpc-port", "0", "--rolePort", $"{PortOf(node)}" },
        .. node.StartsWith("coordinator", StringComparison.Ordinal)
            ? ["--coordinator.enableActiveStandby", "true"]
            : new[] { "--coordinator", Coordinators },
        .. settings,
    ];

    public async Task StartAsync(string executable, params string[] settings)
    {
        await LaunchAsync("coordinator-1", executable, settings);
        await Task.WhenAll([.. Nodes.Except(["coordinator-1"]).Select(node => LaunchAsync(node, executable, settings))]);
        using var client = Connect("proxy-1");
        await _ledger.CreateAsync(client);
    }

    /// <summary>Stops the node with SIGTERM and starts it again under load, then checks every row through that load's proxy.</summary>
    public async Task RestartAsync(string node, string executable, params string[] settings)
    {
        // The other nodes alternate between the proxies, which may run different releases.
        var proxy = node == "proxy-1" || (!IsProxy(node) && PortOf(node) % 2 == 0) ? "proxy-2" : "proxy-1";
        var hasGoAwayBug = node == "streamingnode-1" && _executables[proxy] != ServerProcess.Executable;
        using var client = Connect(proxy);
        var restart = ReplaceAsync();
        var (gap, longestGap, failures) = (Stopwatch.StartNew(), 0.0, 0);
        for (var isDone = false; !isDone; await Task.Delay(100))
        {
            var isRestarted = restart.IsCompleted;
            if (await TryWriteAndReadAsync(client, e => Ledger.IsNoAnswer(e) || (hasGoAwayBug && IsGoAwayError(e))))
            {
                (isDone, longestGap) = (isRestarted, Math.Max(longestGap, gap.Elapsed.TotalSeconds));
                gap.Restart();
                continue;
            }

            failures++;
            Assert.True(gap.Elapsed < TimeSpan.FromMinutes(1), $"No call succeeds:\n{string.Join('\n', _running.Values)}");
        }

        await restart;
        await _ledger.AssertByQueryAsync(client);
        Assert.DoesNotContain(_running.Values, process => process.HasExited);
        output.WriteLine($"{node}: {_ledger.Acked} rows acknowledged so far, {failures} failed calls, longest gap {longestGap:0.0} s");

        async Task ReplaceAsync()
        {
            await StopAsync(node);
            await LaunchAsync(node, executable, settings);
        }
    }

    public async Task StopAsync(string node)
    {
        var process = _running[node];
        await process.StopAsync(TimeSpan.FromMinutes(1));
        _running.TryRemove(node, out _);
        await process.DisposeAsync();
    }

    public async Task FlushAsync()
    {
        using var client = Connect("proxy-1");
        await client.GetCollection(_ledger.Collection).FlushAsync();
    }

    public Task WaitForLogAsync(string text, params string[] nodes) => BackgroundProcess.WaitAsync(
        [.. nodes.Select(node => _running[node])],
        () => Task.FromResult((nodes.Any(node => LogOf(node).Contains(text, StringComparison.Ordinal)) ? 0 : 1, $"expected '{text}'")));

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _running.Values)
        {
            await process.DisposeAsync();
        }

        _folder.Dispose();
    }

    private static bool IsProxy(string node) => node.StartsWith("proxy", StringComparison.Ordinal);

    /// <summary>A proxy of release 0.4.0 or earlier fails a call if a stopping streaming node rejects its new stream.</summary>
    private static bool IsGoAwayError(Exception e) =>
        e is MilvusException && e.Message.Contains("unexpected HttpRequestException: The request was aborted", StringComparison.Ordinal);

    private int PortOf(string node) => _firstPort + Array.IndexOf(Nodes, node);

    private Task LaunchAsync(string node, string executable, string[] settings)
    {
        _executables[node] = executable;
        var process = _running[node] = new(
            node, Tools.StartInfo(ServerProcess.RunnerOf(executable), Command(node, executable, settings), _folder.Path));
        string[] signs = [node.StartsWith("logstore", StringComparison.Ordinal) ? "is up at" : "MiniMilvus is ready", "standing by"];
        return BackgroundProcess.WaitAsync(
            [process], () => Task.FromResult((signs.Any(process.Log.Contains) ? 0 : 1, $"expected {node} to be ready")));
    }

    private async Task<bool> TryWriteAndReadAsync(MilvusClient client, Predicate<Exception> isNoAnswer)
    {
        try
        {
            if (!await _ledger.InsertAsync(client, _next += Rows, Rows, isNoAnswer))
            {
                return false;
            }

            Assert.Equal(Rows, await client.GetCollection(_ledger.Collection).CountAsync($"id >= {_next}", ConsistencyLevel.Strong));
            return true;
        }
        catch (Exception e) when (isNoAnswer(e))
        {
            return false;
        }
    }
}
