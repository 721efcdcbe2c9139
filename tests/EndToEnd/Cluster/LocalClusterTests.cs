using System.Diagnostics;
using System.Text.Json;
using MiniMilvus.Client;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary><c>minimilvus cluster</c>, used as docs/operating/cluster.md describes.</summary>
public sealed class LocalClusterTests : IAsyncDisposable
{
    private const int PortCount = 33;
    private const int Rows = 50;
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(4);
    private readonly DataFolder _folder = new();
    private readonly int _port = ReservedPorts.Take(PortCount + 1);
    private readonly Ledger _ledger = new("rows");
    private BackgroundProcess? _supervisor;
    private long _nextKey;

    public static TheoryData<string> Backends => Tools.IsLong ? ["", "--etcd --s3"] : [""];

    [Theory, MemberData(nameof(Backends))]
    public async Task Cluster_keeps_every_row_through_kills_and_pauses_and_leaves_no_process(string backend)
    {
        Tools.RequireLinux();
        string[] options = ["--demo", .. backend.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
        await UpAsync(options);
        using var first = new MilvusClient(new Uri($"http://127.0.0.1:{_port}"));
        using var second = new MilvusClient(new Uri($"http://127.0.0.1:{_port + 1}"));
        await _ledger.CreateAsync(first);
        await WriteAsync(first);
        Assert.Contains("a cluster is already running", await ClusterAsync(1, "up"), StringComparison.Ordinal);

        var proxy = (await DemoProgressAsync()).GetProperty("writer").GetProperty("proxy");
        await ClusterAsync(0, "kill", proxy.ValueEquals($"127.0.0.1:{_port}") ? "proxy-1" : "proxy-2");
        await ClusterAsync(0, "kill", "streamingnode-1");
        await WriteAsync(second);
        var fault = (await DemoProgressAsync()).GetProperty("fault");
        Assert.Equal("streamingnode", fault.GetProperty("node").GetProperty("role").GetString());
        await UntilAsync("the loss is in the cluster view", async () =>
        {
            string[] inspect = [ServerProcess.Executable, "inspect", "cluster", "--json"];
            var (_, view) = await Tools.RunAsync(s_deadline, ServerProcess.Runner, inspect, _folder.Path);
            return view.Contains("\"kind\":\"node lost\",\"node\":{\"role\":\"streamingnode\"", StringComparison.Ordinal);
        });
        Assert.Contains($"page: http://127.0.0.1:{_port + 16}/webui/", await ClusterAsync(0, "status"), StringComparison.Ordinal);
        await ClusterAsync(0, "pause", "logstore-1");
        await WriteAsync(first);
        var paused = (await StatusAsync())["logstore-1"];
        Assert.Equal("paused", paused.State);
        await UntilAsync("logstore-1 is frozen", () => Task.FromResult(SystemState(paused.Id) == 'T'));
        await ClusterAsync(0, "resume", "logstore-1");
        Assert.NotEqual('T', SystemState(paused.Id));

        Dictionary<string, Node> nodes = [];
        await UntilAsync("every node is up", async () =>
            (nodes = await StatusAsync()).Values.Where(n => n.State != "ready").ToList() is [{ State: "standby" }]);
        Assert.NotEqual("0", nodes["streamingnode-1"].Restarts);
        Assert.Contains("streamingnode-2", nodes.Keys);
        await _ledger.AssertByQueryAsync(second);

        await ClusterAsync(0, "down");
        Assert.Equal(0, await _supervisor!.WaitForExitAsync(s_deadline));
        await _supervisor.DisposeAsync();
        Assert.All(nodes.Values, n => Assert.Null(SystemState(n.Id)));
        Assert.Contains("MiniMilvus is ready", await ClusterAsync(0, "logs", "proxy-2"), StringComparison.Ordinal);

        // The short run kills the supervisor as soon as the coordinators are up, which saves starting the other nodes again.
        await UpAsync(options, Tools.IsLong ? "The cluster is ready" : "starting logstore-1");
        if (Tools.IsLong)
        {
            using var again = new MilvusClient(new Uri($"http://127.0.0.1:{_port}"));
            await again.GetCollection(_ledger.Collection).WaitForCollectionLoadAsync();
            await _ledger.AssertByQueryAsync(again);
            await DemoProgressAsync();
        }

        await ClusterAsync(0, "pause", "coordinator-1");
        nodes = await StatusAsync();
        _supervisor.Signal("KILL");
        await UntilAsync("no node outlives the supervisor", () => Task.FromResult(nodes.Values.All(n => SystemState(n.Id) is null)));
        Assert.Contains("no cluster is running", await ClusterAsync(3, "status"), StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        await (_supervisor?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Dispose();
    }

    /// <summary>The state that <c>ps</c> shows; null if the node has exited, even if its ID was reused.</summary>
    private char? SystemState(string id)
    {
        try
        {
            var stat = File.ReadAllText($"/proc/{id}/stat");
            var isNode = File.ReadAllText($"/proc/{id}/cmdline").Contains(Path.GetFileName(_folder.Path), StringComparison.Ordinal);
            return isNode ? stat[stat.LastIndexOf(')') + 2] : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    private async Task UpAsync(string[] options, string awaited = "The cluster is ready")
    {
        string[] arguments =
            [ServerProcess.Executable, "cluster", "up", .. options, "--grpc-port", $"{_port}", "--http-port", $"{_port + PortCount}"];
        _supervisor = new BackgroundProcess("the supervisor", Tools.StartInfo(ServerProcess.Runner, arguments, _folder.Path));
        await _supervisor.WaitUntilReadyAsync(line => line.Contains(awaited, StringComparison.Ordinal), s_deadline);
    }

    private async Task<string> ClusterAsync(int expectedCode, params string[] arguments)
    {
        var (code, output) = arguments is ["status"] && expectedCode == 0 // It is polled.
            ? await Verbs.RunAsync("cluster", "status", "--data", Path.Combine(_folder.Path, "minimilvus-data"))
            : await Tools.RunAsync(s_deadline, ServerProcess.Runner, [ServerProcess.Executable, "cluster", .. arguments], _folder.Path);
        Assert.True(code == expectedCode, $"cluster {arguments[0]} exited with code {code}: {output}\n{_supervisor}");
        return output;
    }

    private async Task<Dictionary<string, Node>> StatusAsync() => (await ClusterAsync(0, "status")).Split('\n').Skip(1)
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        .Where(cells => cells.Length > 0 && !cells[0].EndsWith(':'))
        .ToDictionary(cells => cells[0], cells => new Node(cells[1], cells[2], cells[3]));

    /// <summary>Waits until the demo has written and read back more rows, and asserts that none is lost.</summary>
    private async Task<JsonElement> DemoProgressAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var page = new Uri($"http://127.0.0.1:{_port + 16}/webui/cluster.json");
        async Task<JsonElement> ReadAsync() => JsonElement.Parse(await http.GetStringAsync(page)).GetProperty("demo");
        var demo = await ReadAsync();
        var target = demo.GetProperty("acknowledged").GetInt32() + Rows;
        await UntilAsync("the demo checks new rows", async () => (demo = await ReadAsync()).GetProperty("checked").GetInt32() >= target);
        Assert.Equal(0, demo.GetProperty("lost").GetInt32());
        return demo;
    }

    /// <summary>Every attempt has new keys, because a failed one may have been applied.</summary>
    private Task WriteAsync(MilvusClient client) =>
        UntilAsync("an insert is acknowledged", () => _ledger.InsertAsync(client, _nextKey += Rows, Rows));

    private async Task UntilAsync(string what, Func<Task<bool>> holds)
    {
        for (var waited = Stopwatch.StartNew(); !await holds(); await Task.Delay(500))
        {
            Assert.True(waited.Elapsed < s_deadline, $"timed out waiting for: {what}\n{_supervisor}");
        }
    }

    private sealed record Node(string Id, string State, string Restarts);
}
