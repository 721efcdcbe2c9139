using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Insert;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Proxy.Keys;

/// <summary>
/// Rejects a write whose key belongs to another partition or tenant (S17, decision 33). It first asks the owners of the logs, who often
/// know that the keys are new, and reads rows only if they do not.
/// </summary>
internal sealed class KeyGuard(
    IStreamingClient streaming, CatalogView view, ReadTimestampResolver timestamps, KeyReader keyReader, RowRouter router,
    IObjectStore files, ProxyOptions options, TimeProvider time)
{
    /// <summary>Beyond this, reading the keys of a collection that is not loaded for every insert would stall a bulk load.</summary>
    private const long UnloadedRowsMax = 2_000_000;

    /// <summary>For a write to the default partition that names none: its author may have meant the row in another.</summary>
    public async ValueTask RequireNoOtherPartitionAsync(
        CollectionRecord collection, PartitionId target, Column keys, CancellationToken ct)
    {
        var others = collection.Partitions.Where(p => p.State == DdlState.Created && p.Id.Whole != target).ToList();
        if (!collection.IsLoaded || others.Count == 0 || await AreNewAsync(collection, keys, ct))
        {
            return;
        }

        await RequireAbsentAsync(collection, others, [.. KeyColumns.KeysOf(keys)], target, ct);
    }

    /// <summary>Rejects the keys if one of the partitions has a row of them. That partition is found by bisection.</summary>
    public async ValueTask RequireAbsentAsync(
        CollectionRecord collection, List<PartitionRecord> others, List<PrimaryKey> keys, PartitionId target, CancellationToken ct)
    {
        if (others.Count == 0 || keys.Count == 0)
        {
            return;
        }

        var found = await timestamps.ReadAsync(ConsistencyRequest.ForWrite, collection,
            snapshot => keyReader.ReadAsync(collection, others, keys, filter: null, snapshot, ct), ct);
        if (found is not [var (key, _), ..])
        {
            return;
        }

        if (others is [var home])
        {
            throw home.Id.Whole == target
                ? MiniMilvusException.Unavailable($"row {key} was imported during the request; try again")
                : MiniMilvusException.Invalid($"row {key} is in partition '{home.Name}'; name that partition to update it");
        }

        keys = [.. found.Select(row => row.Key).Distinct()];
        await RequireAbsentAsync(collection, others[..(others.Count / 2)], keys, target, ct);
        await RequireAbsentAsync(collection, others[(others.Count / 2)..], keys, target, ct);
    }

    /// <summary>
    /// For an insert into a collection with a partition key. Returns the writes with a condition, so that another tenant cannot take a key
    /// between this check and the append.
    /// </summary>
    public async ValueTask<ImmutableArray<ShardWrite>> RequireOwnTenantAsync(
        CollectionRecord collection, ImmutableArray<ShardWrite> writes, CancellationToken ct)
    {
        if (collection.Schema.PartitionKey is null)
        {
            return writes;
        }

        var since = await CheckTenantsAsync(collection, writes, ct);
        return
        [
            .. writes.Select(write => write.IfUnchangedSince(since) with
            {
                Recheck = token => CheckTenantsAsync(collection, [write], token),
            }),
        ];
    }

    /// <summary>Sends the owners implied deletes on the condition that their keys are new. That never writes anything.</summary>
    private async ValueTask<bool> AreNewAsync(CollectionRecord collection, Column keys, CancellationToken ct)
    {
        try
        {
            // The deletes name no real partition, so they would be harmless even if they were written.
            await Task.WhenAll(router.RouteDeletes(collection, default, keys, ifUnchangedSince: Timestamp.Zero).Select(AskAsync));
            return true;
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.WriteConflict)
        {
            return false;
        }

        async Task AskAsync(ShardWrite write) => await streaming.AppendRepeatableAsync(
            write.Channel, [.. write.Messages.Cast<DeleteBody>().Select(delete => delete with { IsImplied = true })], ct);
    }

    /// <returns>A timestamp at which no other tenant had the keys, or zero if they were never inserted.</returns>
    private async ValueTask<Timestamp> CheckTenantsAsync(
        CollectionRecord collection, ImmutableArray<ShardWrite> writes, CancellationToken ct)
    {
        var inserts = writes.SelectMany(write => write.Messages).OfType<InsertBody>().Select(insert => insert.Rows).ToList();
        var keys = Columns.Concat([.. inserts.Select(rows => rows.PrimaryKeyColumn)]);
        if (await AreNewAsync(collection, keys, ct))
        {
            return Timestamp.Zero;
        }

        var field = collection.Schema.PartitionKey!;
        var tenants = new Dictionary<PrimaryKey, FilterValue>();
        foreach (var rows in inserts)
        {
            for (var row = 0; row < rows.Count; row++)
            {
                tenants[rows.KeyAt(row)] = rows.Find(field.Id)!.ValueAt(row);
            }
        }

        var (stored, at) = collection.IsLoaded
            ? await ReadLoadedAsync(collection, tenants.Keys, ct)
            : await ReadFilesAsync(collection, keys, ct);
        foreach (var (key, tenant) in stored)
        {
            if (!FilterValue.AreEqual(tenant, tenants[key]))
            {
                // The other tenant's name is not disclosed.
                throw MiniMilvusException.Invalid($"insert: key {key} belongs to a row whose '{field.Name}' is not {tenants[key]}; "
                    + "keys are unique across tenants, so choose another, or upsert to take that row over");
            }
        }

        return at;
    }

    private async ValueTask<(List<KeyedRow> Rows, Timestamp At)> ReadLoadedAsync(
        CollectionRecord collection, IEnumerable<PrimaryKey> keys, CancellationToken ct)
    {
        // The timestamp comes first, so that the catalog knows every import that had written rows by then.
        var at = await timestamps.ResolveAsync(ConsistencyRequest.ForWrite, collection, ct);
        var latest = Catalog.Require(await view.RefreshAsync(ct), collection.Database, collection.Id);
        var rows = await timestamps.ReadAsync(ConsistencyRequest.ForWrite, latest, at,
            snapshot => keyReader.ReadAsync(latest, KeyReader.WithHiddenParts(latest), keys, filter: null, snapshot, ct), ct);
        return (rows, at);
    }

    private async ValueTask<(List<KeyedRow> Rows, Timestamp At)> ReadFilesAsync(
        CollectionRecord collection, Column keys, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(options.ReadTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        var range = KeyRange.Of(keys);
        try
        {
            return await FlushedKeys.ReadAsync(files, streaming, view, collection, async flushed =>
            {
                var segments = flushed.Segments.Where(segment => FlushedKeys.MayHave(segment, range)).ToList();
                return segments.Sum(segment => segment.Rows) <= UnloadedRowsMax
                    ? (await flushed.FindAsync(segments, keys, bounded.Token), flushed.FlushedAt)
                    : throw MiniMilvusException.Invalid(ErrorReason.CollectionNotLoaded,
                        $"collection not loaded[collection={collection.Name}]: an insert must check that no other tenant has its keys, "
                        + $"and more than {UnloadedRowsMax} rows could have them; load the collection, or import the rows");
            }, bounded.Token);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable($"collection '{collection.Name}': its keys were not flushed and read within "
                + $"{options.ReadTimeout} (Proxy:ReadTimeout); try again, or load it", e);
        }
    }
}
