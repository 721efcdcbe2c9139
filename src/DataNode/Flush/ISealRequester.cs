using MiniMilvus.Core;

namespace MiniMilvus.DataNode.Flush;

/// <summary>
/// Asks the streaming node that owns a shard to seal its growing segments, by appending a ManualFlush message. The data node never seals a
/// segment itself, because only the log determines where a segment ends (S1). If the request fails with Unavailable, NotFound, Conflict or
/// Fenced, the data node repeats it later.
/// </summary>
public interface ISealRequester
{
    ValueTask RequestSealAsync(VChannel channel, CollectionId collection, CancellationToken ct);
}
