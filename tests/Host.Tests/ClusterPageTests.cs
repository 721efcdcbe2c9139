using System.Net;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Host.Http;
using MiniMilvus.LiveView;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Tests;

/// <summary>The cluster view over HTTP and as a command, and the controls of <c>cluster up</c>.</summary>
public sealed class ClusterPageTests : IDisposable
{
    private const string Root = "root:Milvus";
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly SupervisorTests.FakeLauncher _launcher = new();
    private readonly ClusterViewTests.FakePeers _peers = new();
    private readonly ManualTime _time = new();
    private readonly TemporaryFolder _folder = new();

    [Fact]
    public async Task Route_command_and_metrics_show_the_same_cluster()
    {
        await using var server = await StartServerAsync(authorization: false);
        await RestAsync(server, "collections/create", """{"collectionName": "books", "dimension": 2}""");
        await RestAsync(server, "entities/insert", """{"collectionName": "books", "data": [{"id": 1, "vector": [1, 2]}]}""");

        // Meters are process-wide, so another test's scrape may have cached a snapshot from before the insert.
        var inserted = TimeProvider.System.GetUtcNow();
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        JsonElement json;
        do
        {
            await Task.Delay(20, deadline.Token);
            json = JsonElement.Parse(await _http.GetStringAsync($"http://{server.HttpAddress}/webui/cluster.json"));
        }
        while (json.GetProperty("time").GetDateTimeOffset() < inserted);

        var shard = Assert.Single(json.GetProperty("shards").EnumerateArray());
        var channel = json.GetProperty("channels")[0];
        Assert.Equal(server.GrpcAddress, json.GetProperty("leader").GetString());
        Assert.Equal("books", shard.GetProperty("collection").GetString());
        Assert.Equal(("open", 1), (channel.GetProperty("state").GetString(), channel.GetProperty("term").GetInt32()));
        Assert.True(channel.GetProperty("flush_lag").GetProperty("bytes").GetInt64() > 0);

        var metrics = await _http.GetStringAsync($"http://{server.HttpAddress}/metrics");
        Assert.Contains("minimilvus_cluster_channel_term{channel_name=\"by-dev-rootcoord-dml_0\"} ", metrics, StringComparison.Ordinal);
        Assert.Contains($"minimilvus_cluster_node_up{{address=\"{server.GrpcAddress}\"", metrics, StringComparison.Ordinal);
        Assert.DoesNotContain("books", string.Concat(metrics.Split('\n').Where(l => l.Contains("_cluster_", StringComparison.Ordinal))));

        // The manual clock keeps the command's deadline from expiring on a slow machine.
        using var output = new StringWriter();
        var command = new CommandContext(new() { CoordinatorAddress = server.GrpcAddress }, output) { Platform = new() { Time = _time } };
        await InspectClusterVerb.RunAsync(command, json: false, askSupervisor: () => throw new InvalidOperationException());
        Assert.StartsWith($"leader: coordinator at {server.GrpcAddress}", output.ToString(), StringComparison.Ordinal);
        Assert.Matches(@"by-dev-rootcoord-dml_0 +streamingnode \d+ +1 +open ", output.ToString());
        Assert.Matches(@"dml_0_\d+v0 +books +querynode \d+ +ready", output.ToString());

        Assert.Equal(HttpStatusCode.NotFound, await SendAsync(HttpMethod.Post, $"http://{server.HttpAddress}/webui/nodes/proxy-1/kill"));
    }

