using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Host.Http;
using MiniMilvus.Host.Wiring;

namespace MiniMilvus.Host.Tests;

public sealed class OutageTests
{
    private static readonly HostOptions s_node = new() { Roles = Roles.StreamingNode };

    [Fact]
    public void Unreachable_service_is_waited_for_but_other_failures_end_the_process()
    {
        var unreachable = MiniMilvusException.Unavailable("no answer", new RpcException(Status.DefaultCancelled));
        var disk = MiniMilvusException.Unavailable("write failed", new IOException());

        Assert.True(Outage.Explains(s_node, unreachable));
        Assert.True(Outage.Explains(s_node with { StorageType = StorageType.Remote }, disk));
        Assert.False(Outage.Explains(new HostOptions(), unreachable));
        Assert.False(Outage.Explains(s_node, disk));
        Assert.False(Outage.Explains(s_node, MiniMilvusException.Unavailable("a role failed while starting", disk)));
        Assert.False(Outage.Explains(s_node, MiniMilvusException.Unavailable(ErrorReason.DiskFull, "full")));
        Assert.False(Outage.Explains(s_node, MiniMilvusException.Invalid("wrong bucket")));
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
