using System.Collections.Concurrent;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.LogStore;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Transport;

/// <summary>
/// Appends to one log store, of all logs, through one stream: a call of its own for each would cost more than the append. A stream that
/// breaks fails what is on its way, and the next append opens another.
/// </summary>
internal sealed class LogStoreAppends(LogStoreService.LogStoreServiceClient client)
{
    private readonly Lock _lock = new();
    private Stream? _stream;

    public async ValueTask AppendAsync(AppendRequest request, CancellationToken ct)
    {
        Stream stream;
        lock (_lock)
        {
            stream = _stream is { IsBroken: false } open
                ? open
                : _stream = new Stream(client.Append(cancellationToken: CancellationToken.None));
        }

        await stream.SendAsync(request, ct);
    }

    private sealed class Stream
    {
        private readonly AsyncDuplexStreamingCall<AppendRequest, AppendResponse> _call;
        private readonly AsyncGate _writing = new();
        private readonly ConcurrentDictionary<long, TaskCompletionSource> _waiting = new();
        private long _calls;
        private volatile MiniMilvusException? _failure;

        public Stream(AsyncDuplexStreamingCall<AppendRequest, AppendResponse> call)
        {
            _call = call;
            _ = ReadAsync();
        }

        public bool IsBroken => _failure is not null;

        public async ValueTask SendAsync(AppendRequest request, CancellationToken ct)
        {
            request.Call = Interlocked.Increment(ref _calls);
            var answer = new TaskCompletionSource(); // what follows an answer is short, and runs where it was read
            _waiting[request.Call] = answer;
            try
            {
                using (await _writing.EnterAsync(ct))
                {
                    await WriteAsync(request);
                }

                if (_failure is { } failure)
                {
                    throw failure; // perhaps before the answer was waited for
                }

                await using var givenUp = ct.UnsafeRegister(static (a, token) => ((TaskCompletionSource)a!).TrySetCanceled(token), answer);
                await answer.Task;
            }
            finally
            {
                _waiting.TryRemove(request.Call, out _);
            }
        }

        /// <summary>Whole, whoever has given up: half a message would break the stream.</summary>
        private async Task WriteAsync(AppendRequest request)
        {
            try
            {
                await _call.RequestStream.WriteAsync(request, CancellationToken.None);
            }
            catch (Exception e) when (e is RpcException or InvalidOperationException)
            {
                Break(e);
            }
        }

        private async Task ReadAsync()
        {
            try
            {
                while (await _call.ResponseStream.MoveNext(CancellationToken.None))
                {
                    var answer = _call.ResponseStream.Current;
                    if (!_waiting.TryGetValue(answer.Call, out var waiting))
                    {
                        continue;
                    }

                    if (answer.Failure.Length == 0)
                    {
                        waiting.TrySetResult();
                    }
                    else
                    {
                        waiting.TrySetException(
                            RpcErrors.Decode(answer.Kind, answer.Reason, answer.Failure));
                    }
                }

                Break(null);
            }
            catch (RpcException e)
            {
                Break(e);
            }
        }

        private void Break(Exception? why)
        {
            _failure ??= MiniMilvusException.Unavailable(
                $"the log store closed the connection{(why is RpcException { Status.Detail: var detail } ? $": {detail}" : "")}", why);
            foreach (var waiting in _waiting.Values)
            {
                waiting.TrySetException(_failure);
            }

            _call.Dispose();
        }
    }
}
