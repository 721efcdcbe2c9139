using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Writes;

// The log deletes by key, so a delete of the matching keys could take rows that fail the filter. For `version == 1`:
//
//   key  partition a  partition b    the delete
//   1    version 1                   key 1, in all partitions
//   2    version 1    version 2      key 2, in partition a
//   3    versions 1 and 2            is rejected: only a release before 0.9.0 stores such rows

/// <summary>Deletes that together remove exactly the rows that passed a filter at a timestamp.</summary>
internal sealed record Matches(List<(PartitionId Partition, List<PrimaryKey> Keys)> Deletes, Timestamp At);

/// <summary>Turns a filter into deletes by key (S18).</summary>
internal sealed class FilterMatcher(
    Catalog catalog, ReadTimestampResolver timestamps, Retriever retriever, KeyReader keyReader, ProxyOptions options)
{
    /// <param name="partition">The one to search, or <see cref="PartitionId.All"/>.</param>
    /// <param name="except">Keys that the caller removes anyway.</param>
    public async ValueTask<Matches> MatchAsync(
        CollectionRecord collection, PartitionId partition, FilterExpression filter, IEnumerable<PrimaryKey> except, CancellationToken ct)
    {
        Retriever.CheckLoaded(collection);
        return await timestamps.ReadAsync(ConsistencyRequest.ForWrite, collection, async snapshot =>
        {
            var keys = await FindKeysAsync(collection, partition, filter, snapshot, ct);

            // The first read has pinned the snapshot, so this catalog knows every partition and import that had rows then.
            var latest = Catalog.Require(await catalog.FreshAsync(ct), collection.Database, collection.Id);
            if (!Readable(latest, partition).SequenceEqual(Readable(collection, partition)))
            {
                keys = await FindKeysAsync(latest, partition, filter, snapshot, ct);
            }

            var deletes = await PlaceAsync(latest, partition, [.. keys.Except(except)], filter, snapshot, ct);
            return new Matches(deletes, snapshot.Point.Timestamp);
        }, ct);
    }

    private static ImmutableArray<PartitionId> Readable(CollectionRecord collection, PartitionId partition) =>
        partition == PartitionId.All ? Catalog.AllPartitions(collection) : Catalog.WithParts(collection, partition);

    private async ValueTask<IEnumerable<PrimaryKey>> FindKeysAsync(
        CollectionRecord collection, PartitionId partition, FilterExpression filter, ReadSnapshot snapshot, CancellationToken ct)
    {
        var read = Retriever.RequestFor(collection) with
        {
            Partitions = partition == PartitionId.All ? Readable(collection, partition) : [partition, .. Readable(collection, partition)],
            Where = ReadFilter.Of(filter),
            OutputFields = [collection.Schema.PrimaryKey.Id],
            Limit = options.UnlimitedRowsMax + 1L,
        };
        var keys = (await retriever.RetrieveAsync(collection, read, snapshot, ct)).Columns[0];
        return keys.Count <= options.UnlimitedRowsMax
            ? KeyColumns.KeysOf(keys)
            : throw MiniMilvusException.Invalid(ErrorReason.MessageTooLarge,
                $"delete: the expression matches more than {options.UnlimitedRowsMax} rows; delete them in batches");
    }

    /// <summary>A key with one row is deleted wherever that is. A key with several is examined in each partition.</summary>
    private async ValueTask<List<(PartitionId, List<PrimaryKey>)>> PlaceAsync(
        CollectionRecord collection, PartitionId partition, List<PrimaryKey> keys, FilterExpression filter, ReadSnapshot snapshot,
        CancellationToken ct)
    {
        var covered = KeyReader.WithHiddenParts(collection).Where(p => partition.Covers(p.Id)).ToList();
        var rows = await keyReader.ReadAsync(collection, covered, keys, filter: null, snapshot, ct);
        var shared = rows.Zip(rows.Skip(1)).Where(pair => pair.First.Key == pair.Second.Key).Select(pair => pair.First.Key).ToHashSet();
        List<(PartitionId, List<PrimaryKey>)> deletes = [(partition, keys.FindAll(key => !shared.Contains(key)))];
        if (shared.Count == 0)
        {
            return deletes;
        }

        var sharedKeys = keys.FindAll(shared.Contains);
        foreach (var parts in covered.GroupBy(p => p.Id.Whole))
        {
            var passing = (await keyReader.ReadAsync(collection, parts, sharedKeys, filter, snapshot, ct)).ToLookup(row => row.Key);
            var passingKeys = sharedKeys.FindAll(passing.Contains);
            var all = (await keyReader.ReadAsync(collection, parts, passingKeys, filter: null, snapshot, ct)).ToLookup(row => row.Key);
            if (all.FirstOrDefault(ofKey => ofKey.Count() > passing[ofKey.Key].Count()) is { } mixed)
            {
                throw CannotSeparate(mixed.Key, [.. parts]);
            }

            deletes.Add((parts.Key, passingKeys));
        }

        return deletes;
    }

    private static MiniMilvusException CannotSeparate(PrimaryKey key, List<PartitionRecord> parts)
    {
        var remedy = parts.Exists(p => p.State == DdlState.Importing) ? "wait for the running import, or " : "";
        return MiniMilvusException.Invalid(
            $"key {key} has several rows in partition '{parts[0].Name}', and the filter selects only some of them; "
            + $"{remedy}upsert the row that should remain or delete the key, and repeat the request");
    }
}
