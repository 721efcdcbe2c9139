using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Core;
using MiniMilvus.QueryNode;
using MiniMilvus.QueryNode.Channels;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>A query node's part in the table of collections.</summary>
internal static class OpenShardsWire
{
    public static OpenShardsResponse Answer(QueryNodeRole node, OpenShardsRequest request)
    {
        var shards = request.Collection == 0 ? node.CountOpenShards() : node.CountOpenShards(new CollectionId(request.Collection));
        return new OpenShardsResponse { Shards = { shards.DistinctBy(shard => shard.Shard).Select(ToWire) } };
    }

    private static OpenShard ToWire(ShardFigures shard) => new()
    {
        Name = shard.Shard.Name,
        IsReady = shard.IsReady,
        IsLoading = shard.IsLoading,
        Rows = shard.Rows,
        IsEstimate = shard.IsEstimate,
        UnflushedRows = shard.UnflushedRows,
        UnflushedBytes = shard.UnflushedBytes,
        LastWrite = shard.LastWrite.Value,
        GraphBacklog = { shard.GraphBacklog.ToDictionary(field => field.Key.Value, field => field.Value) },
    };
}
