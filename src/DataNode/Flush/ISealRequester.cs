using MiniMilvus.Core;

namespace MiniMilvus.DataNode.Flush;

/// <summary>
/// Asks a shard's owner to seal its growing segments (the Host appends a ManualFlush). The data node never seals a segment itself, because
/// the log determines its last row (S1). Unavailable, NotFound, Conflict and Fenced errors are retried later.
/// </summary>
public interface ISealRequester
{
    ValueTask RequestSealAsync(VChannel channel, CollectionId collection, CancellationToken ct);
}
