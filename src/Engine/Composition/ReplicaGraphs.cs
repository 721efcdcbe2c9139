using System.Collections.Concurrent;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Engine.Composition;

/// <summary>
/// Takes a segment's graph over from a query node that has its shard, in this process or another one. Whatever goes wrong, there is none:
/// the index goes on from the graph that was saved last.
/// </summary>
/// <param name="connect">To the query node at an address.</param>
internal sealed class ReplicaGraphs(CatalogView catalog, Func<string, IGrowingGraphs> connect, TimeProvider time) : IGrowingGraphs
{
    private readonly ConcurrentDictionary<string, IGrowingGraphs> _nodes = [];

    public async ValueTask<GrowingGraph?> ExportAsync(SegmentRecord segment, IndexRecord index, CancellationToken ct)
    {
        var view = catalog.Current;
        foreach (var replica in view.ReplicasOf(segment.Channel).Where(r => r.Answers))
        {
            using var late = new CancellationTokenSource(HostLimits.GraphTime, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, late.Token);
            try
            {
                if (view.Sessions.TryGetValue(replica.NodeId, out var node)
                    && await _nodes.GetOrAdd(node.Address, connect).ExportAsync(segment, index, either.Token) is { } graph)
                {
                    return graph;
                }
            }
            catch (Exception e) when (e is MiniMilvusException || (e is OperationCanceledException && !ct.IsCancellationRequested))
            {
                continue; // It has ended or hangs.
            }
        }

        return null;
    }
}
