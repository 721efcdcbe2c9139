using Grpc.Core;
using Grpc.Core.Interceptors;

namespace MiniMilvus.Host.Tests;

/// <summary>Cancels the open call. Disposing it would make a later read throw an error that no lost connection causes.</summary>
internal sealed class BreakableStreams : Interceptor, IDisposable
{
    private readonly CancellationTokenSource _broken = new();

    public void Break() => _broken.Cancel();

    public void Dispose() => _broken.Dispose();

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation)
    {
        var options = _broken.IsCancellationRequested ? context.Options : context.Options.WithCancellationToken(_broken.Token);
        return continuation(request, new(context.Method, context.Host, options));
    }
}
