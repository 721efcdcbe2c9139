using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Query;

/// <summary>Reads rows by filter from every shard and merges them in the request's order.</summary>
internal sealed class Retriever(QueryFanOut reader)
{
    public static void CheckLoaded(CollectionRecord collection)
    {
        if (!collection.IsLoaded)
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.CollectionNotLoaded, $"collection not loaded[collection={collection.Name}]; load it first");
        }
    }

    /// <summary>A request for all shards. Its timestamp comes from the snapshot that it is read on.</summary>
    public static RetrieveRequest RequestFor(CollectionRecord collection) =>
        new() { Collection = collection.Id, Channels = collection.Channels, Point = ReadPoint.AtLeast(Timestamp.Zero) };

    /// <summary>Adds what tells the rows of one key apart, if the collection can have several (<see cref="RowId"/>).</summary>
    public static ImmutableArray<FieldId> WithPartition(CollectionRecord collection, ImmutableArray<FieldId> fields) =>
        Catalog.HasSeveralPartitions(collection) ? fields.Add(RowId.PartitionField) : fields;

    /// <param name="request">The primary key must be among its output fields, unless it only counts.</param>
    /// <returns>The output fields, followed by any other fields of the order.</returns>
    public async ValueTask<RetrieveResult> RetrieveAsync(
        CollectionRecord collection, RetrieveRequest request, ReadSnapshot snapshot, CancellationToken ct)
    {
        if (request.Order is not null)
        {
            request = request with { OutputFields = [.. request.OutputFields.Union(request.Order.Fields)] };
        }

        // With several nodes the offset can be taken only after merging.
        var results = await reader.ReadAsync(collection, snapshot, new NodeRead<RetrieveResult>((target, at, _, token) =>
        {
            var isWhole = target.Channels.Length == collection.Channels.Length;
            var part = request with
            {
                Channels = target.Channels,
                SchemaVersion = collection.Schema.Version,
                Point = at,
                Offset = isWhole ? request.Offset : 0,
                Limit = isWhole ? request.Limit : request.Limit + request.Offset,
            };
            return target.Node.RetrieveAsync(part, token);
        }), ct);
        var merged = results switch
        {
            _ when request.CountOnly => new RetrieveResult([], results.Sum(r => r.Count), Earliest(results)),
            [var only] => only,
            _ when request.Order is not null => MergeOrdered(collection, request, results, ct),
            _ => Merge(collection, request, results),
        };
        return snapshot.Point.Cut.IsNone ? merged : merged with { Snapshot = snapshot.Point.Timestamp };
    }

    internal static RetrieveResult Merge(CollectionRecord collection, RetrieveRequest request, ImmutableArray<RetrieveResult> results)
    {
        var keyField = collection.Schema.PrimaryKey.Id;
        var keys = results.Select(r => r.Columns.First(c => c.Field == keyField)).ToArray();
        var next = new int[results.Length];
        var picks = new List<RowPick>();
        var skip = request.Offset;
        while (request.PageBytes > 0 || request.Limit is not { } limit || picks.Count < limit)
        {
            var best = -1;
            PrimaryKey bestKey = default;
            for (var source = 0; source < keys.Length; source++)
            {
                if (next[source] < keys[source].Count && RowBatch.KeyOf(keys[source], next[source]) is var key
                    && (best < 0 || key.CompareTo(bestKey) < 0))
                {
                    (best, bestKey) = (source, key);
                }
            }

            if (best < 0)
            {
                break;
            }

            var pick = new RowPick(best, next[best]++);
            if (skip > 0)
            {
                skip--;
            }
            else
            {
                picks.Add(pick);
            }

            if (request.PageBytes > 0 && next[best] == keys[best].Count)
            {
                break; // The next page of this node may precede the remaining rows of the others.
            }
        }

        return new RetrieveResult(Gather(request.OutputFields, results, picks), picks.Count, Earliest(results));
    }

    private static RetrieveResult MergeOrdered(
        CollectionRecord collection, RetrieveRequest request, ImmutableArray<RetrieveResult> results, CancellationToken ct)
    {
        var order = request.Order!.ThenByKey(collection.Schema.PrimaryKey.Id);
        var all = results.SelectMany((r, source) => Enumerable.Range(0, (int)r.Count).Select(row => new RowPick(source, row))).ToList();
        var picks = order.Sort(Gather(order.Fields, results, all), Enumerable.Range(0, all.Count), ct)
            .Skip(int.CreateSaturating(request.Offset)).Take(int.CreateSaturating(request.Limit ?? long.MaxValue))
            .Select(position => all[position]).ToList();
        return new RetrieveResult(Gather(request.OutputFields, results, picks), picks.Count, Earliest(results));
    }

    private static ImmutableArray<Column> Gather(
        ImmutableArray<FieldId> fields, ImmutableArray<RetrieveResult> results, List<RowPick> picks) =>
        [.. fields.Select(field => ResultColumnGather.Pick([.. results.Select(r => r.Columns.First(c => c.Field == field))], picks))];

    private static Timestamp Earliest(ImmutableArray<RetrieveResult> results) =>
        results.Aggregate(Timestamp.Max, (earliest, r) => r.Snapshot < earliest ? r.Snapshot : earliest);
}
