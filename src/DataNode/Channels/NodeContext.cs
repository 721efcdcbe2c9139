using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Streaming;
using MiniMilvus.DataNode.Flush;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Channels;

/// <summary>The services and settings that all channels of a data node share.</summary>
internal sealed record NodeContext(
    ILogReader LogReader, CatalogView Catalog, SegmentFlusher Flusher, Deletes.DeleteFlusher DeleteFlusher, ISealRequester SealRequester,
    MemoryQuota Budget, MemoryBudget Memory, Retry Retry, TimeProvider Time, IStationSink Stations, Metrics Metrics, ILogger Log,
    DataNodeOptions Options)
{
    /// <summary>Asks the streaming node to seal a shard's growing segments. A rejection is only logged, so callers ask again.</summary>
    public async Task TryRequestSealAsync(VChannel channel, CollectionId collection, CancellationToken ct)
    {
        try
        {
            await SealRequester.RequestSealAsync(channel, collection, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.NotFound or ErrorKind.Conflict or ErrorKind.Fenced)
        {
            DataNode.Log.SealFailed(Log, channel, e.Message); // Fenced refers to the streaming node's term, not this node's.
        }
    }
}
