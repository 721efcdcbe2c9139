using Grpc.Core;
using Grpc.Core.Interceptors;

namespace MiniMilvus.Transport;

/// <summary>Adds the role and address of the peer to transport errors, and replaces gRPC's wording with the underlying cause.</summary>
internal sealed class PeerNames(string address) : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation)
    {
        var call = continuation(request, context);
        var response = NameAsync(call.ResponseAsync, context.Method);
        return new(response, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation)
    {
        var call = continuation(request, context);
        var responses = new Responses<TResponse>(this, call.ResponseStream, context.Method);
        return new(responses, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context, AsyncDuplexStreamingCallContinuation<TRequest, TResponse> continuation)
    {
        var call = continuation(context);
        var responses = new Responses<TResponse>(this, call.ResponseStream, context.Method);
        var requests = new Requests<TRequest>(this, call.RequestStream, context.Method);
        return new(requests, responses, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);
    }

    private static string RoleOf(IMethod method) => method.ServiceName.Split('.')[^1] switch
    {
        "MetaService" or "CoordinatorService" or "AssignmentService" => "coordinator",
        "HandlerService" => "streaming node",
        "QueryNodeService" => "query node",
        "LogStoreService" => "log store",
        _ => "server",
    };

    private async Task<T> NameAsync<T>(Task<T> reply, IMethod method)
    {
        try
        {
            return await reply;
        }
        catch (RpcException e) when (!RpcErrors.IsFromRole(e))
        {
            throw Name(e, method);
        }
    }

    private RpcException Name(RpcException e, IMethod method)
    {
        var cause = e.StatusCode == StatusCode.Cancelled ? "the call was abandoned"
            : e.Status.DebugException?.GetBaseException().Message ?? e.Status.Detail;
        return new RpcException(new Status(e.StatusCode, $"{RoleOf(method)} at {address}: {cause}", e.Status.DebugException), e.Trailers);
    }

    private sealed class Requests<T>(PeerNames names, IClientStreamWriter<T> inner, IMethod method) : IClientStreamWriter<T>
    {
        public WriteOptions? WriteOptions
        {
            get => inner.WriteOptions;
            set => inner.WriteOptions = value;
        }

        public Task CompleteAsync() => inner.CompleteAsync();

        public Task WriteAsync(T message) => WriteAsync(message, CancellationToken.None);

        public async Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            try
            {
                await inner.WriteAsync(message, cancellationToken);
            }
            catch (RpcException e) when (!RpcErrors.IsFromRole(e))
            {
                throw names.Name(e, method);
            }
            catch (Exception e) when (e is IOException or HttpRequestException)
            {
                // gRPC does not convert the exception if a broken connection or a stopping server's GOAWAY interrupts a write.
                throw names.Name(new RpcException(new Status(StatusCode.Unavailable, e.Message, e)), method);
            }
        }
    }

    private sealed class Responses<T>(PeerNames names, IAsyncStreamReader<T> inner, IMethod method) : IAsyncStreamReader<T>
    {
        public T Current => inner.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken) => names.NameAsync(inner.MoveNext(cancellationToken), method);
    }
}
