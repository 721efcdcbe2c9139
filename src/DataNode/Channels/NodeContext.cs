using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Concurrency;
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
    DataNodeOptions Options);
