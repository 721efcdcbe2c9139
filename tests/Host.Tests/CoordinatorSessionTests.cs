using System.Net;
using System.Threading.Channels;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Contracts.Internal.Coordinator;
using MiniMilvus.Core.Errors;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

/// <summary>A node's side of its session, over real connections.</summary>
public sealed class CoordinatorSessionTests : IAsyncDisposable
{
    private const long NodeId = 7;
    private readonly CancellationTokenSource _stop = new(TimeSpan.FromMinutes(1));
    private readonly Connections _connections = Connections.ToRoles("");
    private readonly List<WebApplication> _servers = [];

    [Fact]
    public async Task Node_resumes_its_session_when_a_heartbeat_finds_it_ended()
    {
        var coordinator = new FakeCoordinator(() => Task.FromResult(false));

        await BeginAsync(await ServeAsync(coordinator));

        Assert.Equal((0, NodeId), (await NextAsync(coordinator), await NextAsync(coordinator)));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Node_keeps_its_session_when_a_heartbeat_fails()
    {
        var (heartbeats, repeated) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        var coordinator = new FakeCoordinator(() =>
        {
            _ = ++heartbeats == 2 && repeated.TrySetResult();
            throw new RpcException(new Status(StatusCode.Internal, "the heartbeat failed"));
        });

        await BeginAsync(await ServeAsync(coordinator));

        await repeated.Task.WaitAsync(_stop.Token);
    }

    /// <summary>Both answer pings, so only the probe of the other address can move the session.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task Session_moves_to_the_successor_of_a_coordinator_that_hangs_or_has_lost_its_lease(bool hangs)
    {
        var old = new FakeCoordinator(() => hangs
            ? new TaskCompletionSource<bool>().Task
            : throw RpcErrors.ToRpc(MiniMilvusException.Unavailable("the lease was not renewed")));
        var successor = new FakeCoordinator(() => Task.FromResult(true));

        await BeginAsync($"{await ServeAsync(old)},{await ServeAsync(successor)}");
        successor.HoldsLease = true;

        Assert.Equal(NodeId, await NextAsync(successor));
    }

    public async ValueTask DisposeAsync()
    {
        _stop.Cancel();
        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }

        _connections.Dispose();
        _stop.Dispose();
    }

    private ValueTask<long> NextAsync(FakeCoordinator coordinator) => coordinator.Registrations.Reader.ReadAsync(_stop.Token);

    /// <summary>Without the short ping timeout of a connection to the coordinator, which a busy machine could exceed.</summary>
    private ValueTask<CoordinatorSession> BeginAsync(string addresses) => CoordinatorSession.BeginAsync(
        new(_connections.Connect(addresses)), new RegisterRequest { Role = "querynode" }, TimeProvider.System, _ => _stop.Cancel(),
        NullLogger.Instance, _stop.Token);

    private async Task<string> ServeAsync(FakeCoordinator coordinator)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = HttpProtocols.Http2));
        builder.Services.AddRoutingCore().AddSingleton(coordinator).AddGrpc();
        var server = builder.Build();
        _servers.Add(server);
        server.MapGrpcService<FakeCoordinator>();
        await server.StartAsync();
        return server.Urls.Single();
    }

    internal sealed class FakeCoordinator(Func<Task<bool>> hasSession) : CoordinatorService.CoordinatorServiceBase
    {
        /// <summary>The node id in each request.</summary>
        public Channel<long> Registrations { get; } = Channel.CreateUnbounded<long>();

        public bool HoldsLease { get; set; }

        public override async Task Register(
            RegisterRequest request, IServerStreamWriter<RegisterResponse> responseStream, ServerCallContext context)
        {
            Registrations.Writer.TryWrite(request.NodeId);
            await responseStream.WriteAsync(new RegisterResponse { NodeId = NodeId });
            await Task.Delay(Timeout.Infinite, context.CancellationToken);
        }

        public override async Task<HeartbeatResponse> Heartbeat(HeartbeatRequest request, ServerCallContext context) =>
            new() { HasSession = await hasSession().WaitAsync(context.CancellationToken) };

        public override Task<AllocateTimestampsResponse> AllocateTimestamps(AllocateTimestampsRequest request, ServerCallContext context) =>
            HoldsLease ? Task.FromResult(new AllocateTimestampsResponse()) : throw RpcErrors.Starting("standing by");
    }
}
