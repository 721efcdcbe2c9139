using System.Collections.Concurrent;
using Grpc.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Composition;

/// <summary>
/// Looks for the marker of a <see cref="CatalogLease"/>. A proxy need not have access to the cluster's object store, so it also asks the
/// query nodes, which do.
/// </summary>
internal sealed class LeaseMarkers(IObjectStore objects, CatalogView catalog, Func<string, CallInvoker> connect, TimeProvider time)
{
    private readonly ConcurrentDictionary<string, RemoteQueryNode> _nodes = [];

    public async Task<bool> ExistsAsync(long id)
    {
        using var stop = new CancellationTokenSource(CatalogLease.Duration, time);
        List<Task<bool>> answers =
        [
            AskAsync(async () => await objects.HeadAsync(CatalogKeys.Lease(id), stop.Token) is not null),
            .. catalog.Current.QueryNodes.Where(node => node.Address.Length > 0)
                .Select(node => _nodes.GetOrAdd(node.Address, address => new RemoteQueryNode(connect(address))))
                .Select(node => AskAsync(() => node.HasLeaseMarkerAsync(id, stop.Token))),
        ];
        await foreach (var answer in Task.WhenEach(answers))
        {
            if (await answer)
            {
                stop.Cancel();
                return true;
            }
        }

        return false;
    }

    private static async Task<bool> AskAsync(Func<ValueTask<bool>> ask)
    {
        try
        {
            return await ask();
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException or ObjectDisposedException)
        {
            return false;
        }
    }
}
