using System.Buffers;
using System.Collections.Concurrent;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Engine;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Transport;

namespace MiniMilvus.Embedded;

/// <summary>
/// Replaces the gRPC channel: it calls the proxy's handlers directly. Size limits and cancellation behave as they do over a connection,
/// so code that is tested on an embedded database also works against a server.
/// </summary>
internal sealed class InProcessInvoker(RoleHost roles, TimeProvider time) : CallInvoker, IAsyncDisposable
{
    private const string MilvusServiceName = "milvus.proto.milvus.MilvusService";
    private readonly ConcurrentDictionary<string, Delegate> _handlers = new();
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _abort = new();
    private readonly CancellationTokenSource _endStreams = new();
    private readonly Lock _gate = new();
    private int _calls;
    private bool _isClosed;

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        Enter();
        var response = ThreadPoolWork.Run(() => CallAsync(method, options, async context =>
        {
            using var memory = roles.Process.Memory.Messages.BeginCall(disconnect: static () => { });
            var handler = Handler<UnaryServerMethod<TRequest, TResponse>>(method);
            var result = await handler(Copy(request, method.RequestMarshaller, TransportLimits.RequestBytesMax), context)
                .ConfigureAwait(false);
            return Copy(result, method.ResponseMarshaller, TransportLimits.ResponseBytesMax);
        }));
        return new(response, Task.FromResult(Metadata.Empty), () => Status.DefaultSuccess, () => Metadata.Empty, () => { });
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw Unsupported(method);

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        Enter();
        var cancel = CancellationTokenSource.CreateLinkedTokenSource(options.CancellationToken, _endStreams.Token);
        var stream = new InProcessStream<TResponse>(
            response => Copy(response, method.ResponseMarshaller, TransportLimits.ResponseBytesMax), cancel.Token);
        var streamOptions = options.WithCancellationToken(cancel.Token);
        _ = stream.CompleteAfterAsync(ThreadPoolWork.Run(() => CallAsync(method, streamOptions, async context =>
        {
            var handler = Handler<ServerStreamingServerMethod<TRequest, TResponse>>(method);
            await handler(Copy(request, method.RequestMarshaller, TransportLimits.RequestBytesMax), stream, context).ConfigureAwait(false);
            return stream;
        })));
        return new(stream, Task.FromResult(Metadata.Empty), () => Status.DefaultSuccess, () => Metadata.Empty, () =>
        {
            cancel.Cancel();
            cancel.Dispose();
        });
    }

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw Unsupported(method);

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw Unsupported(method);

    /// <summary>Rejects new calls, and returns when no call is running.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
            SignalIfDrained();
        }

        _endStreams.Cancel(); // A subscription would never finish.
        using (var drain = new CancellationTokenSource(HostLimits.DrainTime, time))
        using (drain.Token.Register(_abort.Cancel))
        {
            await _drained.Task.ConfigureAwait(false);
        }

        _abort.Dispose();
        _endStreams.Dispose();
    }

    private void Enter()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosed, typeof(EmbeddedMilvus));
            _calls++;
        }
    }

    private T Handler<T>(IMethod method)
        where T : Delegate => (T)_handlers.GetOrAdd(method.FullName, _ => method.ServiceName == MilvusServiceName
        ? typeof(MilvusGrpcService).GetMethod(method.Name)!.CreateDelegate<T>(roles.Service)
        : typeof(SubscriptionGrpcService).GetMethod(method.Name)!.CreateDelegate<T>(roles.Service.Subscriptions));

    private async Task<T> CallAsync<T>(IMethod method, CallOptions options, Func<ServerCallContext, Task<T>> handle)
    {
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(options.CancellationToken, _abort.Token);
        try
        {
            cancel.Token.ThrowIfCancellationRequested();
            if (roles.Failed.IsCompleted)
            {
                var cause = await roles.Failed.ConfigureAwait(false);
                var detail = $"the embedded database has failed; dispose it and open it again: {cause.Message}";
                throw new RpcException(new Status(StatusCode.FailedPrecondition, detail, cause));
            }

            return await handle(new InProcessCallContext(method.FullName, options, cancel.Token)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException { StatusCode: StatusCode.Cancelled })
        {
            var isClosed = (method.Type == MethodType.Unary ? _abort : _endStreams).IsCancellationRequested;
            var reason = isClosed ? "because the embedded database was closed" : "by its caller";
            throw new RpcException(new Status(StatusCode.Cancelled, $"{method.Name} was cancelled {reason}", e));
        }
        finally
        {
            lock (_gate)
            {
                _calls--;
                SignalIfDrained();
            }
        }
    }

    private void SignalIfDrained()
    {
        if (_isClosed && _calls == 0)
        {
            _drained.TrySetResult();
        }
    }

    /// <summary>Messages may wrap their sender's buffers, which the receiver must not keep or change.</summary>
    private static T Copy<T>(T message, Marshaller<T> marshaller, int bytesMax)
        where T : class
    {
        var bytes = ((IMessage)message).ToByteArray();
        if (bytes.Length > bytesMax)
        {
            throw new RpcException(
                new Status(StatusCode.ResourceExhausted, $"{typeof(T).Name}: expected at most {bytesMax} bytes, found {bytes.Length}"));
        }

        return marshaller.ContextualDeserializer(new Payload(bytes));
    }

    private static NotSupportedException Unsupported(IMethod method) =>
        new($"{method.Name}: expected an asynchronous unary or server-streaming call");

    private sealed class Payload(byte[] bytes) : DeserializationContext
    {
        public override int PayloadLength => bytes.Length;

        public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => new(bytes);
    }
}
