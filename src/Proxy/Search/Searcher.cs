using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Reading;
using SearchRequest = MiniMilvus.Core.Query.SearchRequest;

namespace MiniMilvus.Proxy.Search;

/// <summary>One vector search over every shard, reduced to one result; and its form on the wire.</summary>
internal sealed class Searcher(QueryFanOut reader, ProxyMetrics metrics, IStationSink stations)
{
    public async ValueTask<SearchResult> SearchAsync(PreparedSearch search, Timestamp guarantee, bool isExact, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        var (collection, plan, queries, filter, fields, partitions) = search;
        var request = new SearchRequest
        {
            Collection = collection.Id,
            Channels = collection.Channels,
            Partitions = partitions,
            VectorField = plan.Field.Id,
            Metric = plan.Metric,
            TopK = plan.TopK,
            Queries = queries.Values,
            QueryCount = queries.Count,
            ByteQueries = queries.Bytes,
            Filter = filter?.ToText() ?? "",
            OutputFields = fields,
            SchemaVersion = collection.Schema.Version,
            Guarantee = guarantee,
            IsExact = isExact,
            Cut = search.Cut,
            Options = plan.Options,
        };
        Report(Station.SearchSent, collection, guarantee, collection.Channels.Length);
        var point = new ReadPoint(guarantee, isExact, search.Cut)
        {
            // An iterator resumes after a score, and BM25 scores depend on the statistics of all shards in a request.
            IsIndependentOfRouting = plan.Options.IsPage && plan.Metric == Core.Schema.MetricType.BM25,
        };
        var results = await reader.ReadAsync(
            collection, point, (target, at, token) => target.Node.SearchAsync(
                request with { Channels = target.Channels, Guarantee = at.Guarantee, IsExact = at.IsExact }, token), ct);
        var reduced = ResultReducer.Reduce(results, queries.Count, plan.Metric, plan.Offset, plan.Limit);
        search.Budget.Charge(reduced);
        metrics.Searched(queries.Count, reduced.Cost.DistancesComputed);
        Report(Station.ResultReduced, collection, reduced.Snapshot, reduced.Keys.Count);
        return search.Cut.IsNone ? reduced : reduced with { Snapshot = guarantee };
    }

    public void Report(Station station, CollectionRecord collection, Timestamp tick, long count)
    {
        if (stations.IsEnabled)
        {
            stations.Emit(new StationEvent(station, collection.Channels[0].Name, tick, LogPosition.Beginning, count));
        }
    }

    public static SearchResults Answer(
        CollectionRecord collection, OutputFields output, SearchResult result, int limit, int roundDecimal, Grouping? grouping = null)
    {
        var data = new SearchResultData
        {
            NumQueries = result.Counts.Length,
            TopK = limit,
            Ids = result.Keys.Count > 0 ? result.Keys.ToIds() : null, // As in Milvus: the C# SDK exposes the difference.
            PrimaryFieldName = collection.Schema.PrimaryKey.Name,
        };
        if (!result.Elements.IsEmpty)
        {
            data.ElementIndices = new LongArray();
            data.ElementIndices.Data.AddRange(result.Elements.Select(e => (long)e));
        }

        data.Topks.AddRange(result.Counts.Select(c => (long)c));
        data.Scores.AddRange(roundDecimal < 0 ? result.Scores : result.Scores.Select(s => Rounded(s, roundDecimal)));
        output.AddTo(data.FieldsData, result.Columns);
        data.OutputFields.AddRange(output.Names);
        if (grouping is not null)
        {
            data.GroupByFieldValue = grouping.Key.ToWire(grouping.Key.ColumnOf(result.Columns));
        }

        return new SearchResults
        {
            Status = StatusMapper.Success(),
            Results = data,
            CollectionName = collection.Name,
            SessionTs = result.Snapshot.Value,
        };
    }

    /// <summary>Halves go away from zero, as in Milvus: 0.125 is 0.13.</summary>
    internal static float Rounded(float score, int decimals)
    {
        var scale = Math.Pow(10, decimals);
        return (float)(Math.Round(score * scale, MidpointRounding.AwayFromZero) / scale);
    }
}
