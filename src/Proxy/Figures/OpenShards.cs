using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Figures;

/// <summary>Asks the query node at a session's address. Throws if it does not answer in time, or is too old to report.</summary>
internal delegate Task<OpenShardsResponse> AskOpenShards(string address, OpenShardsRequest request);

/// <summary>What the query nodes report about their open shards, in one call for each node.</summary>
internal sealed class OpenShards
{
    private readonly CatalogSnapshot _catalog;

    /// <summary>The shards of each node that has answered.</summary>
    private readonly Dictionary<long, Dictionary<string, OpenShard>> _byNode = [];

    private OpenShards(CatalogSnapshot catalog) => _catalog = catalog;

    public static async Task<OpenShards> AskAsync(
        AskOpenShards ask, CatalogSnapshot catalog, IReadOnlyList<CollectionRecord> collections, CancellationToken ct)
    {
        var request = new OpenShardsRequest { Collection = collections is [var only] ? only.Id.Value : 0 };
        var nodes = collections.Where(c => c.IsLoaded).SelectMany(c => c.Channels).SelectMany(shard => catalog.ReplicasOf(shard))
            .Select(replica => replica.NodeId).Distinct().ToList();
        var answers = await Task.WhenAll(nodes.Select(node => TryAskAsync(ask, catalog.Sessions[node].Address, request))).WaitAsync(ct);
        var shards = new OpenShards(catalog);
        foreach (var (node, answer) in nodes.Zip(answers))
        {
            if (answer is not null)
            {
                shards._byNode[node] = answer.Shards.ToDictionary(shard => shard.Name);
            }
        }

        return shards;
    }

    /// <summary>Returns false if no node that serves the shard has answered.</summary>
    /// <param name="report">Null if the shard is closed.</param>
    public bool TryFind(VChannel shard, out OpenShard? report)
    {
        var reports = _catalog.ReplicasOf(shard).Where(replica => replica.Answers && _byNode.ContainsKey(replica.NodeId))
            .Select(replica => _byNode[replica.NodeId].GetValueOrDefault(shard.Name)).ToList();
        report = reports.Find(r => r is { IsReady: true }) ?? reports.Find(r => r is not null);
        return reports.Count > 0;
    }

    /// <summary>The unflushed rows that are known to wait for the graph of an index.</summary>
    public long GraphBacklogOf(CollectionRecord collection, IndexRecord index) => collection.Channels
        .Sum(shard => TryFind(shard, out var report) ? report?.GraphBacklog.GetValueOrDefault(index.Field.Value) ?? 0 : 0);

    private static async Task<OpenShardsResponse?> TryAskAsync(AskOpenShards ask, string address, OpenShardsRequest request)
    {
        try
        {
            return await ask(address, request);
        }
        catch (MiniMilvusException e) when (e.IsRetriable || e.Kind == ErrorKind.NotFound)
        {
            return null;
        }
    }
}
