using System.Collections.Immutable;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Streaming;

/// <summary>A streaming node as its clients see it (HandlerService): in process, or over gRPC.</summary>
public interface IStreamingHandler
{
    /// <summary>
    /// Appends to a channel that this node owns in <paramref name="term"/>. Fenced when it does not: nothing was written. An append that
    /// was taken before, by its id, is not written again: its first result is the answer.
    /// </summary>
    ValueTask<AppendOutcome> AppendAsync(
        PChannel pchannel, Term term, VChannel channel, ImmutableArray<MessageBody> messages, AppendAttempt attempt, CancellationToken ct);

    /// <summary>Null if the shard has not applied a request with this key. Nothing is written.</summary>
    ValueTask<Repeated?> FindReceiptAsync(VChannel shard, Term term, AppendKey key, CancellationToken ct);

    /// <summary>The durable tombstones that these documents have in the shard's log. Nothing is written.</summary>
    ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(
        VChannel shard, Term term, ImmutableArray<UInt128> documents, CancellationToken ct);

    /// <summary>Whether it is certain that no row blocks the claim. Nothing is written.</summary>
    ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, Term term, KeyClaim claim, CancellationToken ct);

    /// <summary>Begins, extends or ends a turn. A new owner knows no turns.</summary>
    ValueTask ReserveAsync(VChannel shard, Term term, Turn turn, CancellationToken ct);

    ValueTask<Timestamp> SignalAsync(PChannel channel, Term term, Timestamp atLeast, CancellationToken ct);

    /// <summary>See <see cref="IStreamingClient.GetConfirmedTickAsync"/>. Fenced unless the term was current during the call.</summary>
    ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Term term, Timestamp wanted, CancellationToken ct) =>
        SignalAsync(channel, term, wanted, ct);

    /// <summary>
    /// Subscribes to the tail. When <paramref name="from"/> is still in the tail buffer the subscription starts there, else at the buffer's
    /// first position. A subscriber that falls behind by more than the buffer is cut off with Unavailable and goes on from the stored log
    /// (Q8).
    /// </summary>
    ValueTask<TailSubscription> SubscribeAsync(PChannel channel, LogPosition from, CancellationToken ct);
}
