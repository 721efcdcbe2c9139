using MiniMilvus.Core.Events;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Sealed;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>What all shards of a node share.</summary>
/// <param name="Residents">Null unless segments are loaded lazily from a bucket.</param>
internal sealed record ShardParts(
    QueryNodeOptions Options, QueryNodeMetrics Metrics, IStationSink Stations, GraphBuilder Builder, GrowingBudget Budget,
    SealedLoader Loader, SavedGraphs SavedGraphs, PostingBuilder Postings, ResidentSet? Residents = null);
