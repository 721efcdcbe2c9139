using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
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

/// <summary>The rows that a request removes.</summary>
/// <param name="Partition">One, or <see cref="PartitionId.All"/>.</param>
internal sealed record Selection(FilterExpression Filter, PartitionId Partition)
{
    /// <summary>Where the filter is evaluated. <see cref="RequireOwner"/> must reject matches outside <see cref="Partition"/>.</summary>
    public PartitionId Searched { get; init; } = Partition;

    /// <summary>Keys that the request removes anyway.</summary>
    public HashSet<PrimaryKey> Except { get; init; } = [];

    /// <summary>Throws if the request must not remove a row of this owner.</summary>
    public Action<RowOwner> RequireOwner { get; init; } = static _ => { };
}

/// <summary>Deletes that together remove exactly the rows that passed a filter at a timestamp. A shard has at most one write.</summary>
internal sealed record Matches(ImmutableArray<ShardWrite> Deletes, Timestamp At);

/// <summary>Turns a filter into deletes by key (S18). It reads the keys in pages, and keeps only their packed and reserved form.</summary>
internal sealed class FilterMatcher(
    Catalog catalog, ReadTimestampResolver timestamps, Retriever retriever, KeyReader keyReader, RowRouter router, MessageRoom room,
    ProxyOptions options)
{
    /// <summary>The size of the later pages follows from the length of these keys.</summary>
    private const int FirstPageRows = 1024;

    private const int PageBytes = 2 << 20;

    /// <summary>What a key takes in a page besides its own bytes.</summary>
    private const int RowBytes = 32;

    public ValueTask<Matches> MatchAsync(CollectionRecord collection, Selection selection, CancellationToken ct)
    {
        Retriever.CheckLoaded(collection);
        var reservedBytes = room.Current.MessageBytes;
        return timestamps.ReadAsync(ConsistencyRequest.ForWrite, collection, snapshot =>
        {
            room.Current.ReleaseMessagesSince(reservedBytes); // An earlier attempt may have lost its snapshot.
            return MatchAsync(collection, selection, snapshot, ct);
        }, ct);
    }

    private static ImmutableArray<PartitionId> Readable(CollectionRecord collection, PartitionId partition) =>
        partition == PartitionId.All ? Catalog.AllPartitions(collection) : [partition, .. Catalog.WithParts(collection, partition)];

    private static MiniMilvusException TooMany(string limit) => MiniMilvusException.Invalid(
        ErrorReason.MessageTooLarge, $"delete: the expression matches more than {limit}; delete them in batches");

    private static MiniMilvusException CannotSeparate(CollectionRecord collection, KeyedRow row) => MiniMilvusException.Invalid(
        $"key {row.Key} has several rows in partition '{collection.Partitions.First(p => p.Id.Whole == row.Owner.Partition).Name}', and "
        + "the filter selects only some of them; upsert the row that should remain or delete the key, and repeat the request");

    private async ValueTask<Matches> MatchAsync(CollectionRecord known, Selection selection, ReadSnapshot snapshot, CancellationToken ct)
    {
        var reservedBytes = room.Current.MessageBytes;
        var limit = FirstPageRows;
        var page = await ReadPageAsync(known, selection, after: null, limit, snapshot, ct);

        // The first read has pinned the snapshot, so this catalog knows every partition and import that had rows then.
        var collection = Catalog.Require(await catalog.FreshAsync(ct), known.Database, known.Id);
        if (!Readable(collection, selection.Searched).SequenceEqual(Readable(known, selection.Searched)))
        {
            page = await ReadPageAsync(collection, selection, after: null, limit, snapshot, ct);
        }

        var writes = new List<ShardWrite>();
        var (rows, bytes) = (0L, 0L);
        while (true)
        {
            var pageBytes = ColumnCodec.EncodedBytes(page);
            (rows, bytes) = (rows + page.Count, bytes + pageBytes);
            if (rows > options.UnlimitedRowsMax || bytes > options.RequestBytesMax)
            {
                throw TooMany($"{options.UnlimitedRowsMax} rows or {options.RequestBytesMax} bytes of keys");
            }

            writes.AddRange(await PlaceAsync(collection, selection, page, snapshot, ct));
            room.Current.ReleaseMessagesSince(reservedBytes);
            await room.Current.ReserveMessageAsync(pageBytes, presentBytes: pageBytes, ct);
            reservedBytes = room.Current.MessageBytes;
            if (page.Count < limit)
            {
                break;
            }

            limit = (int)(PageBytes / ((pageBytes / page.Count) + RowBytes)) + 1;
            page = await ReadPageAsync(collection, selection, page.ValueAt(page.Count - 1), limit, snapshot, ct);
        }

        var ofShards = writes.GroupBy(write => write.Channel)
            .Select(shard => new ShardWrite(shard.Key, [.. shard.SelectMany(write => write.Messages)], shard.Sum(write => write.Rows)));
        return new Matches([.. ofShards], snapshot.Point.Timestamp);
    }

    private async ValueTask<Column> ReadPageAsync(
        CollectionRecord collection, Selection selection, FilterValue? after, int limit, ReadSnapshot snapshot, CancellationToken ct)
    {
        var key = collection.Schema.PrimaryKey;
        var filter = after is { } last
            ? new AndFilter(
                [new CompareFilter(new FieldOperand(key), CompareOperator.Greater, new ConstantOperand(last)), selection.Filter])
            : selection.Filter;
        var read = Retriever.RequestFor(collection) with
        {
            Partitions = Readable(collection, selection.Searched),
            Where = ReadFilter.Of(filter),
            OutputFields = [key.Id],
            Limit = limit,
        };
        return (await retriever.RetrieveAsync(collection, read, snapshot, ct)).Columns[0];
    }

    /// <summary>A key with one row is deleted wherever that is. A key with several is deleted in the partitions where it passes.</summary>
    private async ValueTask<List<ShardWrite>> PlaceAsync(
        CollectionRecord collection, Selection selection, Column page, ReadSnapshot snapshot, CancellationToken ct)
    {
        var keys = KeyColumns.KeysOf(page).Distinct().Where(key => !selection.Except.Contains(key));
        var all = await keyReader.ReadAsync(collection, selection.Searched, keys, filter: null, snapshot, ct);
        var shared = all.Zip(all.Skip(1)).Where(pair => pair.First.Key == pair.Second.Key).Select(pair => pair.First.Key).ToHashSet();
        var single = all.FindAll(row => !shared.Contains(row.Key));
        var passing = await keyReader.ReadAsync(collection, selection.Searched, shared, selection.Filter, snapshot, ct);
        foreach (var row in single.Concat(passing))
        {
            selection.RequireOwner(row.Owner);
        }

        var stored = all.Where(row => shared.Contains(row.Key)).ToLookup(row => (row.Key, row.Owner.Partition));
        if (passing.GroupBy(row => (row.Key, row.Owner.Partition)).FirstOrDefault(g => g.Count() < stored[g.Key].Count()) is { } mixed)
        {
            throw CannotSeparate(collection, mixed.First());
        }

        return [.. Route(selection.Partition, single), .. passing.GroupBy(row => row.Owner.Partition).SelectMany(g => Route(g.Key, g))];

        ImmutableArray<ShardWrite> Route(PartitionId partition, IEnumerable<KeyedRow> rows) => router.RouteDeletes(
            collection, partition, KeyColumns.Of(collection.Schema.PrimaryKey, rows.Select(row => row.Key).Distinct()),
            snapshot.Point.Timestamp);
    }
}
