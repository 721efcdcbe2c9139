using System.Collections.Immutable;
using MiniMilvus.Core.Messages;

namespace MiniMilvus.Core.Streaming;

/// <summary>What the writes of rows need from the owners of logs. The errors are those of <see cref="IStreamingClient"/>.</summary>
public interface IWriteClient : IStreamingClient
{
    /// <summary>Appends the messages, which may be none, unless the condition fails or the shard has a receipt with the key.</summary>
    ValueTask<AppendOutcome> WriteAsync(
        VChannel shard, ImmutableArray<MessageBody> messages, AppendCondition? condition, AppendKey? key, CancellationToken ct);

    /// <inheritdoc cref="IStreamingHandler.FindReceiptAsync"/>
    ValueTask<Repeated?> FindReceiptAsync(VChannel shard, AppendKey key, CancellationToken ct);

    /// <inheritdoc cref="IStreamingHandler.FindTombstonesAsync"/>
    ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(VChannel shard, ImmutableArray<UInt128> documents, CancellationToken ct);

    /// <inheritdoc cref="IStreamingHandler.CheckKeysAsync"/>
    ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, KeyClaim claim, CancellationToken ct);

    /// <inheritdoc cref="IStreamingHandler.ReserveAsync"/>
    ValueTask ReserveAsync(VChannel shard, Turn turn, CancellationToken ct);
}
