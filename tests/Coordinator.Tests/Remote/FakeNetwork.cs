using System.Threading.Channels;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Meta;

namespace MiniMilvus.Coordinator.Tests.Remote;

/// <summary>Connects gRPC clients directly to services, and counts the messages in both directions.</summary>
internal sealed class FakeNetwork : CallInvoker
{
    private readonly Dictionary<string, Delegate> _handlers = [];

    public ServiceBinderBase Binder => new HandlerBinder(_handlers);

    /// <summary>Calls fail, and so does a stream at its next message.</summary>
    public bool IsCut { get; set; }

    /// <summary>Awaited between a unary call's execution and its reply.</summary>
    public Func<Task> BeforeReply { get; set; } = () => Task.CompletedTask;

    /// <summary>Unary calls by method. Each is two messages.</summary>
    public Dictionary<string, int> Calls { get; } = [];

    public int WatchMessages { get; private set; }

    public int WatchEvents { get; private set; }

    public void ResetCounts()
    {
        Calls.Clear();
        (WatchMessages, WatchEvents) = (0, 0);
    }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        Calls[method.Name] = Calls.GetValueOrDefault(method.Name) + 1;
        return new(CallAsync(), Task.FromResult(Metadata.Empty), () => default, () => Metadata.Empty, () => { });

        async Task<TResponse> CallAsync()
        {
            ThrowIfCut();
            try
            {
                var handler = (UnaryServerMethod<TRequest, TResponse>)_handlers[method.FullName];
                var response = await handler(request, new Context(options.CancellationToken));
                await BeforeReply().WaitAsync(options.CancellationToken);
                return response;
            }
            catch (OperationCanceledException)
            {
                throw Cancelled();
            }
        }
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        var ended = CancellationTokenSource.CreateLinkedTokenSource(options.CancellationToken);
        var stream = new Pipe<TResponse>(this);
        _ = stream.ServeAsync(((ServerStreamingServerMethod<TRequest, TResponse>)_handlers[method.FullName])(
            request, stream, new Context(ended.Token)));
        return new(stream, Task.FromResult(Metadata.Empty), () => default, () => Metadata.Empty, ended.Cancel);
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

    private void ThrowIfCut()
    {
        if (IsCut)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, "cut off"));
        }
    }

    private static RpcException Cancelled() => new(Status.DefaultCancelled);

    private sealed class HandlerBinder(Dictionary<string, Delegate> handlers) : ServiceBinderBase
    {
        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) => handlers[method.FullName] = handler!;

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            handlers[method.FullName] = handler!;
    }

    private sealed class Pipe<T>(FakeNetwork network) : IServerStreamWriter<T>, IAsyncStreamReader<T>
    {
        private readonly Channel<T> _messages = Channel.CreateUnbounded<T>();
        private RpcException? _failure;

        public WriteOptions? WriteOptions { get; set; }

        public T Current { get; private set; } = default!;

        public Task WriteAsync(T message)
        {
            if (message is WatchResponse response)
            {
                network.WatchMessages++;
                network.WatchEvents += response.Events.Count;
            }

            return _messages.Writer.WriteAsync(message).AsTask();
        }

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            if (await _messages.Reader.WaitToReadAsync(cancellationToken) && _messages.Reader.TryRead(out var message))
            {
                network.ThrowIfCut();
                Current = message;
                return true;
            }

            return _failure is null ? false : throw _failure;
        }

        public async Task ServeAsync(Task handler)
        {
            try
            {
                await handler;
            }
            catch (Exception e)
            {
                _failure = e is OperationCanceledException ? Cancelled() : e as RpcException ?? new(new(StatusCode.Unknown, $"{e}"));
            }

            _messages.Writer.Complete();
        }
    }

    private sealed class Context(CancellationToken ct) : ServerCallContext
    {
        protected override string MethodCore => "";
        protected override string HostCore => "";
        protected override string PeerCore => "";
        protected override DateTime DeadlineCore => DateTime.MaxValue;
        protected override Metadata RequestHeadersCore => Metadata.Empty;
        protected override CancellationToken CancellationTokenCore => ct;
        protected override Metadata ResponseTrailersCore => Metadata.Empty;
        protected override Status StatusCore { get; set; }
        protected override WriteOptions? WriteOptionsCore { get; set; }
        protected override AuthContext AuthContextCore => throw new NotSupportedException();

        protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;

        protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
            throw new NotSupportedException();
    }
}
