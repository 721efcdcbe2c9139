using System.Collections.Immutable;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Streaming;

/// <summary>
/// Writes to the log through its owner (station 4). Finds the owner and applies each append once: one whose reply was lost is sent again
/// under its id, and the owner recognises it. Unavailable: nothing was written; OutcomeUnknown: nobody could tell within the time.
/// </summary>
public interface IStreamingClient
{
    /// <summary>
    /// Appends messages to one shard, all or none of them: several become a transaction (S10). Returns when they are durable (W1).
    /// </summary>
    ValueTask<Written> AppendAsync(VChannel channel, ImmutableArray<MessageBody> messages, CancellationToken ct);

    /// <summary>
    /// The timetick signal (decision 6): asks the owner to publish a tick at or above <paramref name="atLeast"/> now. Returns the tick
    /// published.
    /// </summary>
    ValueTask<Timestamp> SignalAsync(PChannel channel, Timestamp atLeast, CancellationToken ct);

    /// <summary>
    /// A signal that does not wait for the log (decision 25). Returns a published tick that covers every write acknowledged or read before
    /// the call. It is below <paramref name="wanted"/> only if it is recent or writes are pending.
    /// </summary>
    ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Timestamp wanted, CancellationToken ct) =>
        SignalAsync(channel, wanted, ct);
}
