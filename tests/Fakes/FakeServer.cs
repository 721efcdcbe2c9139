using Grpc.Core;
using Status = Grpc.Core.Status;

namespace MiniMilvus.Tests;

/// <summary>
/// Returns scripted replies by method name, repeating the last one, and records the requests.
/// </summary>
public sealed class FakeServer : CallInvoker
{
    private static readonly object s_silence = new();

    private readonly Dictionary<string, Queue<object>> _replies = [];

    public List<(string Method, object Request)> Requests { get; } = [];

    /// <summary>The metadata of each request.</summary>
    public List<Metadata> Headers { get; } = [];

    public FakeServer Reply(string method, params object[] replies)
    {
        _replies[method] = new Queue<object>(replies);
        return this;
    }

    /// <summary>Does not reply until the call is cancelled.</summary>
    public void Hang(string method) => Reply(method, s_silence);

    public T Last<T>() => (T)Requests[^1].Request;

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        options.CancellationToken.ThrowIfCancellationRequested();
        if (!_replies.TryGetValue(method.Name, out var queue))
        {
            throw new RpcException(new Status(StatusCode.Unimplemented, $"no reply is scripted for {method.Name}"));
        }

        Requests.Add((method.Name, request));
        Headers.Add(options.Headers ?? Metadata.Empty);
        var reply = queue.Count > 1 ? queue.Dequeue() : queue.Peek();
        var answer = reply == s_silence ? SilentAsync<TResponse>(options.CancellationToken)
            : reply is RpcException refusal ? Task.FromException<TResponse>(refusal) : Task.FromResult((TResponse)reply);
        return new AsyncUnaryCall<TResponse>(answer, Task.FromResult(new Metadata()), () => Status.DefaultSuccess, () => [], () => { });
    }

    private static async Task<T> SilentAsync<T>(CancellationToken ct)
    {
        await Task.Delay(Timeout.InfiniteTimeSpan, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        throw new RpcException(new Status(StatusCode.Cancelled, "cancelled by the caller"));
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        throw new NotSupportedException();

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) =>
        throw new NotSupportedException();

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) =>
        throw new NotSupportedException();
}
