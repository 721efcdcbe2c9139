using System.Runtime.CompilerServices;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Meta;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Transport;

/// <summary>The coordinator's <see cref="CatalogRelay"/> as seen from another process.</summary>
/// <param name="address">The address that this process registers its sessions with.</param>
internal sealed class RemoteCatalogFeed(CallInvoker invoker, string address) : ICatalogFeed
{
    private readonly MetaService.MetaServiceClient _client = new(invoker);

    public async IAsyncEnumerable<MetaWatchBatch> WatchAsync(
        long fromRevision, IAsyncEnumerable<long> awaited, [EnumeratorCancellation] CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var request = new WatchRequest { FromRevision = fromRevision, IsSelective = true, Address = address };
        using var call = _client.Watch(request, cancellationToken: stop.Token);
        Task? flushing = null;
        try
        {
            // If FlushAllAsync ends the call, this throws Unavailable, and the view lists the catalog again.
            while (await RemoteStream.MoveNextAsync(call.ResponseStream, ct))
            {
                flushing ??= FlushAllAsync(call.ResponseStream.Current.WatchId, awaited, stop);
                yield return RemoteMetaStore.FromWire(call.ResponseStream.Current);
            }
        }
        finally
        {
            stop.Cancel();
            await (flushing ?? Task.CompletedTask);
        }

        throw MiniMilvusException.Unavailable("the coordinator ended the metadata watch");
    }

    private async Task FlushAllAsync(long id, IAsyncEnumerable<long> awaited, CancellationTokenSource stop)
    {
        try
        {
            await foreach (var revision in awaited.WithCancellation(stop.Token))
            {
                var request = new FlushWatchRequest { WatchId = id, Revision = revision };
                await RpcErrors.CallAsync(_client.FlushWatchAsync(request, cancellationToken: stop.Token), stop.Token);
            }
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            stop.Cancel(); // Otherwise the view would wait for a batch that never comes.
        }
    }
}
