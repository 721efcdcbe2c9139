using Grpc.Core;
using Grpc.Core.Interceptors;
using MiniMilvus.Contracts.Subscriptions;

namespace MiniMilvus.Client.Tests;

/// <summary>Intercepts a follower's calls to both servers, and stops it when it is current.</summary>
/// <param name="until">The follower is current when it has processed an event from the log at or after this timestamp.</param>
/// <param name="faultyCall">The number of a unary call that takes effect, but whose reply is lost.</param>
/// <param name="crashes">Whether the follower then crashes instead of seeing a broken connection.</param>
internal sealed class FollowerFaults(ulong until, int faultyCall = int.MaxValue, bool crashes = false) : Interceptor
{
    private int _calls;

    /// <summary>Subscribe fails until the subscription is dropped.</summary>
    public bool IsTooOld { get; set; }

    /// <summary>Subscribe rejects tokens, as a source does that was restored from a copy.</summary>
    public bool IsRestored { get; init; }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation)
    {
        IsTooOld &= request is not DropSubscriptionRequest;
        var call = continuation(request, context);
        return new(ReplyAsync(), call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);

        async Task<TResponse> ReplyAsync()
        {
            var response = await call.ResponseAsync;
            return ++_calls != faultyCall ? response
                : throw (crashes ? new Stop(isCurrent: false) : new RpcException(new Status(StatusCode.Unavailable, "reply lost")));
        }
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation)
    {
        if (IsTooOld || (IsRestored && request is SubscribeRequest { HasToken: true }))
        {
            return new ScriptedStream([ScriptedStream.TooOld]).AsCall<TResponse>();
        }

        var call = continuation(request, context);
        var stream = new StoppingStream<TResponse>(call.ResponseStream, until);
        return new(stream, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);
    }

    /// <summary>The follower does not catch this exception, so it stops as if it had been killed.</summary>
    public sealed class Stop(bool isCurrent) : Exception
    {
        public bool IsCurrent => isCurrent;
    }

    private sealed class StoppingStream<T>(IAsyncStreamReader<T> inner, ulong until) : IAsyncStreamReader<T>
    {
        public T Current => inner.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken) =>
            Current is SubscribeResponse { Events: [.., var last] }
            && last.Timestamp >= until && (last.Source == Event.Types.Source.Log || last.Op == Event.Types.Op.Watermark)
                ? throw new Stop(isCurrent: true)
                : inner.MoveNext(cancellationToken);
    }
}
