using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Server;

/// <summary>
/// Decides whether the server that a store finds on its port belongs to that store. Any program could be listening there, so it gets
/// neither a login nor a write. A database property records which data folder uses a collection.
/// </summary>
internal sealed class ServerClaim(string dataFolder, string collection)
{
    private static readonly TimeSpan ReplyTimeMax = TimeSpan.FromSeconds(30);

    private readonly string _key = $"rag.store.{collection}";
    private readonly string _store = PassageStore.HashOf(FolderScan.RealPath(dataFolder))[..16];

    /// <summary>The store has been used, but has no data of its own: earlier releases stored it on any server that they found.</summary>
    private readonly bool _isStoredElsewhere =
        Directory.Exists(ServerConnection.LockFolderOf(dataFolder)) && !ServerFolder.HasData(Path.Combine(dataFolder, "server"));

    /// <param name="isFolderServed">Whether some server is running on the store's own data.</param>
    public async Task<bool> IsHeldAsync(string address, bool isFolderServed, CancellationToken ct)
    {
        // The property alone proves nothing: it outlives a data folder that was deleted to start over.
        if (!isFolderServed && !_isStoredElsewhere)
        {
            return false;
        }
        using var found = new MilvusClient(new Uri($"http://{address}"), new MilvusClientOptions { Retry = MilvusRetryPolicy.None });
        try
        {
            return await ReadHolderAsync(found, ct) == _store;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unauthenticated)
        {
            throw MiniMilvusException.Invalid($"The server at {address} requires a login. If it holds this store, pass --address "
                + $"{address}. Otherwise pass --server-port 0.");
        }
        catch (Exception e) when (e is RpcException or MilvusException && !ct.IsCancellationRequested)
        {
            return false; // Not a Milvus server, or another account's.
        }
    }

    /// <summary>Marks the store's own server, which briefly outlives a killed parent and its reservation of the port.</summary>
    public async Task MarkAsync(MilvusClient own, CancellationToken ct)
    {
        try
        {
            if (await ReadHolderAsync(own, ct) != _store)
            {
                var claim = new Contracts.Wire.Common.KeyValuePair { Key = _key, Value = _store };
                await own.Service.AlterDatabaseAsync(new() { Properties = { claim } }, CallOf(ct));
            }
        }
        catch (MilvusException)
        {
            return; // A full disk rejects the mark, and the store must still open so that files can be removed.
        }
    }

    private static CallOptions CallOf(CancellationToken ct) => new(deadline: DateTime.UtcNow + ReplyTimeMax, cancellationToken: ct);

    private async Task<string?> ReadHolderAsync(MilvusClient client, CancellationToken ct) =>
        (await client.Service.DescribeDatabaseAsync(new(), CallOf(ct))).Properties.FirstOrDefault(p => p.Key == _key)?.Value;
}
