using System.Buffers;
using System.Globalization;
using System.IO.Hashing;
using System.IO.Pipelines;
using System.Text;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Gives a write of the Node SDK an idempotency key, so that the SDK's retry is applied once (S14). A retry repeats the message and the
/// time of the first attempt. Two equal writes in one millisecond do that too, but only a retry leaves its stream open.
/// </summary>
internal sealed class NodeRetry(IHeaderDictionary headers, long sentAt, TimeProvider time)
{
    private const string SentAtHeader = "client-request-unixmsec";

    /// <summary>A first attempt ends its stream right after its message.</summary>
    private static readonly TimeSpan s_endDelayMax = TimeSpan.FromMilliseconds(500);

    /// <summary>Null unless the call is a write of the Node SDK without a key of its own.</summary>
    public static NodeRetry? Of(IHeaderDictionary headers, IMethod method, TimeProvider time) =>
        method.Name is "Insert" or "Upsert" or "Delete"
        && headers.UserAgent.ToString().Contains("grpc-node", StringComparison.Ordinal)
        && !headers.ContainsKey(IdempotencyHeaders.Key)
        && headers[SentAtHeader] is [var first, ..]
        && long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var sentAt)
            ? new NodeRetry(headers, sentAt, time)
            : null;

    /// <summary>Adds the headers of the key to the request.</summary>
    /// <param name="message">The result of the last read, which has the whole message.</param>
    /// <returns>The message, from another read.</returns>
    public async ValueTask<ReadOnlySequence<byte>> IdentifyAsync(PipeReader body, ReadOnlySequence<byte> message, CancellationToken ct)
    {
        var hash = new XxHash128();
        hash.Append(Encoding.UTF8.GetBytes($"{headers.Authorization}\n"));
        foreach (var part in message)
        {
            hash.Append(part.Span);
        }

        body.AdvanceTo(message.Start, message.End);
        var reading = body.ReadAsync(ct);
        using var timer = reading.IsCompleted
            ? null
            : time.CreateTimer(_ => body.CancelPendingRead(), state: null, s_endDelayMax, Timeout.InfiniteTimeSpan);
        var read = await reading;
        headers[IdempotencyHeaders.Key] = $"node/{sentAt}/{hash.GetCurrentHashAsUInt128():x}";
        headers[IdempotencyHeaders.SentAfter] = read.IsCompleted
            ? IdempotencyHeaders.Original
            : Timestamp.FromUnixMilliseconds(sentAt).Value.ToString(CultureInfo.InvariantCulture);
        return read.Buffer;
    }
}
