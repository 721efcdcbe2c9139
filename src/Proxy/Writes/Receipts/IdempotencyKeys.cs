using System.Globalization;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Grpc;

namespace MiniMilvus.Proxy.Writes;

/// <summary>The idempotency key of a call.</summary>
/// <param name="IsGenerated">Whether a client library generated it for this call.</param>
/// <param name="SentAfter">In a retry with a generated key: a timestamp from before the first attempt.</param>
internal sealed record IdempotencyKey(string Text, bool IsGenerated, Timestamp? SentAfter)
{
    /// <summary>The user whose <see cref="FairShare"/> the key counts toward, if any.</summary>
    public string? User { get; init; }

    /// <inheritdoc cref="AppendKey.IsOriginal"/>
    public bool IsOriginal { get; init; }

    /// <summary>False if no earlier attempt can have been applied.</summary>
    public bool MayBeRepeat => !IsGenerated || SentAfter is not null;
}

/// <summary>Reads the idempotency keys of calls.</summary>
internal static class IdempotencyKeys
{
    private const int LengthMax = 256;

    /// <param name="inMessage">The key in a field of the request, or an empty string.</param>
    /// <returns>Null if the call has no key.</returns>
    public static IdempotencyKey? Of(ServerCallContext call, string inMessage)
    {
        var headers = RpcGuard.Headers(call);
        var given = headers.GetAll(IdempotencyHeaders.Key).Select(h => h.Value).Append(inMessage).Where(k => k.Length > 0).Distinct();
        var text = given.ToList() switch
        {
            [] => null,
            [var one] => one,
            var several => throw MiniMilvusException.Invalid($"idempotency key: expected one, found {several.Count}"),
        };
        if (text is null)
        {
            return null;
        }

        if (text.Length > LengthMax || text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            throw MiniMilvusException.Invalid($"idempotency key: expected at most {LengthMax} printable ASCII characters, "
                + (text.Length > LengthMax ? $"found {text.Length}" : "found other characters"));
        }

        var sentAfter = headers.GetValue(IdempotencyHeaders.SentAfter);
        return new IdempotencyKey(text, sentAfter is not null, Parse(sentAfter))
        {
            User = AccessInterceptor.RequesterOf(call)?.User,
            IsOriginal = sentAfter == IdempotencyHeaders.Original,
        };
    }

    private static Timestamp? Parse(string? sentAfter) =>
        sentAfter is null or IdempotencyHeaders.FirstAttempt or IdempotencyHeaders.Original ? null
        : ulong.TryParse(sentAfter, NumberStyles.None, CultureInfo.InvariantCulture, out var value) ? new Timestamp(value)
        : throw MiniMilvusException.Invalid(
            $"{IdempotencyHeaders.SentAfter}: expected '{IdempotencyHeaders.FirstAttempt}' or a timestamp, found '{sentAfter}'");
}
