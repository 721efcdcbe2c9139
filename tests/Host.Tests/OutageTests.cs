using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host.Http;
using MiniMilvus.Host.Tests.Deployments;
using MiniMilvus.Host.Wiring;

namespace MiniMilvus.Host.Tests;

public sealed class OutageTests
{
    private static readonly DeploymentPlan s_node = DeploymentPlan.Of(new() { Roles = Roles.StreamingNode });

    [Fact]
    public void Unreachable_service_is_waited_for_but_other_failures_end_the_process()
    {
        var unreachable = MiniMilvusException.Unavailable("no answer", new RpcException(Status.DefaultCancelled));
        var disk = MiniMilvusException.Unavailable("write failed", new IOException());

        Assert.True(Outage.Explains(s_node, unreachable));
        Assert.True(Outage.Explains(s_node with { Objects = ObjectLocation.Bucket }, disk));
        Assert.False(Outage.Explains(DeploymentPlan.Of(new()), unreachable));
        Assert.False(Outage.Explains(s_node, disk));
        Assert.False(Outage.Explains(s_node, MiniMilvusException.Unavailable("a role failed while starting", disk)));
        Assert.False(Outage.Explains(s_node, MiniMilvusException.Unavailable(ErrorReason.DiskFull, "full")));
        Assert.False(Outage.Explains(s_node, MiniMilvusException.Invalid("wrong bucket")));
    }

    /// <summary>No setting says where the metadata is, so only the resolved plan can tell a broken connection from a broken disk.</summary>
    [Theory]
    [InlineData(MetaType.Bucket, true)]
    [InlineData(MetaType.Embedded, false)]
    public async Task Input_output_error_is_waited_for_only_if_the_metadata_is_not_on_a_disk(MetaType existing, bool waits)
    {
        using var stored = new StoredDeployment();
        await stored.CreateAsync(StorageType.Remote, existing);
        var reset = MiniMilvusException.Unavailable("request failed", new IOException());
        var hooks = stored.Hooks with { Objects = _ => throw reset };
        var setup = new ServerSetup(stored.OptionsFor(StorageType.Remote), Platform.Real, NullLoggerFactory.Instance, MemoryPlan.OfLibrary);
        using var stop = new CancellationTokenSource();
        var loop = new OutageLoop(new StoredDeployment.NoPorts(), ready: () => { }, waiting: _ => stop.Cancel());

        var ending = await Record.ExceptionAsync(() => loop.RunAsync(setup with { Hooks = hooks }, stop.Token));

        Assert.Equal(waits, ending is OperationCanceledException);
        Assert.Equal(!waits, ending == reset);
    }

    [Theory]
    [InlineData(MethodType.ServerStreaming, true)]
    [InlineData(MethodType.DuplexStreaming, true)]
    [InlineData(MethodType.Unary, false)]
    public async Task Stopping_ends_streams_between_roles_and_lets_unary_calls_finish(MethodType type, bool isAborted)
    {
        var method = new Method<string, string>(type, "service", "method", Marshallers.StringMarshaller, Marshallers.StringMarshaller);
        var (context, lifetime, call) = (new DefaultHttpContext(), new Lifetime(), new TaskCompletionSource());
        context.Features.Set<IHttpRequestLifetimeFeature>(lifetime);
        context.SetEndpoint(new Endpoint(null, new(RoleService.Mark, new GrpcMethodMetadata(typeof(object), method)), null));
        using var streams = new RoleStreams();
        var running = streams.InvokeAsync(context, _ => call.Task);
        Assert.False(lifetime.IsAborted);

        streams.End();

        Assert.Equal(isAborted, lifetime.IsAborted);
        call.SetResult();
        await running;
    }

    private sealed class Lifetime : IHttpRequestLifetimeFeature
    {
        public bool IsAborted { get; private set; }

        public CancellationToken RequestAborted { get; set; }

        public void Abort() => IsAborted = true;
    }
}
