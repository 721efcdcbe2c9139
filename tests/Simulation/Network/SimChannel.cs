using System.Reflection;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Network;

/// <summary>Replaces a gRPC channel and the web server behind it. It reconnects on demand, and calls the real services.</summary>
internal sealed class SimChannel(SimNetwork network, SimProcess caller, string callee, Timeouts timeouts) : ChannelBase(callee), IDisposable
{
    private Task<SimConnection>? _connection;
    private bool _isDisposed;

    public override CallInvoker CreateCallInvoker() => new Invoker(this);

    public Task<SimConnection> ConnectAsync()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        return _connection is { IsCompleted: false } or { IsCompletedSuccessfully: true, Result.IsClosed: false }
            ? _connection
            : _connection = OpenAsync();
    }

    public void Dispose()
    {
        _isDisposed = true;
        if (_connection is { IsCompletedSuccessfully: true, Result: var open })
        {
            open.Pending.ToList().ForEach(call => call.Dispose());
            open.CloseAtCaller(new IOException("the channel was disposed"));
        }
    }

    private static object Copy(object message) => ((IMessage)message).Descriptor.Parser.ParseFrom(((IMessage)message).ToByteArray());

    private async Task<SimConnection> OpenAsync()
    {
        var connection = await SimConnection.OpenAsync(network, caller, Target, timeouts);
        if (_isDisposed)
        {
            connection.CloseAtCaller(new IOException("the channel was disposed"));
        }

        return connection;
    }

    private SimStream Start<TRequest, TResponse>(Method<TRequest, TResponse> method, CallOptions options, TRequest? request)
        where TRequest : class
    {
        var sent = request is null ? null : Copy(request);
        return new(ConnectAsync(), ServeAsync, options.CancellationToken) { IsUnary = method.Type == MethodType.Unary };

        async Task ServeAsync(SimStream stream, Listener listener)
        {
            ServerCallContext context = new SimCall(stream.Aborted);
            (options.Headers ?? []).ToList().ForEach(context.RequestHeaders.Add);
            var input = sent ?? new Reader<TRequest>(stream.Requests, null);
            object[] arguments = stream.IsUnary ? [input, context] : [input, new Writer<TResponse>(stream, isServer: true), context];
            try
            {
                if (method.Name == "OpenAppends")
                {
                    // Simulated log stores have no append port, so writers use the gRPC stream.
                    stream.Respond(new Contracts.Internal.LogStore.OpenAppendsResponse());
                    return;
                }

                var service = listener.FindService(method.ServiceName);
                var handler = service.GetType().GetMethod(method.Name)!;
                var call = (Task)handler.Invoke(service, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
                await call;
                if (stream.IsUnary)
                {
                    stream.Respond(Copy((await (Task<TResponse>)call)!));
                }
            }
            catch (Exception e) when (e is not RpcException)
            {
                if (e is not (OperationCanceledException or IOException))
                {
                    network.ReportBug($"{Target} failed in {method.Name}: {e}");
                }

                throw new RpcException(new Status(StatusCode.Unknown, "Exception was thrown by handler."));
            }
        }
    }

    private sealed class Invoker(SimChannel channel) : CallInvoker
    {
        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
        {
            var stream = channel.Start(method, options, request);
            return new(ReceiveAsync(), stream.Headers, () => default, () => [], stream.Dispose);

            async Task<TResponse> ReceiveAsync() => (TResponse)(await stream.Responses.TakeAsync())!;
        }

        public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
        {
            var stream = channel.Start(method, options, request);
            return new(new Reader<TResponse>(stream.Responses, stream), stream.Headers, () => default, () => [], stream.Dispose);
        }

        public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options)
        {
            var stream = channel.Start(method, options, null);
            return new(new Writer<TRequest>(stream, isServer: false), new Reader<TResponse>(stream.Responses, stream), stream.Headers,
                () => default, () => [], stream.Dispose);
        }

        public override TResponse BlockingUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

        public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();
    }

    /// <param name="call">The call that a client's cancelled read disposes.</param>
    private sealed class Reader<T>(Inbox inbox, SimStream? call) : IAsyncStreamReader<T>
    {
        public T Current { get; private set; } = default!;

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            using var cancellation = cancellationToken.Register(() => call?.Dispose());
            var message = await inbox.TakeAsync();
            Current = (T)message!;
            return message is not null;
        }
    }

    private sealed class Writer<T>(SimStream stream, bool isServer) : IServerStreamWriter<T>, IClientStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => WriteAsync(message, CancellationToken.None);

        public Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            if (!isServer && stream.Responses.Failure is { } failure)
            {
                return Task.FromException(failure);
            }

            (isServer ? (Action<object>)stream.Respond : stream.Write)(Copy(message!));
            return Task.CompletedTask;
        }

        public Task CompleteAsync()
        {
            stream.Write(null);
            return Task.CompletedTask;
        }
    }
}
