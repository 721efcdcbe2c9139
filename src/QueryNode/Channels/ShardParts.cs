using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>The components that all shards of a node share.</summary>
internal sealed class ShardParts
{
    public ShardParts(CatalogView catalog, IObjectStore objects, ICoordinator coordinator, IComputePool pool, IComputePool building,
        MemoryBudget memory, TimeProvider time, IStationSink stations, QueryNodeMetrics metrics, ILogger logger, QueryNodeOptions options)
    {
        (Options, Metrics, Stations, Pool, Memory) = (options, metrics, stations, pool, memory);
        (Growing, Loads) = (memory.NewQuota(options.GrowingBytesMax), new MemoryQuota(options.LoadConcurrency));
        Unflushed = new UnflushedShards(Growing);
        Store = new SegmentStore(objects, pool);
        Store.Cache?.Invalidate(ObjectPaths.DeletesRoot); // Cached delete files may be stale, and the catalog has no checksums for them.
        Eviction = new EvictionPolicy(Store, catalog, options, time);
        Sealed = new SealedBudget(Store, Eviction, memory, options);
        Damage = new DamageReports(Store, coordinator, logger);
        Loader = new SegmentLoader(Store, Sealed, Damage, new IndexOpener(pool, options, logger), options);
        Cold = new ColdFiles(Store, memory, options);
        Builder = new GraphBuilder(building, options.GraphWorkers, metrics, logger)
        {
            UrgentPool = (pool, Math.Max(1, options.SearchThreads / 2)), Memory = memory,
        };
        SavedGraphs = new SavedGraphs(Store.Origin, building, Builder, memory, time, options, logger);
        Postings = new PostingBuilder(pool, memory, Growing, Sealed, time, options, logger);
        Pages = new PageCache(memory, time);
    }

    public QueryNodeOptions Options { get; }
    public QueryNodeMetrics Metrics { get; }
    public IStationSink Stations { get; }
    public IComputePool Pool { get; }
    public MemoryBudget Memory { get; }
    public SegmentStore Store { get; }
    public EvictionPolicy Eviction { get; }
    public SealedBudget Sealed { get; }
    public DamageReports Damage { get; }
    public SegmentLoader Loader { get; }
    public ColdFiles Cold { get; }
    public GraphBuilder Builder { get; }
    public SavedGraphs SavedGraphs { get; }
    public PostingBuilder Postings { get; }
    public PageCache Pages { get; }

    /// <summary>
    /// The memory quota for growing segments and buffered deletes. When it is full, shards stop reading the log until a handoff (Q8).
    /// </summary>
    public MemoryQuota Growing { get; }

    public UnflushedShards Unflushed { get; }

    /// <summary>Limits the concurrent background loads of all shards. Its unit is one load, not one byte.</summary>
    public MemoryQuota Loads { get; }

    /// <summary>Pulsed when a shard replaces or removes a segment, or fails to load a cold one, and when a cold read ends.</summary>
    public AsyncSignal ResidencyChanged { get; } = new();
}
