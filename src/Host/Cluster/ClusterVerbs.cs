using MiniMilvus.Contracts;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Host.Security;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Storage;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Cluster;

/// <summary>The <c>minimilvus cluster</c> commands.</summary>
/// <param name="output">Must be thread-safe.</param>
internal sealed class ClusterVerbs(ClusterFolder folder, TextWriter output, TimeProvider time)
{
    private static readonly TimeSpan s_downPoll = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan s_downTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Runs the cluster until <paramref name="ct"/> is canceled or <c>cluster down</c> is called.</summary>
    public async Task<int> UpAsync(HostOptions options, IReadOnlyList<NodeSpec> nodes, bool hasDemo, CancellationToken ct)
    {
        NodeSpec[] proxies = [.. nodes.Where(n => n.Stage == Stage.Proxies)];
        using var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false };
        using var http = new HttpClient(handler);
        var demo = hasDemo ? CreateDemo(options.Security, proxies, http) : null;
        using var held = folder.Acquire();
        foreach (var node in nodes)
        {
            ProcessLauncher.CheckCanStart(node);
        }

        using var launcher = new ProcessLauncher(folder);
        var cuts = new LinkCuts(nodes);
        await using var relay = new LinkRelay(nodes, cuts);
        await using var supervisor = new Supervisor([.. nodes.Select(relay.Attach)], launcher, cuts, time, Report);
        var secret = nodes[^1].Environment.GetValueOrDefault("MINIMILVUS__RoleSecret", options.RoleSecret);
        using var connections = Connections.ToRoles(secret, RoleTls.Load(options, time));
        var view = new SupervisorView(supervisor, new ClusterClient(connections, time), time, demo);
        await using var page = await ControlPage.StartAsync(options, ClusterLayout.PagePortOf(options), supervisor, view, time, ct);
        await using var control = new ControlSocket(folder, supervisor, view, page.Url);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var serving = ServeAsync(supervisor, proxies, page.Url, demo, stop.Token);
        await Task.WhenAny(serving, control.DownRequested);
        stop.Cancel();
        try
        {
            await serving;
        }
        catch (OperationCanceledException)
        {
            Report("stopping the cluster");
        }

