using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;

namespace MiniMilvus.Proxy.Writes;

/// <summary>The messages to append atomically to one shard.</summary>
internal sealed record ShardWrite(VChannel Channel, ImmutableArray<MessageBody> Messages, int Rows)
{
    /// <summary>Null if the write depends on no read.</summary>
    public AppendCondition? Condition { get; init; }

    /// <summary>Stored in the receipt, if the request has an idempotency key.</summary>
    public ReadOnlyMemory<byte> Result { get; init; }

    /// <summary>For a replacement: how many other rows it deletes. Stored in the receipt.</summary>
    public int? Deleted { get; init; }

    /// <summary>A receipt or a condition alone does not count.</summary>
    public bool HasRows => !Messages.IsEmpty && Rows > 0;
}
