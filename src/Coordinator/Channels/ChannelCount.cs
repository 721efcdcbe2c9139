using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Channels;

/// <summary>Decides how many pchannels a deployment has. The count limits how many streaming nodes and data nodes can work.</summary>
public static class ChannelCount
{
    /// <summary>The default for a new cluster, as in Milvus.</summary>
    public const int ClusterDefault = 16;

    /// <summary>Never returns fewer channels than the deployment already has, because shards cannot leave their logs.</summary>
    /// <param name="isCluster">Whether some roles run in other processes.</param>
    public static async ValueTask<int> ResolveAsync(IMetaStore meta, CoordinatorOptions options, bool isCluster, CancellationToken ct)
    {
        var assigned = (await meta.RangeAsync($"{CatalogKeys.AssignmentPrefix}{options.PChannelPrefix}_", ct)).Entries.Length;
        var recorded = await meta.GetAsync(CatalogKeys.ChannelCount, ct) is { } entry ? (int)CatalogCodec.Number(entry) : 0;
        if (assigned > 0 || recorded > 0 || !isCluster || options.IsPChannelsSet)
        {
            return Math.Max(options.PChannels, Math.Max(assigned, recorded));
        }

        // Channels are assigned only when a streaming node joins, so their assignments alone would give too low a count after a crash.
        await meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.ChannelCount, CatalogCodec.Encode(ClusterDefault))], ct);
        return ClusterDefault;
    }
}
