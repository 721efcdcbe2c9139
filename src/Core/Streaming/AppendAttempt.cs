using System.Diagnostics;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Streaming;

/// <summary>Identifies an append, so that the streaming node can deduplicate retries.</summary>
/// <param name="Id">The same in every retry.</param>
/// <param name="RepeatedSince">
/// Null in the first attempt. In a retry, a tick of the pchannel that the client knew before the first attempt. If the node remembers all
/// appends above that tick and this one is not among them, it was never written.
/// </param>
public readonly record struct AppendAttempt(AppendId Id, Timestamp? RepeatedSince = null)
{
    /// <summary>The trace of the request, if tracing is enabled.</summary>
    public ActivityContext Trace { get; init; }

    /// <summary>Null if the append depends on no read.</summary>
    public AppendCondition? Condition { get; init; }

    /// <summary>Null if the request has no idempotency key.</summary>
    public AppendKey? Key { get; init; }
}
