using Status = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Client;

/// <summary>
/// The server rejected a request. <see cref="ErrorCode"/> is Milvus's numeric code (100 collection not found, 101 not loaded, 700 index not
/// found, 1100 invalid parameter, ...). Connection failures are reported as Grpc.Core.RpcException.
/// </summary>
public sealed class MilvusException : Exception
{
    /// <summary>Creates an exception from a code and a reason.</summary>
    public MilvusException(int errorCode, string reason, bool isRetriable = false)
        : base($"{reason} (code {errorCode})")
    {
        ErrorCode = errorCode;
        Reason = reason;
        IsRetriable = isRetriable;
    }

    /// <summary>Milvus's numeric code; never 0.</summary>
    public int ErrorCode { get; }

    /// <summary>The server's error message.</summary>
    public string Reason { get; }

    /// <summary>The request had no effect and may succeed later. The client's own retries are already exhausted.</summary>
    public bool IsRetriable { get; }

    /// <summary>
    /// The request may have taken effect. Check the result, or repeat the request only if it is idempotent. If the server generates the
    /// primary keys, a repeated insert or upsert stores its rows twice unless it has the same idempotency key.
    /// </summary>
    public bool IsOutcomeUnknown => ErrorCode == TimeoutCode;

    /// <summary>
    /// The position of a subscription is no longer retained. Drop the subscription if it is named, and start again from a snapshot.
    /// </summary>
    public bool IsTooOld { get; internal init; }

    /// <summary>Milvus's code for a request that timed out.</summary>
    private const int TimeoutCode = 10001;

    internal static void ThrowIfFailed(Status? status)
    {
        if (status is null || status.Code == 0)
        {
            return;
        }
        throw new MilvusException(status.Code, status.Reason, status.Retriable);
    }
}
