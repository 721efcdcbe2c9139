using System.Diagnostics;
using MiniMilvus.EndToEnd.Chaos;
using MiniMilvus.Experiments;
using MiniMilvus.Host.Cluster;

namespace MiniMilvus.EndToEnd;

/// <summary>A cluster on log stores and a local folder, whose nodes are restarted one at a time under the chaos workload.</summary>
internal sealed class RollingCluster : IAsyncDisposable
{
    private readonly ITestOutputHelper _output;
    private readonly DataFolder _folder = new();
    private readonly Dictionary<string, NodeSpec> _specs;
    private readonly List<ClusterNode> _nodes;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly ClusterWorkload _workload;

    public RollingCluster(ITestOutputHelper output)
    {
        _specs = TestNodes.Layout(_folder.Data, hasServices: false).ToDictionary(spec => spec.Name);
        _nodes = [.. Nodes.Select(name => new ClusterNode(_specs[name], new(_folder.Data)))];
        (_output, _workload) = (output, new ClusterWorkload(TestNodes.TargetOf(_nodes), seed: 1, _clock));
    }

    /// <summary>In the order of an upgrade.</summary>
    public static string[] Nodes { get; } =
    [
        "coordinator-2", "coordinator-1", "logstore-1", "logstore-2", "logstore-3", "streamingnode-1", "querynode-1", "querynode-2",
        "datanode-1", "proxy-1", "proxy-2",
    ];

    private string Logs => string.Join('\n', _nodes.SelectMany(node => node.Log.Split('\n').TakeLast(200).Prepend($"{node.Name}:")));

    /// <summary>For a run whose standard input is not held open.</summary>
    public string[] Command(string node, string[] settings) =>
        [.. _specs[node].With(settings).Command.Where(argument => argument != "--exit-on-stdin-close")];

    public async Task StartAsync(params string[] settings)
    {
        await LaunchAsync("coordinator-1", settings);
        await Task.WhenAll([.. Nodes.Except(["coordinator-1"]).Select(node => LaunchAsync(node, settings))]);
        await _workload.StartAsync();
        await ProgressAsync("start", includesUsers: true);
    }

    /// <summary>Stops the node with SIGTERM and starts it again under load. Every client must then succeed.</summary>
    public async Task RestartAsync(string node, params string[] settings)
    {
        await StopAsync(node);
        await LaunchAsync(node, settings);
        await ProgressAsync(node, includesUsers: node == Nodes[^1]);
    }

    /// <summary>Stops the clients and checks their history.</summary>
    public async Task FinishAsync()
    {
        await _workload.FinishAsync();
        _output.WriteLine($"{_clock.Elapsed.TotalSeconds,7:0.0} s final reads\n{string.Join('\n', _workload.Summary)}");
        var violations = _workload.Violations();
        Assert.True(violations.Count == 0,
            $"{violations.Count} violations:\n{string.Join('\n', violations.Take(10))}\n{Logs}");
    }

    public Task StopAsync(string node) => Find(node).EndAsync(NodeSignal.Terminate).WaitAsync(TimeSpan.FromMinutes(1));

    public Task FlushAsync() => _workload.FlushAsync();

    public async ValueTask DisposeAsync()
    {
        await _workload.DisposeAsync();
        await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));
        _folder.Dispose();
    }

    private ClusterNode Find(string name) => _nodes.Single(node => node.Name == name);

    private Task LaunchAsync(string name, string[] settings)
    {
        var (node, earlier) = (Find(name), Find(name).Log.Length);
        node.Spec = _specs[name].With(settings);
        node.Start();

        // Read from the log, because a standby coordinator is not ready.
        string[] signs = [node.Role == "logstore" ? "is up at" : "MiniMilvus is ready", "standing by"];
        return WaitAsync([name], ClusterNode.ReadyTimeMax, () => signs.Any(node.Log[earlier..].Contains) ? [] : [$"{name} to be ready"]);
    }

    private async Task ProgressAsync(string step, bool includesUsers)
    {
        var since = _clock.Elapsed;
        await WaitAsync(Nodes, ClusterWorkload.ProgressTimeMax, () => _workload.Stalled(since, includesUsers));
        _output.WriteLine($"{since.TotalSeconds,7:0.0} s {step}: progressed in {(_clock.Elapsed - since).TotalSeconds:0.0} s");
    }

    private async Task WaitAsync(string[] nodes, TimeSpan limit, Func<List<string>> pending)
    {
        for (var began = _clock.Elapsed; ; await Task.Delay(ClusterNode.PollInterval))
        {
            await Task.WhenAll(nodes.Select(node => Find(node).ThrowIfExitedAsync()));
            if (pending() is not [_, ..] left)
            {
                return;
            }

            if (_clock.Elapsed - began > limit)
            {
                Assert.Fail($"Still waiting after {limit} for:\n  {string.Join("\n  ", left)}\n{Logs}");
            }
        }
    }
}
