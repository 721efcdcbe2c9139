using System.Collections.Immutable;
using Google.Protobuf;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using SearchRequest = MiniMilvus.Core.Query.SearchRequest;

namespace MiniMilvus.Proxy.Search;

/// <summary>One vector search over every shard, reduced to one result; and its form on the wire.</summary>
internal sealed class Searcher(QueryFanOut reader, ProxyMetrics metrics, IStationSink stations)
{
    public async ValueTask<SearchResult> SearchAsync(PreparedSearch search, ReadSnapshot snapshot, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        var (collection, plan, queries) = (search.Collection, search.Plan, search.Queries);
        Report(Station.SearchSent, collection, snapshot.Point.Timestamp, collection.Channels.Length);
        var needsStatistics = plan.Metric == Core.Schema.MetricType.BM25 && search.Statistics is null;
        var read = new NodeRead<SearchResult>((to, at, sum, token) => to.Node.SearchAsync(RequestOf(search, to, at, sum), token))
        {
            CountTermsAsync = needsStatistics ? async (to, at, token) => (await CountAsync(search, to, at, token)).Statistics! : null,
        };
        var results = await reader.ReadAsync(collection, snapshot, read, ct);
        var reduced = ResultReducer.Reduce(results, queries.Count, plan.Metric, plan.Limit);
        metrics.Searched(queries.Count, reduced.Cost.DistancesComputed);
        return snapshot.Point.Cut.IsNone ? reduced : reduced with { Snapshot = snapshot.Point.Timestamp };
    }

    public async ValueTask<CorpusStatistics> CountTermsAsync(PreparedSearch search, ReadSnapshot snapshot, CancellationToken ct)
    {
        var read = new NodeRead<SearchResult>((target, at, _, token) => CountAsync(search, target, at, token));
        return CorpusStatistics.Sum((await reader.ReadAsync(search.Collection, snapshot, read, ct)).Select(result => result.Statistics!));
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

        foreach (var count in result.Counts)
        {
            data.Topks.Add(count);
        }

        var scores = roundDecimal < 0 ? result.Scores : ImmutableArray.CreateRange(result.Scores, Rounded, roundDecimal);
        data.Scores.AddRange(scores.AsSpan());
        output.AddTo(data.FieldsData, result.Columns);
        data.OutputFields.AddRange(output.Names.AsSpan());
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

    private static SearchRequest RequestOf(PreparedSearch search, QueryTarget target, ReadPoint at, CorpusStatistics? statistics) => new()
    {
        Collection = search.Collection.Id,
        Channels = target.Channels,
        Partitions = search.Partitions,
        VectorField = search.Plan.Field.Id,
        Metric = search.Plan.Metric,
        TopK = search.Plan.Limit,
        Queries = search.Queries.Values,
        QueryCount = search.Queries.Count,
        ByteQueries = search.Queries.Bytes,
        Where = search.Filter,
        OutputFields = Retriever.WithPartition(search.Collection, search.Fields),
        SchemaVersion = search.Collection.Schema.Version,
        Point = at,
        Options = search.Plan.Options,
        Statistics = statistics ?? search.Statistics,
    };

    private static ValueTask<SearchResult> CountAsync(PreparedSearch search, QueryTarget target, ReadPoint at, CancellationToken ct) =>
        target.Node.SearchAsync(RequestOf(search, target, at, null) with { CountsTerms = true, TopK = 1, OutputFields = [] }, ct);

    /// <summary>Halves go away from zero, as in Milvus: 0.125 is 0.13.</summary>
    internal static float Rounded(float score, int decimals)
    {
        var scale = Math.Pow(10, decimals);
        return (float)(Math.Round(score * scale, MidpointRounding.AwayFromZero) / scale);
    }
}
