using System.Globalization;
using System.Security.Cryptography;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <summary>The idempotency key of one write.</summary>
/// <param name="Text">The key.</param>
/// <param name="SentAfter">A timestamp of the server from before the first attempt. It lets the server detect a key it has evicted.</param>
internal sealed record WriteKey(string Text, ulong SentAfter)
{
    /// <summary>Adds the key to a call. An attempt is in doubt if an earlier one may have been applied.</summary>
    public CallOptions AddTo(CallOptions options, bool isInDoubt) => options.WithHeaders(
    [
        .. options.Headers ?? Metadata.Empty,
        new Metadata.Entry(IdempotencyHeaders.Key, Text),
        new Metadata.Entry(
            IdempotencyHeaders.SentAfter, isInDoubt ? SentAfter.ToString(CultureInfo.InvariantCulture) : IdempotencyHeaders.FirstAttempt),
    ]);
}

/// <summary>
/// Generates idempotency keys if the server deduplicates writes. The server is asked before a write is sent and not after it has failed,
/// because the server that answers then may be an upgrade of one that ignored the key.
/// </summary>
internal sealed class WriteKeys(CallInvoker invoker, RetryLimits limits, TimeProvider time)
{
    private static readonly TimeSpan s_answerLifetime = TimeSpan.FromSeconds(10);

    private readonly MilvusService.MilvusServiceClient _service = new(invoker);
    private volatile Answer? _answer;
    private ulong _timestamp;

    public async ValueTask<bool> DoesServerDeduplicateAsync(CallOptions options)
    {
        if (_answer is not { } answer || time.GetElapsedTime(answer.At) > s_answerLifetime)
        {
            _answer = answer = new Answer(await AskAsync(options).ConfigureAwait(false), time.GetTimestamp());
        }

        return answer.Deduplicates;
    }

    public WriteKey Generate() => new(RandomNumberGenerator.GetHexString(32), Volatile.Read(ref _timestamp));

    /// <summary>Records a timestamp that the server has granted.</summary>
    public void Observe(ulong timestamp) => Volatile.Write(ref _timestamp, timestamp);

    private async Task<bool> AskAsync(CallOptions options)
    {
        try
        {
            var response = await _service.AllocTimestampAsync(new AllocTimestampRequest(), options).ConfigureAwait(false);
            limits.RecordAnswer();
            MilvusException.ThrowIfFailed(response.Status);
            Observe(response.Timestamp);
            return response.Status?.ExtraInfo.ContainsKey(IdempotencyHeaders.Supported) == true;
        }
        catch (Exception e) when (e is MilvusException { IsRetriable: false }
            or RpcException { StatusCode: StatusCode.Unimplemented or StatusCode.PermissionDenied })
        {
            return false;
        }
    }

    private sealed record Answer(bool Deduplicates, long At);
}
