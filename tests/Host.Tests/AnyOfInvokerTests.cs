using Grpc.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

/// <summary>A service that runs at one of two addresses.</summary>
public sealed class AnyOfInvokerTests
{
    private static readonly Method<string, string> s_method =
        new(MethodType.Unary, "service", "method", Marshallers.StringMarshaller, Marshallers.StringMarshaller);

    private sealed class Address(Exception? failure) : CallInvoker
    {
        public int Calls { get; private set; }

        /// <summary>Accepts calls and never answers them.</summary>
        public bool IsFrozen { get; init; }

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
        {
            Calls++;
            if (IsFrozen)
            {
                var pending = new TaskCompletionSource<TResponse>();
                return new(pending.Task, Task.FromResult(Metadata.Empty), () => default, () => Metadata.Empty,
                    () => pending.TrySetException(new RpcException(Status.DefaultCancelled)));
            }

            var answer = failure is null ? Task.FromResult((TResponse)(object)"answer") : Task.FromException<TResponse>(failure);
            return new AsyncUnaryCall<TResponse>(answer, Task.FromResult(Metadata.Empty), () => default, () => Metadata.Empty, () => { });
        }

        public override TResponse BlockingUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

        public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

        public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

        public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();
    }

    [Fact]
    public async Task Who_answers_that_something_is_unavailable_is_asked_again()
    {
        Assert.Equal((2, 0), await CallTwiceAsync(RpcErrors.ToRpc(MiniMilvusException.Unavailable("no streaming node is alive"))));
    }

    [Theory]
    [InlineData(StatusCode.Unavailable)]
    [InlineData(StatusCode.Internal)] // a connection that went silent
    public async Task Next_call_goes_to_the_other_address_when_nobody_answers(StatusCode status)
    {
        Assert.Equal((1, 1), await CallTwiceAsync(new RpcException(new Status(status, "gone", new IOException("no answer to a ping")))));
    }

    [Fact]
    public async Task Call_goes_to_the_other_address_at_once_when_the_first_takes_no_connection_in_time()
    {
        var late = new RpcException(new Status(StatusCode.Unavailable, "no connection", new TimeoutException("ConnectTimeout")));
        var invoker = new AnyOfInvoker([new Address(late), new Address(null)], NoneIsActive, TimeProvider.System);
        Assert.Equal("answer", await invoker.AsyncUnaryCall(s_method, null, default, "question").ResponseAsync);
    }

    [Fact]
    public async Task Call_to_a_frozen_address_is_abandoned_once_another_is_active_and_not_before()
    {
        var (time, frozen, standby, hasTakenOver) = (new ManualTime(), new Address(null) { IsFrozen = true }, new Address(null), false);
        var invoker = new AnyOfInvoker([frozen, standby], address => Task.FromResult(address == standby && hasTakenOver), time);
        var call = invoker.AsyncUnaryCall(s_method, null, default, "question").ResponseAsync;
        time.Advance(TransportLimits.CoordinatorProbeInterval);
        await time.DueWithinAsync(TransportLimits.CoordinatorProbeInterval);
        Assert.False(call.IsCompleted);

        hasTakenOver = true;
        time.Advance(TransportLimits.CoordinatorProbeInterval);

        var error = await Assert.ThrowsAsync<RpcException>(() => call.WaitAsync(TimeSpan.FromSeconds(30)));
        Assert.True(RpcErrors.FromRpc(error).IsRetriable);
        Assert.Equal("answer", await invoker.AsyncUnaryCall(s_method, null, default, "question").ResponseAsync);
        Assert.Equal(1, frozen.Calls);
    }

    private static Task<bool> NoneIsActive(CallInvoker address) => Task.FromResult(false);

    /// <returns>How often each of the two was called.</returns>
    private static async Task<(int First, int Second)> CallTwiceAsync(RpcException failure)
    {
        var (first, second) = (new Address(failure), new Address(null));
        var invoker = new AnyOfInvoker([first, second], NoneIsActive, TimeProvider.System);
        Assert.Equal(failure, await Assert.ThrowsAsync<RpcException>(() => CallAsync()));
        await Record.ExceptionAsync(() => CallAsync());
        return (first.Calls, second.Calls);

        async Task<string> CallAsync() => await invoker.AsyncUnaryCall(s_method, null, default, "question").ResponseAsync;
    }
}
