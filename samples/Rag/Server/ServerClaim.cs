using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Server;

/// <summary>
/// Decides whether a store may use a server that it finds on its port. A database property records which data folder uses a collection,
/// so that two folders never share one by accident.
/// </summary>
internal sealed class ServerClaim(RagOptions options)
{
    private static readonly TimeSpan ReplyTimeMax = TimeSpan.FromSeconds(30);

    private readonly string _key = $"rag.store.{options.Collection}";
    private readonly string _store = PassageStore.HashOf(FolderScan.RealPath(options.DataFolder))[..16];
    private readonly bool _hasOwnData = ServerFolder.HasData(Path.Combine(options.DataFolder, "server"));
    private readonly bool _isNew = !Directory.Exists(ServerConnection.LockFolderOf(options.DataFolder));

    public async Task<bool> TryClaimAsync(MilvusClient found, CancellationToken ct)
    {
        // Any account could be listening on the default port. An assistant's documents go there only if its store is already there.
        if (options is { Mcp: true, ServerPort: MilvusClient.DefaultPort } && (_isNew || _hasOwnData))
        {
            return false;
        }
        try
        {
            return await ClaimAsync(
                found, async holder => holder is null && (!_hasOwnData || await found.HasCollectionAsync(options.Collection, ct)), ct);
        }
        catch (RpcException e) when (e.StatusCode != StatusCode.Unauthenticated && !ct.IsCancellationRequested)
        {
            return false; // Not a Milvus server, or another account's.
        }
    }

    /// <summary>Marks the store's own server, which briefly outlives a killed parent and its reservation of the port.</summary>
    public Task MarkAsync(MilvusClient own, CancellationToken ct) => ClaimAsync(own, _ => Task.FromResult(true), ct);

    private async Task<bool> ClaimAsync(MilvusClient client, Func<string?, Task<bool>> mayReplace, CancellationToken ct)
    {
        var call = new CallOptions(deadline: DateTime.UtcNow + ReplyTimeMax, cancellationToken: ct);
        try
        {
            var holder = (await client.Service.DescribeDatabaseAsync(new(), call)).Properties.FirstOrDefault(p => p.Key == _key)?.Value;
            if (holder == _store || !await mayReplace(holder))
            {
                return holder == _store;
            }
            var claim = new Contracts.Wire.Common.KeyValuePair { Key = _key, Value = _store };
            await client.Service.AlterDatabaseAsync(new() { Properties = { claim } }, call);
            return true;
        }
        catch (Exception e)
            when (e is MilvusException or RpcException { StatusCode: StatusCode.Unimplemented or StatusCode.PermissionDenied })
        {
            return true; // An older server, or a login that may not change the database, remains usable without a claim.
        }
    }
}
