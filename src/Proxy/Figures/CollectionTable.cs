using System.Globalization;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Figures;

/// <summary>
/// The figures that <c>/webui/</c> and <c>minimilvus collections</c> show. An open shard is counted by its query node. A closed one has
/// all its rows in files, so the catalog describes it, and it stays closed (Q18).
/// </summary>
internal sealed class CollectionTable(AskOpenShards ask, ProxyOptions options, TimeProvider time)
{
    /// <summary>The collections of all databases.</summary>
    public Task<CollectionFigures[]> ReadAllAsync(CatalogSnapshot catalog, CancellationToken ct)
    {
        var collections = catalog.Collections.Values.Where(c => c.State == DdlState.Created)
            .OrderBy(c => c.Database, StringComparer.Ordinal).ThenBy(c => c.Name, StringComparer.Ordinal);
        return ReadAsync(catalog, [.. collections], mayCount: _ => true, maySee: _ => true, ct);
    }

    public async Task<CollectionFigures[]> ReadAsync(
        CatalogSnapshot catalog, IReadOnlyList<CollectionRecord> collections, Func<CollectionRecord, bool> mayCount,
        Func<SubscriptionRecord, bool> maySee, CancellationToken ct)
    {
        var open = await OpenShards.AskAsync(ask, catalog, collections, ct);
        var subscriptions = catalog.Subscriptions.Values.Where(s => s.IsNamed && maySee(s)).OrderBy(s => s.Acknowledged)
            .ToLookup(s => s.Collection, s => new SubscriptionFigures(s.Name, LagMsOf(s)));
        var table = new List<CollectionFigures>(collections.Count);
        foreach (var collection in collections)
        {
            ct.ThrowIfCancellationRequested();
            var id = collection.Id.Value.ToString(CultureInfo.InvariantCulture);
            var row = new CollectionFigures(id, collection.Database, collection.Name);
            table.Add(mayCount(collection)
                ? AddFigures(row, catalog, collection, open) with { Subscriptions = [.. subscriptions[collection.Id]] }
                : row with { IsDenied = true });
        }

        return [.. table];
    }

    private long LagMsOf(SubscriptionRecord subscription) =>
        (long)SubscriberLag.Age(subscription.Acknowledged, time.GetUtcNow()).TotalMilliseconds;

    private CollectionFigures AddFigures(CollectionFigures row, CatalogSnapshot catalog, CollectionRecord collection, OpenShards open)
    {
        row = row with { State = StateOf(catalog, collection, open) };
        var flushed = Catalog.FlushedSegments(catalog, collection).ToList();
        var shards = new List<OpenShard>();
        foreach (var shard in collection.Channels)
        {
            if (Count(catalog, collection, shard, flushed, open) is not { } counted)
            {
                return row;
            }

            shards.Add(counted);
        }

        var rows = shards.Sum(s => s.Rows);
        var deletes = collection.Channels.SelectMany(shard => catalog.DeleteFilesOf(shard).Values);
        var lastWrite = shards.Select(s => new Timestamp(s.LastWrite))
            .Concat(flushed.Select(s => Earlier(s.MaxTick, s.Inherited)))
            .Concat(deletes.Select(f => Earlier(f.MaxTick, f.Inherited)))
            .Max();
        return row with
        {
            Rows = rows,
            RowsEstimated = rows > 0 && (shards.Exists(s => s.IsEstimate) || TimeToLive.Of(collection) is not null),
            Bytes = flushed.Sum(s => s.Bytes + s.Indexes.Sum(i => i.Bytes + i.ColdBytes)) + shards.Sum(s => s.UnflushedBytes),
            UnflushedRows = shards.Sum(s => s.UnflushedRows),
            UnindexedRows = collection.Indexes
                .Select(index => IndexHandler.RowsWithoutFile(flushed, collection, index, options) + open.GraphBacklogOf(collection, index))
                .DefaultIfEmpty().Max(),
            LastWriteMs = lastWrite.UnixMilliseconds,
            LastWriteEstimated = flushed.Exists(s => s.PurgedUntil > lastWrite),
        };
    }

    /// <summary>Null if the shard has unflushed rows that no query node has counted.</summary>
    private static OpenShard? Count(
        CatalogSnapshot catalog, CollectionRecord collection, VChannel shard, List<SegmentRecord> flushed, OpenShards open)
    {
        OpenShard? report = null;
        var hasAnswer = collection.IsLoaded && open.TryFind(shard, out report);
        if (report is { IsReady: true })
        {
            return report;
        }

        if (catalog.SegmentsOf(collection.Id).Values.Any(s => s.Channel == shard && s.State == SegmentState.Growing))
        {
            return null;
        }

        // A delete opens its shard, so only a shard that is known to be closed has all its deletes in files.
        var isClosed = hasAnswer && report is null;
        var segments = flushed.FindAll(s => s.Channel == shard);
        var deletes = catalog.DeleteFilesOf(shard).Values;
        return new OpenShard
        {
            Rows = segments.Sum(s => s.Rows),
            IsEstimate = segments.Exists(s => !isClosed || s.MaxTick >= s.RowsUntil || deletes.Any(f => CompactionPlanner.Concerns(f, s))),
        };
    }

    private static string? StateOf(CatalogSnapshot catalog, CollectionRecord collection, OpenShards open)
    {
        if (!collection.IsLoaded)
        {
            return "released";
        }

        foreach (var shard in collection.Channels)
        {
            var hasAnswer = open.TryFind(shard, out var report);
            if (report is { IsLoading: true } || !catalog.ReplicasOf(shard).Any(replica => replica.Answers))
            {
                return "loading";
            }

            if (!hasAnswer)
            {
                return null;
            }
        }

        return Catalog.PartitionsOf(collection).Any(p => p.IsReleased) ? "partly loaded" : "loaded";
    }

    /// <summary>Inherited files may contain writes that followed the fork (F1).</summary>
    private static Timestamp Earlier(Timestamp tick, Inheritance? inherited) => inherited?.Until < tick ? inherited.Until : tick;
}
