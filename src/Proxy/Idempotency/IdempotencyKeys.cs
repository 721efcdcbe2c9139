using System.Globalization;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Grpc;

namespace MiniMilvus.Proxy.Idempotency;

/// <summary>The idempotency key of a call.</summary>
/// <param name="IsGenerated">Whether a client library generated it for this call.</param>
/// <param name="SentAfter">In a retry with a generated key: a timestamp from before the first attempt.</param>
internal sealed record IdempotencyKey(string Text, bool IsGenerated, Timestamp? SentAfter)
{
    /// <summary>Whether every proxy of the cluster computes fingerprints by value.</summary>
    public bool IsByValue { get; init; }

    /// <summary>The user whose <see cref="FairShare"/> the key counts toward, if any.</summary>
    public string? User { get; init; }

    /// <summary>False if no earlier attempt can have been applied.</summary>
    public bool MayBeRepeat => !IsGenerated || SentAfter is not null;
}

/// <summary>Reads the idempotency keys of calls. They are rejected while the cluster may have a process that would ignore them.</summary>
/// <param name="readClusterVersion">Null if every process is of this release.</param>
internal sealed class IdempotencyKeys(Func<CancellationToken, ValueTask<int?>>? readClusterVersion)
{
    private const int LengthMax = 256;

    private volatile int _version = readClusterVersion is null ? ProtocolVersion.Current : ProtocolVersion.First;

    public ValueTask<bool> AreSupportedAsync(CancellationToken ct) => HasVersionAsync(ProtocolVersion.Second, ct);

    /// <param name="inMessage">The key in a field of the request, or an empty string.</param>
    /// <returns>Null if the call has no key.</returns>
    public async ValueTask<IdempotencyKey?> OfAsync(ServerCallContext call, string inMessage, CancellationToken ct)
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

        if (!await AreSupportedAsync(ct))
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                $"idempotency key: expected cluster version {ProtocolVersion.Second}, found {ProtocolVersion.First}; "
                + "it rises once every process has been upgraded and ClusterVersionDelay has passed");
        }

        var sentAfter = headers.GetValue(IdempotencyHeaders.SentAfter);
        return new IdempotencyKey(text, sentAfter is not null, Parse(sentAfter))
        {
            IsByValue = sentAfter is null && await HasVersionAsync(ProtocolVersion.Third, ct),
            User = AccessInterceptor.RequesterOf(call)?.User,
        };
    }

    /// <summary>The cluster version never decreases, so the metadata is read only until the answer is yes.</summary>
    private async ValueTask<bool> HasVersionAsync(int version, CancellationToken ct) =>
        _version >= version || (_version = await readClusterVersion!(ct) ?? ProtocolVersion.Current) >= version;

    private static Timestamp? Parse(string? sentAfter) => sentAfter is null or IdempotencyHeaders.FirstAttempt ? null
        : ulong.TryParse(sentAfter, NumberStyles.None, CultureInfo.InvariantCulture, out var value) ? new Timestamp(value)
        : throw MiniMilvusException.Invalid(
            $"{IdempotencyHeaders.SentAfter}: expected '{IdempotencyHeaders.FirstAttempt}' or a timestamp, found '{sentAfter}'");
}
