using System.Collections.Concurrent;
using System.Diagnostics;
using MiniMilvus.EndToEnd.Chaos;
using MiniMilvus.Launcher;
using Xunit.Abstractions;

namespace MiniMilvus.EndToEnd;

/// <summary>A cluster on log stores and a local folder, whose nodes are restarted one at a time under the chaos workload.</summary>
internal sealed class RollingCluster : IAsyncDisposable
{
    private readonly ITestOutputHelper _output;
    private readonly DataFolder _folder = new();
    private readonly ConcurrentDictionary<string, BackgroundProcess> _running = [];
    private readonly ConcurrentDictionary<string, (bool IsCurrent, int Starts)> _launched = [];
    private readonly int _firstPort = ReservedPorts.Take(Nodes.Length);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly ClusterWorkload _workload;
    private volatile string? _restarting;

    public RollingCluster(ITestOutputHelper output)
    {
        var target = new Target([.. Nodes.Where(IsProxy).Select(proxy => new Uri($"http://{AddressOf(proxy)}"))])
        {
            Login = ClusterWorkload.Root,
            ProcessAt = proxy => LaunchAt(proxy) is (true, var starts) ? $"{proxy}#{starts}" : null,
            HasCatalogLeases = () => _launched.Values.All(launch => launch.IsCurrent),

            // A proxy of release 0.4.0 or earlier fails a call if a stopping streaming node rejects its new stream.
            IsKnownBug = (proxy, error) => _restarting == "streamingnode-1" && !LaunchAt(proxy).IsCurrent
                && error.Contains("unexpected HttpRequestException: The request was aborted", StringComparison.Ordinal),
        };
        (_output, _workload) = (output, new ClusterWorkload(target, seed: 1, _clock));
    }

    /// <summary>In the order of an upgrade.</summary>
    public static string[] Nodes { get; } =
    [
        "coordinator-2", "coordinator-1", "logstore-1", "logstore-2", "logstore-3", "streamingnode-1", "querynode-1", "querynode-2",
        "datanode-1", "proxy-1", "proxy-2",
    ];

    public string Coordinators => $"{AddressOf("coordinator-1")},{AddressOf("coordinator-2")}";

    public string AddressOf(string node) => $"127.0.0.1:{PortOf(node)}";

    public string LogOf(string node) => _running[node].Log;

    public string[] Command(string node, string executable, string[] settings) =>
    [
        executable, "run", "--roles", node[..^2], "--http-port", "0", "--woodpecker.storage.type", "quorum",
        "--data", node.StartsWith("logstore", StringComparison.Ordinal) ? Path.Combine(_folder.Path, node) : _folder.Data,
        .. IsProxy(node) ? ["--grpc-port", $"{PortOf(node)}"] : new[] { "--grpc-port", "0", "--rolePort", $"{PortOf(node)}" },
        .. node.StartsWith("coordinator", StringComparison.Ordinal)
            ? ["--coordinator.enableActiveStandby", "true"]
            : new[] { "--coordinator", Coordinators },
        .. ClusterWorkload.LoginSettings, .. settings.Contains("--roleSecret") ? [] : ClusterWorkload.RoleSecret, .. settings,
    ];

    public async Task StartAsync(string executable, params string[] settings)
    {
        await LaunchAsync("coordinator-1", executable, settings);
        await Task.WhenAll([.. Nodes.Except(["coordinator-1"]).Select(node => LaunchAsync(node, executable, settings))]);
        await _workload.StartAsync();
        await ProgressAsync("start", includesUsers: true);
    }

    /// <summary>Stops the node with SIGTERM and starts it again under load. Every client must then succeed.</summary>
    public async Task RestartAsync(string node, string executable, params string[] settings)
    {
        _restarting = node;
        await StopAsync(node);
        await LaunchAsync(node, executable, settings);
        await ProgressAsync(node, includesUsers: node == Nodes[^1]);
    }

    /// <summary>Stops the clients and checks their history.</summary>
    public async Task FinishAsync()
    {
        await _workload.FinishAsync();
        _output.WriteLine($"{_clock.Elapsed.TotalSeconds,7:0.0} s final reads\n{string.Join('\n', _workload.Summary)}");
        var violations = _workload.Violations();
        Assert.True(violations.Count == 0,
            $"{violations.Count} violations:\n{string.Join('\n', violations.Take(10))}\n{string.Join('\n', _running.Values)}");
    }

    public async Task StopAsync(string node)
    {
        var process = _running[node];
        await process.StopAsync(TimeSpan.FromMinutes(1));
        _running.TryRemove(node, out _);
        await process.DisposeAsync();
    }

    public Task FlushAsync() => _workload.FlushAsync();

    public Task WaitForLogAsync(string text, params string[] nodes) => BackgroundProcess.WaitAsync(
        [.. nodes.Select(node => _running[node])],
        () => Task.FromResult((nodes.Any(node => LogOf(node).Contains(text, StringComparison.Ordinal)) ? 0 : 1, $"expected '{text}'")));

    public async ValueTask DisposeAsync()
    {
        await _workload.DisposeAsync();
        foreach (var process in _running.Values)
        {
            await process.DisposeAsync();
        }

        _folder.Dispose();
    }

    private static bool IsProxy(string node) => node.StartsWith("proxy", StringComparison.Ordinal);

    private int PortOf(string node) => _firstPort + Array.IndexOf(Nodes, node);

    private (bool IsCurrent, int Starts) LaunchAt(Uri proxy) => _launched[Nodes[proxy.Port - _firstPort]];

    private Task LaunchAsync(string node, string executable, string[] settings)
    {
        _launched[node] = (executable == ServerProcess.Executable, _launched.GetValueOrDefault(node).Starts + 1);
        var start = Tools.StartInfo(ServerProcess.RunnerOf(executable), Command(node, executable, settings), _folder.Path);
        var process = _running[node] = new(node, ClusterWorkload.WithDefaultEnvironment(start));
        string[] signs = [node.StartsWith("logstore", StringComparison.Ordinal) ? "is up at" : "MiniMilvus is ready", "standing by"];
        return BackgroundProcess.WaitAsync(
            [process], () => Task.FromResult((signs.Any(process.Log.Contains) ? 0 : 1, $"expected {node} to be ready")),
            intervalMilliseconds: 100);
    }

    private async Task ProgressAsync(string step, bool includesUsers)
    {
        var since = _clock.Elapsed;
        await BackgroundProcess.WaitAsync([.. _running.Values], Check, (int)ClusterWorkload.ProgressTimeMax.TotalSeconds, 100);
        Assert.DoesNotContain(_running.Values, process => process.HasExited);
        _output.WriteLine($"{since.TotalSeconds,7:0.0} s {step}: progressed in {(_clock.Elapsed - since).TotalSeconds:0.0} s");

        Task<(int, string)> Check()
        {
            var left = _workload.Stalled(since, includesUsers);
            return Task.FromResult((left.Count, $"no progress after {step}:\n  {string.Join("\n  ", left)}"));
        }
    }
}
