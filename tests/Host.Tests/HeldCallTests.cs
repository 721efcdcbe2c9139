using System.Net;
using System.Net.Sockets;
using System.Text;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Launcher;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Host.Tests;

/// <summary>Clients that call while the server starts.</summary>
public sealed class HeldCallTests : IDisposable
{
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(2);
    private readonly TemporaryFolder _folder = new();
    private readonly HostOptions _options;
    private readonly GrpcChannel _channel;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public HeldCallTests()
    {
        _options = TestHost.In(_folder.Path) with { GrpcPort = ReservedPorts.Take(), HttpPort = ReservedPorts.Take() };
        _channel = GrpcChannel.ForAddress($"http://127.0.0.1:{_options.GrpcPort}", new() { HttpHandler = Contracts.Http2Handler.Create() });
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Port_accepts_connections_before_the_stores_are_open_unless_the_server_may_stand_by(bool mayStandBy)
    {
        var isAccepted = false;
        var options = _options with { Coordinator = _options.Coordinator with { EnableActiveStandby = mayStandBy } };
        var hooks = new ServerHooks
        {
            Objects = store =>
            {
                isAccepted = Accepts();
                return store;
            },
        };

        await using var server = await MiniMilvusServer.StartAsync(options, hooks, default);

        Assert.Equal(!mayStandBy, isAccepted);
    }

    [Fact]
    public async Task Start_that_fails_before_it_serves_closes_the_port()
    {
        var hooks = new ServerHooks { Objects = _ => throw new InvalidOperationException("injected") };
        await Assert.ThrowsAsync<InvalidOperationException>(() => MiniMilvusServer.StartAsync(_options, hooks, default));
        Assert.False(Accepts());
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Calls_wait_for_the_outcome_of_the_start_while_health_says_starting(bool succeeds)
    {
        var (reached, resumed) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        var starting = Task.Run(() => MiniMilvusServer.StartAsync(_options, new ServerHooks { Coordinator = Pause }, default));
        await reached.Task.WaitAsync(s_patience);
        var client = new MilvusService.MilvusServiceClient(_channel);
        var health = new Health.HealthClient(_channel);
        await health.CheckAsync(new());

        var held = client.ShowCollectionsAsync(new()).ResponseAsync;
        var rest = _http.SendAsync(new(HttpMethod.Post, $"http://127.0.0.1:{_options.GrpcPort}/v2/vectordb/collections/list")
        {
            Content = new StringContent("{}", Encoding.UTF8, "application/json"),
            Headers = { { "Request-Timeout", "120" } },
        });
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.NotServing, (await health.CheckAsync(new())).Status);
        var unhealthy = await Assert.ThrowsAsync<RpcException>(async () => await client.CheckHealthAsync(new()));
        Assert.Equal(StatusCode.Unavailable, unhealthy.StatusCode);
        using var readiness = await _http.GetAsync(new Uri($"http://127.0.0.1:{_options.HttpPort}/healthz"));
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "starting"), (readiness.StatusCode, await readiness.Content.ReadAsStringAsync()));
        using var impatient = await _http.SendAsync(new(HttpMethod.Get, $"http://127.0.0.1:{_options.GrpcPort}/v1/vector/collections")
        {
            Headers = { { "Request-Timeout", "0.05" } },
        });
        Assert.Equal(HttpStatusCode.ServiceUnavailable, impatient.StatusCode);
        Assert.False(held.IsCompleted || rest.IsCompleted);
        resumed.SetResult();

        if (succeeds)
        {
            await using var server = await starting;
            Assert.Equal((0, HttpStatusCode.OK), ((await held).Status.Code, (await rest).StatusCode));
            return;
        }

        await Assert.ThrowsAsync<InvalidOperationException>(() => starting);
        var status = (await Assert.ThrowsAsync<RpcException>(() => held)).Status;
        Assert.Equal(StatusCode.Unavailable, status.StatusCode);
        Assert.Equal($"the server at 127.0.0.1:{_options.GrpcPort} failed to start", status.Detail);
        Assert.True(await Record.ExceptionAsync(async () => (await rest).EnsureSuccessStatusCode()) is HttpRequestException);

        ICoordinator Pause(ICoordinator coordinator, CatalogView catalog)
        {
            reached.SetResult();
            resumed.Task.Wait(s_patience);
            return succeeds ? coordinator : throw new InvalidOperationException("injected");
        }
    }

    public void Dispose()
    {
        _channel.Dispose();
        _http.Dispose();
        _folder.Delete();
    }

    private bool Accepts()
    {
        using var socket = new TcpClient();
        return Record.Exception(() => socket.Connect(IPAddress.Loopback, _options.GrpcPort)) is null;
    }
}
