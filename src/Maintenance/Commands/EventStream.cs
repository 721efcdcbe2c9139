using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>Reads the events of a subscription or an export, and resumes them after a lost connection.</summary>
/// <param name="start">Starts a call after a token, which is null for the first call.</param>
internal sealed class EventStream(
    Func<string?, AsyncServerStreamingCall<SubscribeResponse>> start, string address, TextWriter errors, TimeProvider time)
{
    private static readonly TimeSpan s_retryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_outageMax = TimeSpan.FromMinutes(5);

    private string? _token;
    private long? _outageStart;

    /// <param name="consume">Receives each event once, in batches. It returns false to stop.</param>
    public async Task ReadAsync(Func<IReadOnlyList<Event>, ValueTask<bool>> consume, CancellationToken ct)
    {
        while (await ReadCallAsync(consume, ct) is { } failure)
        {
            if (_token is null || (_outageStart is { } since && time.GetElapsedTime(since) >= s_outageMax))
            {
                throw MiniMilvusException.Unavailable($"server {address} is unavailable: {failure}");
            }

            if (_outageStart is null)
            {
                _outageStart = time.GetTimestamp();
                await errors.WriteLineAsync($"minimilvus: reconnecting to {address}: {failure}");
            }

            await Task.Delay(s_retryDelay, time, ct);
        }
    }

    /// <returns>The reason for a transient failure, or null if the consumer has stopped.</returns>
    private async Task<string?> ReadCallAsync(Func<IReadOnlyList<Event>, ValueTask<bool>> consume, CancellationToken ct)
    {
        try
        {
            using var call = start(_token);
            await foreach (var response in call.ResponseStream.ReadAllAsync(ct))
            {
                if (response.Status is { Code: not 0 } status)
                {
                    return status.Retriable ? status.Reason : throw MiniMilvusException.Invalid(status.Reason);
                }

                if (!await consume(response.Events))
                {
                    return null;
                }

                _token = response.Events[^1].Token;
                _outageStart = null;
            }

            return "the server ended the stream";
        }
        catch (RpcException e) when (ct.IsCancellationRequested)
        {
            throw new OperationCanceledException("the stream was canceled", e, ct);
        }
        catch (RpcException e)
        {
            var reason = (e.Status.DebugException?.GetBaseException().Message ?? e.Status.Detail).ReplaceLineEndings(" ");
            return e.StatusCode switch
            {
                StatusCode.Unavailable or StatusCode.Internal or StatusCode.Cancelled => reason,
                StatusCode.Unimplemented =>
                    throw MiniMilvusException.Invalid($"server {address} does not serve this command; expected MiniMilvus of this release"),
                StatusCode.Unauthenticated =>
                    throw MiniMilvusException.Invalid($"server {address}: {reason}; set MILVUS_TOKEN to user:password"),
                _ => throw MiniMilvusException.Invalid($"server {address}: {reason}"),
            };
        }
    }
}
