using System.Collections;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// An upsert with partial_update: rows keep what the request leaves out. They are read at a Strong timestamp, merged with the request, and
/// replaced on the condition that they have not changed since that read (S13).
/// </summary>
internal sealed class PartialUpdate(
    ReadTimestampResolver timestamps, Retriever retriever, KeyGenerator generator, RowRouter router, RowLocks locks,
    OptimisticWriter writer, KeyGuard guard, Catalog catalog, ProxyOptions options)
{
    /// <param name="given">The columns of the request. Each key occurs once.</param>
    /// <returns>The key of each row, and the latest tick.</returns>
    public async ValueTask<(Column Keys, Timestamp Tick)> UpsertAsync(
        CollectionRecord collection, string partitionName, ValidRows given, FieldOperations operations, KeyedRequest? keyed,
        CancellationToken ct)
    {
        var (merger, givenKeys) = (new RowMerger(given, operations, options), given.Keys!);
        List<Column> keysOfAttempts = [givenKeys];
        var finalKeys = Enumerable.Range(0, given.Count).Select(row => new RowPick(0, row)).ToArray();
        using var held = await locks.AcquireAsync(collection.Id, givenKeys, ct);
        var (tick, _) = await writer.WriteAsync(collection, keyed, PlanAsync, ct);
        return (ResultColumnGather.Pick([.. keysOfAttempts], finalKeys), tick);

        async ValueTask<ImmutableArray<ShardWrite>> PlanAsync(CollectionRecord current, IReadOnlySet<VChannel> shards)
        {
            Retriever.CheckLoaded(current);
            var partition = InsertHandler.Partition(current, partitionName);
            var rows = Enumerable.Range(0, given.Count)
                .Where(row => shards.Contains(current.Channels[RowBatch.KeyOf(givenKeys, row).ShardAmong(current.Channels.Length)]))
                .ToArray();
            var oldKeys = givenKeys.Take(rows);
            var parts = Catalog.WithParts(current, partition);
            var stored = await ReadAsync(current, parts, oldKeys, merger.Reads, ct);
            var places = Places(oldKeys, stored.Columns.First(c => c.Field == oldKeys.Field));

            // Partitions may share a key. A request can choose one of those rows, but only by naming its partition.
            var unclaimed = oldKeys.Take([.. Enumerable.Range(0, rows.Length).Where(i => places[i] < 0 || partitionName.Length == 0)]);
            var latest = places.Contains(-1) ? Catalog.Require(await catalog.FreshAsync(ct), current.Database, current.Id) : current;
            var unread = latest.Partitions.RemoveAll(p => p.State != DdlState.Created || parts.Contains(p.Id));
            await guard.RequireAbsentAsync(latest, [.. unread], [.. KeyColumns.KeysOf(unclaimed)], partition, ct);
            var (keys, result) = await KeysAsync(current, oldKeys, rows, places);
            keysOfAttempts.Add(keys);
            foreach (var (index, row) in rows.Index())
            {
                finalKeys[row] = new RowPick(keysOfAttempts.Count - 1, index);
            }

            var merged = merger.Merge(current.Schema, rows, stored.Columns, places, keys, ct);
            var writes = router.RouteUpsert(current, partition, oldKeys, merged, ifUnchangedSince: stored.Snapshot);
            return keyed?.Attach(current.Channels.Where(shards.Contains), writes, _ => result) ?? writes;
        }

        // An existing row keeps its key. A new row of an auto-id collection gets a generated one.
        async ValueTask<(Column Keys, byte[] Result)> KeysAsync(CollectionRecord current, Column oldKeys, int[] rows, int[] places)
        {
            if (!current.Schema.PrimaryKey.IsAutoId || !places.Contains(-1))
            {
                return (oldKeys, []);
            }

            var (generated, result) = keyed is null
                ? (await generator.NewBesideAsync(current, oldKeys, ct), [])
                : await NewRepeatableKeysAsync(current, givenKeys, rows, places, ct);
            var picks = places.Select((place, row) => new RowPick(place < 0 ? 1 : 0, row)).ToArray();
            return (ResultColumnGather.Pick([oldKeys, generated], picks), result);
        }
    }

    private async ValueTask<RetrieveResult> ReadAsync(
        CollectionRecord collection, ImmutableArray<PartitionId> parts, Column keys, Func<FieldSchema, bool> reads, CancellationToken ct)
    {
        var values = Enumerable.Range(0, keys.Count).Select(keys.ValueAt).ToImmutableArray();
        var read = Retriever.RequestFor(collection) with
        {
            Partitions = parts,
            Where = ReadFilter.Of(new InFilter(new FieldOperand(collection.Schema.PrimaryKey), values)),
            OutputFields = [.. collection.Schema.Fields.Where(f => f.IsPrimaryKey || reads(f)).Select(f => f.Id)],
        };
        return await timestamps.ReadAsync(
            ConsistencyRequest.ForWrite, collection, snapshot => retriever.RetrieveAsync(collection, read, snapshot, ct), ct);
    }

    /// <summary>For each key, its index among the stored ones, or -1.</summary>
    private static int[] Places(Column keys, Column stored)
    {
        var places = Enumerable.Range(0, stored.Count).ToDictionary(row => RowBatch.KeyOf(stored, row));
        return [.. Enumerable.Range(0, keys.Count).Select(row => places.GetValueOrDefault(RowBatch.KeyOf(keys, row), -1))];
    }

    /// <summary>Keys for <paramref name="rows"/>. A receipt describes all rows of the request, whichever an attempt writes.</summary>
    private async ValueTask<(Column Keys, byte[] Result)> NewRepeatableKeysAsync(
        CollectionRecord collection, Column given, int[] rows, int[] places, CancellationToken ct)
    {
        var isGenerated = new BitArray(given.Count);
        foreach (var (index, row) in rows.Index())
        {
            isGenerated[row] = places[index] < 0;
        }

        var (keys, result) = await generator.NewRepeatableAsync(collection, RepeatableIds.ShardsOf(collection, given), isGenerated, ct);
        return (keys.Take(rows), result);
    }
}
