using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.DataNode.Flush;

namespace MiniMilvus.Engine.Composition;

/// <summary>Has a shard's growing segments sealed for a data or query node, by the same log message as a user's Flush.</summary>
internal sealed class LogSealRequester(IStreamingClient streaming) : ISealRequester
{
    public async ValueTask RequestSealAsync(VChannel channel, CollectionId collection, CancellationToken ct) =>
        await streaming.AppendRepeatableAsync(channel, [new ManualFlushBody(collection, [])], ct);
}
