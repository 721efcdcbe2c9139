using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Rejects a write whose key belongs to another tenant or partition, or to a row that the user may not replace (S21, decision 33). It asks
/// the owners of the logs, and reads rows only if a key may have had another owner. It checks all shards before any of them is written.
/// </summary>
internal sealed class KeyGuard(IWriteClient streaming, CatalogView view, ReadTimestampResolver timestamps, KeyReader keyReader)
{
    /// <param name="mayReplace">Whether the user may replace any row.</param>
    public static KeyScope ScopeOfInsert(CollectionRecord collection, string partitionName, bool mayReplace)
    {
        var scope = ScopeOfUpsert(collection, partitionName);
        if (collection.Schema.PartitionKey is not null)
        {
            scope |= KeyScope.OtherTenants;
        }

        return mayReplace ? scope : scope | KeyScope.OwnPartition;
    }

    /// <summary>A write that names no partition may have meant the row in another.</summary>
    public static KeyScope ScopeOfUpsert(CollectionRecord collection, string partitionName)
    {
        if (collection.Schema.PartitionKey is not null)
        {
            return TenantIsolation.AllowsMoves(collection) ? KeyScope.None : KeyScope.OtherTenants;
        }

        return partitionName.Length == 0 && Catalog.HasSeveralPartitions(collection) ? KeyScope.OtherPartitions : KeyScope.None;
    }

    /// <returns>For each checked shard, the condition that keeps other writes from taking the keys before the append.</returns>
    public async ValueTask<IReadOnlyDictionary<VChannel, AppendCondition>> RequireFreeAsync(
        CollectionRecord collection, ImmutableArray<VChannel> shards, KeyClaim claim, CancellationToken ct)
    {
        if (claim.Scope == KeyScope.None)
        {
            return ImmutableDictionary<VChannel, AppendCondition>.Empty;
        }

        var checks = await CheckAsync(collection, shards, claim, ct);
        if (ConflictsOf(claim, checks) is [var (row, scope), ..])
        {
            throw Rejection(collection, claim, row, scope);
        }

        return checks.ToDictionary(check => check.Shard, check => new AppendCondition(check.At, Against.Nothing) { Scope = claim.Scope });
    }

    /// <summary>The rows of the claim whose keys have a row in its scope.</summary>
    public async ValueTask<IEnumerable<int>> FindTakenAsync(CollectionRecord collection, KeyClaim claim, CancellationToken ct) =>
        ConflictsOf(claim, await CheckAsync(collection, collection.Channels, claim, ct)).Select(conflict => conflict.Row);

    /// <summary>For a dry run: the number of the claim's keys that have a row to replace. A rejection names the row of the claim.</summary>
    public async ValueTask<int> CountReplacedAsync(CollectionRecord collection, KeyClaim claim, CancellationToken ct)
    {
        var checks = await CheckAsync(collection, collection.Channels, claim with { Scope = claim.Scope | KeyScope.OwnPartition }, ct);
        if (ConflictsOf(claim, checks) is [var (row, scope), ..])
        {
            throw MiniMilvusException.Invalid($"row {row}: {Rejection(collection, claim, row, scope).Message}");
        }

        return ConflictsOf(claim with { Scope = KeyScope.OwnPartition }, checks).Distinct().Count();
    }

    private static List<(int Row, KeyScope Scope)> ConflictsOf(KeyClaim claim, ShardCheck[] checks)
    {
        var owners = checks.SelectMany(check => check.Rows).ToLookup(stored => stored.Key, stored => stored.Owner);
        return
        [
            .. from row in Enumerable.Range(0, owners.Count == 0 ? 0 : claim.Keys.Count)
               from owner in owners[RowBatch.KeyOf(claim.Keys, row)]
               let scope = claim.ConflictWith(row, owner)
               where scope != KeyScope.None
               select (row, scope),
        ];
    }

    /// <summary>The message tells nothing of the other row, not even its partition.</summary>
    private static MiniMilvusException Rejection(CollectionRecord collection, KeyClaim claim, int row, KeyScope scope)
    {
        var (key, field) = (RowBatch.KeyOf(claim.Keys, row), collection.Schema.PartitionKey?.Name);
        return MiniMilvusException.Invalid(scope switch
        {
            KeyScope.OtherTenants => $"key {key} belongs to a row whose '{field}' is not {claim.Tenants!.TextAt(row)}; keys are unique "
                + $"across tenants, so choose another. If '{field}' is a value that changes, set the collection's property "
                + $"{TenantIsolation.MovesProperty}, and upsert the row",
            KeyScope.OtherPartitions =>
                $"key {key} has a row in another partition; name that partition to update it, or choose another key",
            _ when claim.Partition.IsPart => $"key {key} already has a row, in the collection or in the files of this or another running "
                + "import; an import job replaces no rows, so delete them first, or use the command `minimilvus import`",
            _ => $"insert: key {key} already has a row, and replacing it needs the privilege Upsert or Delete on collection "
                + $"'{collection.Name}'; choose another key, or ask for one of these privileges",
        });
    }

    private Task<ShardCheck[]> CheckAsync(
        CollectionRecord collection, ImmutableArray<VChannel> shards, KeyClaim claim, CancellationToken ct)
    {
        var rowsOfShards = RowRouter.RowsOfShards(claim.Keys, collection.Channels.Length);
        return Task.WhenAll(collection.Channels.Zip(rowsOfShards)
            .Where(shard => shard.Second.Count > 0 && shards.Contains(shard.First))
            .Select(shard => CheckAsync(collection, shard.First, claim.Take([.. shard.Second]), ct)));
    }

    private async Task<ShardCheck> CheckAsync(CollectionRecord collection, VChannel shard, KeyClaim claim, CancellationToken ct)
    {
        var check = await streaming.CheckKeysAsync(shard, claim, ct);
        if (check.IsFree)
        {
            return new ShardCheck(shard, check.At, []);
        }

        if (KeyReader.IsLoaded(collection, claim.Partition))
        {
            return await ReadLoadedAsync(collection, shard, claim, ct);
        }

        var (rows, at) = await keyReader.ReadStoredAsync(collection, shard, claim.Keys, version: null, ct);
        return new ShardCheck(shard, at, rows);
    }

    private async ValueTask<ShardCheck> ReadLoadedAsync(CollectionRecord collection, VChannel shard, KeyClaim claim, CancellationToken ct)
    {
        // The timestamp comes first, so that the catalog knows every import that had written rows by then.
        var at = await timestamps.ResolveAsync(ConsistencyRequest.ForWrite, collection, ct);
        var latest = Catalog.Require(await view.RefreshAsync(ct), collection.Database, collection.Id);
        var partition = claim.Scope.HasFlag(KeyScope.OtherPartitions) ? PartitionId.All : claim.Partition.Whole;
        var rows = await timestamps.ReadAsync(ConsistencyRequest.ForWrite, latest, at,
            snapshot => keyReader.ReadAsync(latest, partition, KeyColumns.KeysOf(claim.Keys), filter: null, snapshot, ct), ct);
        return new ShardCheck(shard, at, rows);
    }

    /// <param name="Rows">Every row at that timestamp that can block the claim.</param>
    private sealed record ShardCheck(VChannel Shard, Timestamp At, List<KeyedRow> Rows);
}