        // The socket stays open during the shutdown, so that `status` and `down` do not report a stopped cluster too early.
        await supervisor.DisposeAsync();
        return 0;
    }

    public async Task<ClusterSnapshot> InspectAsync(CancellationToken ct)
    {
        return File.Exists(folder.SocketFile)
            ? (await ControlSocket.SendAsync(folder, new(ControlVerb.Inspect), time, ct)).Snapshot!
            : throw MiniMilvusException.Unavailable(
                $"no cluster is running in {folder.Data}; pass --address HOST:PORT, or the --data of `minimilvus cluster up`");
    }

    public async Task<int> StatusAsync(CancellationToken ct)
    {
        var reply = await ControlSocket.SendAsync(folder, new(ControlVerb.Status), time, ct);
        var nodes = reply.Nodes;
        await WriteRowAsync("NAME", "PID", "STATE", "RESTARTS", "ADDRESS", "HTTP");
        foreach (var node in nodes)
        {
            var state = node.State.ToString().ToLowerInvariant();
            await WriteRowAsync(node.Name, $"{node.ProcessId}".PadLeft(1, '-'), state, $"{node.Restarts}", node.Address, node.HttpAddress);
        }

        foreach (var node in nodes.Where(n => n.Detail.Length > 0))
        {
            await output.WriteLineAsync($"{node.Name}: {node.Detail}");
        }

        await output.WriteAsync(CutsOf(reply));
        await output.WriteLineAsync($"page: {reply.PageUrl}");
        return 0;

        Task WriteRowAsync(string name, string id, string state, string restarts, string address, string http) =>
            output.WriteLineAsync($"{name,-17}{id,-9}{state,-10}{restarts,-10}{address,-17}{http}");
    }

    public async Task<int> SignalAsync(ControlVerb verb, string node, CancellationToken ct)
    {
        await ControlSocket.SendAsync(folder, new(verb, node), time, ct);
        await output.WriteLineAsync(verb switch
        {
            ControlVerb.Kill => $"{node} was killed and will restart",
            ControlVerb.Pause => $"{node} is paused until `minimilvus cluster resume {node}`",
            _ => $"{node} is resumed",
        });
        return 0;
    }

    /// <summary>Cuts or repairs links, and prints the cuts that are then in effect.</summary>
    public async Task<int> ChangeLinksAsync(ControlRequest request, CancellationToken ct)
    {
        var cuts = CutsOf(await ControlSocket.SendAsync(folder, request, time, ct));
        await output.WriteLineAsync(cuts.Length > 0 ? cuts.TrimEnd() : "no link is cut");
        return 0;
    }

    /// <summary>Reads the file directly, so that it also works after the cluster has stopped.</summary>
    public async Task<int> LogsAsync(string node, CancellationToken ct)
    {
        var nodes = folder.NodesWithLogs();
        if (!nodes.Contains(node))
        {
            throw nodes.Count > 0 ? Supervisor.UnknownNode(node, nodes)
                : MiniMilvusException.Unavailable($"no cluster has run in {folder.Data}; pass its --data");
        }

        using var log = new StreamReader(new FileStream(folder.LogOf(node), FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        await output.WriteAsync(await log.ReadToEndAsync(ct));
        return 0;
    }

    /// <summary>Returns when the supervisor has exited, and with it every node.</summary>
    public async Task<int> DownAsync(CancellationToken ct)
    {
        var supervisor = (await ControlSocket.SendAsync(folder, new(ControlVerb.Down), time, ct)).Supervisor;
        for (var began = time.GetTimestamp(); ProcessMark.IsRunning(supervisor); await Task.Delay(s_downPoll, time, ct))
        {
            if (time.GetElapsedTime(began) >= s_downTimeout)
            {
                throw MiniMilvusException.Unavailable(
                    $"the cluster in {folder.Data} did not stop within {s_downTimeout.TotalMinutes:0} minutes");
            }
        }

        await output.WriteLineAsync($"the cluster has stopped; its data is kept in {folder.Data}");
        return 0;
    }

    private string CutsOf(ControlReply reply) => string.Concat((reply.Cuts ?? []).Select(cut => $"cut: {cut}{output.NewLine}"));

    private DemoWorkload CreateDemo(SecurityOptions security, NodeSpec[] proxies, HttpClient http)
    {
        if (security.TlsMode != 0)
        {
            throw MiniMilvusException.Invalid("--demo does not support TLS on the client port; set Common:Security:TlsMode to 0");
        }

        var login = security.AuthorizationEnabled ? ClientToken.FromEnvironment() ?? $"root:{security.DefaultRootPassword}" : null;
        return new(() => new(http, [.. proxies.Select(p => p.Address)], login, time), time);
    }

    private async Task ServeAsync(Supervisor supervisor, NodeSpec[] proxies, string pageUrl, DemoWorkload? demo, CancellationToken ct)
    {
        await supervisor.StartAsync(ct);
        await output.WriteLineAsync($"The cluster is ready: gRPC and REST {string.Join(" and ", proxies.Select(p => p.Address))}, "
            + $"HTTP {proxies[0].Health.Authority}, data in {folder.Data}{output.NewLine}Watch it and inject faults at {pageUrl}");
        if (demo is not null)
        {
            Report($"starting the demo workload in the collection {DemoWorkload.Collection}");
            Report(await demo.RunAsync(ct));
        }

        await Task.Delay(Timeout.InfiniteTimeSpan, time, ct);
    }

    private void Report(string line) => output.WriteLine($"{time.GetUtcNow():HH:mm:ss.fff}Z {line}");
}
