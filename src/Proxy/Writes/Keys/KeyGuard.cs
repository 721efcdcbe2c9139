using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Rejects a write whose key belongs to another partition or tenant, or to a row that the user may not replace (S17, decision 33). It first
/// asks the owners of the logs, who often know that the keys are new, and reads rows only if they do not.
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
    /// For an insert, which must not replace a row of another tenant. Returns the writes with a condition, so that no other write can take
    /// a key between this check and the append.
    /// </summary>
    /// <param name="mayReplace">If false, the insert must not replace any row.</param>
    public async ValueTask<ImmutableArray<ShardWrite>> RequireReplaceableAsync(
        CollectionRecord collection, ImmutableArray<ShardWrite> writes, bool mayReplace, CancellationToken ct)
    {
        if (mayReplace && collection.Schema.PartitionKey is null)
        {
            return writes;
        }

        var since = await CheckAsync(collection, writes, mayReplace, ct);
        return
        [
            .. writes.Select(write => write.IfUnchangedSince(since) with
            {
                Recheck = token => CheckAsync(collection, [write], mayReplace, token),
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

    /// <returns>A timestamp at which the keys had no row that must stay, or zero if they were never inserted.</returns>
    private async ValueTask<Timestamp> CheckAsync(
        CollectionRecord collection, ImmutableArray<ShardWrite> writes, bool mayReplace, CancellationToken ct)
    {
        var inserts = writes.SelectMany(write => write.Messages).OfType<InsertBody>().ToList();
        var keys = Columns.Concat([.. inserts.Select(insert => insert.Rows.PrimaryKeyColumn)]);
        if (await AreNewAsync(collection, keys, ct))
        {
            return Timestamp.Zero;
        }

        var partition = inserts[0].Partition;
        var (stored, at) = collection.IsLoaded && !collection.Partitions.Any(p => p.Id == partition && p.IsReleased)
            ? await ReadLoadedAsync(collection, partition, keys, ct)
            : await ReadFilesAsync(collection, partition, keys, ct);
        if (!mayReplace && stored is [var first, ..])
        {
            throw MiniMilvusException.Invalid($"insert: key {first.Key} already has a row, and replacing it needs the privilege Upsert or "
                + $"Delete on collection '{collection.Name}'; choose another key, or ask for one of these privileges");
        }

        if (collection.Schema.PartitionKey is { } field)
        {
            RequireOwnTenant(field, inserts, stored);
        }

        return at;
    }

    private static void RequireOwnTenant(FieldSchema field, List<InsertBody> inserts, List<KeyedRow> stored)
    {
        var tenants = new Dictionary<PrimaryKey, FilterValue>();
        foreach (var rows in inserts.Select(insert => insert.Rows))
        {
            for (var row = 0; row < rows.Count; row++)
            {
                tenants[rows.KeyAt(row)] = rows.Find(field.Id)!.ValueAt(row);
            }
        }

        foreach (var (key, tenant) in stored)
        {
            if (!FilterValue.AreEqual(tenant, tenants[key]))
            {
                // The other tenant's name is not disclosed.
                throw MiniMilvusException.Invalid($"insert: key {key} belongs to a row whose '{field.Name}' is not {tenants[key]}; "
                    + "keys are unique across tenants, so choose another, or upsert to take that row over");
            }
        }
    }

    /// <summary>An insert's partition and its parts. They are found by name, because a truncation changes the ids.</summary>
    private static IEnumerable<PartitionRecord> ReplacedIn(CollectionRecord latest, CollectionRecord known, PartitionId partition)
    {
        var name = known.Partitions.First(p => p.Id == partition).Name;
        return KeyReader.WithHiddenParts(latest).Where(p => p.Name == name);
    }

    private async ValueTask<(List<KeyedRow> Rows, Timestamp At)> ReadLoadedAsync(
        CollectionRecord collection, PartitionId partition, Column keys, CancellationToken ct)
    {
        // The timestamp comes first, so that the catalog knows every import that had written rows by then.
        var at = await timestamps.ResolveAsync(ConsistencyRequest.ForWrite, collection, ct);
        var latest = Catalog.Require(await view.RefreshAsync(ct), collection.Database, collection.Id);
        var partitions = ReplacedIn(latest, collection, partition);
        var rows = await timestamps.ReadAsync(ConsistencyRequest.ForWrite, latest, at,
            snapshot => keyReader.ReadAsync(latest, partitions, KeyColumns.KeysOf(keys), filter: null, snapshot, ct), ct);
        return (rows, at);
    }

    private async ValueTask<(List<KeyedRow> Rows, Timestamp At)> ReadFilesAsync(
        CollectionRecord collection, PartitionId partition, Column keys, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(options.ReadTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        var range = KeyRange.Of(keys);
        try
        {
            return await FlushedKeys.ReadAsync(files, streaming, view, collection, async flushed =>
            {
                var partitions = ReplacedIn(flushed.Collection, collection, partition).Select(p => p.Id).ToHashSet();
                var segments = flushed.Segments.Where(s => partitions.Contains(s.Partition) && FlushedKeys.MayHave(s, range)).ToList();
                return segments.Sum(segment => segment.Rows) <= UnloadedRowsMax
                    ? (await flushed.FindAsync(segments, keys, bounded.Token), flushed.FlushedAt)
                    : throw MiniMilvusException.Invalid(ErrorReason.CollectionNotLoaded,
                        $"collection not loaded[collection={collection.Name}]: this insert must check which rows it would replace, "
                        + $"and more than {UnloadedRowsMax} rows could have its keys; load the collection, or import the rows");
            }, bounded.Token);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable($"collection '{collection.Name}': its keys were not flushed and read within "
                + $"{options.ReadTimeout} (Proxy:ReadTimeout); try again, or load it", e);
        }
    }
}