    [Fact]
    public async Task Command_without_a_cluster_says_how_to_name_one()
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() =>
            new ClusterVerbs(new(_folder.Path), TextWriter.Null, _time).InspectAsync(default));

        Assert.Contains("pass --address HOST:PORT", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Collection_names_are_sent_only_if_the_server_shows_names(bool showsNames)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRoutingCore();
        await using var app = builder.Build();
        var snapshot = ClusterSnapshot.Empty with { Shards = [new("dml_0_7v0", ShardView.Unassigned, null, "books")] };
        new WebUi(_ => null, showsNames).Map(app, null, _ => Task.FromResult(snapshot));
        await app.StartAsync();

        var json = await _http.GetStringAsync($"{app.Urls.Single()}/webui/cluster.json");

        Assert.Contains("dml_0_7v0", json, StringComparison.Ordinal);
        Assert.Equal(showsNames, json.Contains("books", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Page_controls_nodes_and_works_without_a_leader()
    {
        await using var supervisor = await StartSupervisorAsync("127.0.0.1:1");
        await using var page = await StartPageAsync(new HostOptions(), supervisor);

        Assert.Equal(HttpStatusCode.NoContent, await SendAsync(HttpMethod.Post, At(page, "nodes/proxy-1/pause"), origin: OriginOf(page)));
        var snapshot = ClusterSnapshot.Parse(await _http.GetByteArrayAsync(At(page, "cluster.json")));
        Assert.Equal((null, true), (snapshot.Leader, snapshot.HasControls));
        Assert.Equal(("proxy-1", "paused", "paused"), (snapshot.Nodes[0].Name, snapshot.Nodes[0].State, snapshot.Events[0].Kind));

        Assert.Equal(HttpStatusCode.NoContent, await SendAsync(HttpMethod.Post, At(page, "nodes/proxy-1/resume")));
        Assert.Equal(HttpStatusCode.NoContent, await SendAsync(HttpMethod.Post, At(page, "nodes/proxy-1/kill")));
        Assert.Equal(HttpStatusCode.BadRequest, await SendAsync(HttpMethod.Post, At(page, "nodes/nobody/kill")));
        Assert.Equal(["proxy-1 Pause", "proxy-1 Resume", "proxy-1 Kill"], _launcher.Signals);
        Assert.Contains("cluster.js", await _http.GetStringAsync(At(page, "")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Page_cuts_and_repairs_links()
    {
        await using var supervisor = await StartSupervisorAsync("127.0.0.1:1");
        await using var page = await StartPageAsync(new HostOptions { AllowedHosts = "*" }, supervisor);
        Task<HttpStatusCode> PostAsync(string path, string? origin = null) => SendAsync(HttpMethod.Post, At(page, path), origin: origin);

        Assert.Equal(HttpStatusCode.NoContent, await PostAsync("nodes/proxy-1/cut/all"));
        Assert.Equal(HttpStatusCode.NoContent, await PostAsync("nodes/all/refuse/proxy-1"));
        Assert.Equal(HttpStatusCode.NoContent, await PostAsync("nodes/proxy-1/repair/all"));
        Assert.Equal(HttpStatusCode.BadRequest, await PostAsync("nodes/proxy-1/cut/nobody"));
        Assert.Equal(HttpStatusCode.Forbidden, await PostAsync("nodes/all/cut/all", "https://other.example"));

        var snapshot = ClusterSnapshot.Parse(await _http.GetByteArrayAsync(At(page, "cluster.json")));
        Assert.Equal([new("all", "proxy-1", IsRefused: true)], snapshot.Cuts!);
        Assert.Equal(["cut", "cut", "repaired"], snapshot.Events.Select(e => e.Kind));
        Assert.Equal("proxy-1 to all (silent)", snapshot.Events[0].Subject);
    }

    [Fact]
    public async Task Paused_leader_is_not_asked()
    {
        var coordinator = new NodeSpec("coordinator-1", Stage.Coordinators, [], [2], new("http://127.0.0.1:1/healthz"));
        await using var supervisor = new Supervisor([coordinator], _launcher, new([]), _time, _ => { });
        await supervisor.StartAsync(default);
        _peers.Answers[coordinator.Address] = Task.FromResult(ClusterSnapshot.Empty with { Leader = coordinator.Address });
        var view = new SupervisorView(supervisor, _peers, _time);
        Assert.Equal(coordinator.Address, (await view.ReadAsync(default)).Leader);

        supervisor.Pause("coordinator-1");
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal("no coordinator is running", (await view.ReadAsync(default)).Error);
    }

    [Fact]
    public async Task Controls_reject_other_methods_sites_and_hosts_even_if_all_hosts_are_allowed()
    {
        await using var supervisor = await StartSupervisorAsync("127.0.0.1:1");
        await using var page = await StartPageAsync(new HostOptions { AllowedHosts = "*" }, supervisor);
        var kill = At(page, "nodes/proxy-1/kill");

        Assert.Equal(HttpStatusCode.MethodNotAllowed, await SendAsync(HttpMethod.Get, kill));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(HttpMethod.Post, kill, origin: "https://other.example"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(HttpMethod.Post, kill, origin: "http://127.0.0.1:1"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(HttpMethod.Post, kill, origin: "null"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(HttpMethod.Post, kill, "other.example", "http://other.example"));
        Assert.Empty(_launcher.Signals);
        Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Get, page.Url, host: "other.example"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task With_authorization_the_view_and_the_controls_require_an_administrator()
    {
        await using var server = await StartServerAsync(authorization: true);
        await RestAsync(server, "users/create", """{"userName": "guest", "password": "Password1"}""");
        await using var supervisor = await StartSupervisorAsync(server.HttpAddress);
        await using var page = await StartPageAsync(new HostOptions { Security = SecuredServer.Login }, supervisor);
        (HttpMethod Method, string Url)[] requests =
        [
            (HttpMethod.Get, $"http://{server.HttpAddress}/webui/cluster.json"),
            (HttpMethod.Get, $"http://{server.HttpAddress}/webui/collections.json"),
            (HttpMethod.Get, At(page, "cluster.json")),
            (HttpMethod.Post, At(page, "nodes/proxy-1/pause")),
        ];

        foreach (var (method, url) in requests)
        {
            Assert.Equal(HttpStatusCode.Unauthorized, await SendAsync(method, url));
            Assert.Equal(HttpStatusCode.Unauthorized, await SendAsync(method, url, login: "guest:Password1"));
            Assert.Empty(_launcher.Signals);
            Assert.InRange((int)await SendAsync(method, url, login: Root), 200, 204);
        }

        // The only node is now paused, so no login can be checked.
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await SendAsync(HttpMethod.Post, At(page, "nodes/proxy-1/kill"), login: Root));
        Assert.Equal(["proxy-1 Pause"], _launcher.Signals);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Command_reads_the_client_port_with_the_login_of_an_administrator_and_reports_other_logins_as_rejected()
    {
        await using var server = await StartServerAsync(authorization: true);
        await RestAsync(server, "users/create", """{"userName": "guest", "password": "Password1"}""");
        using var connections = Transport.Connections.ToRoles("");

        Assert.Equal(server.GrpcAddress, (await DescribeAsync(Root)).Leader);
        foreach (var token in new[] { null, "guest:Password1", "root:wrong" })
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(() => DescribeAsync(token));
            Assert.Equal(ErrorKind.Invalid, error.Kind);
            Assert.Contains("administrator's USER:PASSWORD in MILVUS_TOKEN", error.Message, StringComparison.Ordinal);
        }

        Task<ClusterSnapshot> DescribeAsync(string? token) =>
            new AnyPortClient(new(connections, _time), token, _time).DescribeAsync(server.GrpcAddress);
    }

    public void Dispose()
    {
        _http.Dispose();
        _folder.Delete();
    }

    private static string OriginOf(ControlPage page) => new Uri(page.Url).GetLeftPart(UriPartial.Authority);

    private static string At(ControlPage page, string path) => $"{OriginOf(page)}/webui/{path}";

    private Task<MiniMilvusServer> StartServerAsync(bool authorization) => MiniMilvusServer.StartAsync(
        TestHost.In(_folder.Path) with
        {
            Security = SecuredServer.Login with { AuthorizationEnabled = authorization },
        },
        default);

    private async Task<Supervisor> StartSupervisorAsync(string httpAddress)
    {
        var proxy = new NodeSpec("proxy-1", Stage.Proxies, [], [2], new($"http://{httpAddress}/healthz"));
        var supervisor = new Supervisor([proxy], _launcher, new([proxy]), _time, _ => { });
        await supervisor.StartAsync(default);
        return supervisor;
    }

    private Task<ControlPage> StartPageAsync(HostOptions options, Supervisor supervisor) =>
        ControlPage.StartAsync(options, 0, supervisor, new(supervisor, _peers, _time), _time, default);

    private async Task RestAsync(MiniMilvusServer server, string route, string body)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{server.GrpcAddress}/v2/vectordb/{route}");
        request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        request.Headers.Add("Authorization", $"Bearer {Root}");
        using var response = await _http.SendAsync(request);
        Assert.StartsWith("{\"code\":0", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private async Task<HttpStatusCode> SendAsync(
        HttpMethod method, string url, string? host = null, string? origin = null, string? login = null)
    {
        using var request = new HttpRequestMessage(method, url);
        request.Headers.Host = host;
        request.Headers.Authorization = login is null ? null : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        if (origin is not null)
        {
            request.Headers.Add("Origin", origin);
        }

        using var response = await _http.SendAsync(request);
        return response.StatusCode;
    }
}
