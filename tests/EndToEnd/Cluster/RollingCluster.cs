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
    private readonly List<ClusterNode> _nodes;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly ClusterWorkload _workload;
    private volatile string? _restarting;

    public RollingCluster(ITestOutputHelper output)
    {
        var specs = ClusterNode.Layout(_folder.Data, hasServices: false).ToDictionary(spec => spec.Name);
        _nodes = [.. Nodes.Select(name => new ClusterNode(specs[name], _folder.Path))];
        var proxies = ClusterNode.TargetOf(_nodes);
        var target = proxies with
        {
            HasCatalogLeases = () => _nodes.All(node => node.Process is not null),

            // A proxy of release 0.4.0 or earlier fails a call if a stopping streaming node rejects its new stream.
            IsKnownBug = (proxy, error) => _restarting == "streamingnode-1" && proxies.ProcessAt(proxy) is null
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

    private List<BackgroundProcess> Runs => _nodes.ConvertAll(node => node.Run);

    public string AddressOf(string node) => Find(node).Address.Authority;

    public string LogOf(string node) => Find(node).Run.Log;

    /// <summary>For a run whose standard input is not held open.</summary>
    public string[] Command(string node, string executable, string[] settings) =>
        [.. Find(node).Command(executable, settings).Where(argument => argument != "--exit-on-stdin-close")];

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
            $"{violations.Count} violations:\n{string.Join('\n', violations.Take(10))}\n{string.Join('\n', Runs)}");
    }

    public Task StopAsync(string node) => Find(node).Run.StopAsync(TimeSpan.FromMinutes(1));

    public Task FlushAsync() => _workload.FlushAsync();

    public Task WaitForLogAsync(string text, params string[] nodes) => BackgroundProcess.WaitAsync(
        [.. nodes.Select(node => Find(node).Run)],
        () => Task.FromResult((nodes.Any(node => LogOf(node).Contains(text, StringComparison.Ordinal)) ? 0 : 1, $"expected '{text}'")));

    public async ValueTask DisposeAsync()
    {
        await _workload.DisposeAsync();
        await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));
        _folder.Dispose();
    }

    private ClusterNode Find(string name) => _nodes.Single(node => node.Name == name);

    private Task LaunchAsync(string node, string executable, string[] settings)
    {
        Find(node).Start(executable, settings);
        var process = Find(node).Run;
        string[] signs = [node.StartsWith("logstore", StringComparison.Ordinal) ? "is up at" : "MiniMilvus is ready", "standing by"];
        return BackgroundProcess.WaitAsync(
            [process], () => Task.FromResult((signs.Any(process.Log.Contains) ? 0 : 1, $"expected {node} to be ready")),
            intervalMilliseconds: 100);
    }

    private async Task ProgressAsync(string step, bool includesUsers)
    {
        var since = _clock.Elapsed;
        await BackgroundProcess.WaitAsync(Runs, Check, (int)ClusterWorkload.ProgressTimeMax.TotalSeconds, 100);
        Assert.DoesNotContain(Runs, process => process.HasExited);
        _output.WriteLine($"{since.TotalSeconds,7:0.0} s {step}: progressed in {(_clock.Elapsed - since).TotalSeconds:0.0} s");

        Task<(int, string)> Check()
        {
            var left = _workload.Stalled(since, includesUsers);
            return Task.FromResult((left.Count, $"no progress after {step}:\n  {string.Join("\n  ", left)}"));
        }
    }
}
