using System.Collections.Immutable;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Values;
using SearchRequest = MiniMilvus.Contracts.Wire.Milvus.SearchRequest;

namespace MiniMilvus.Proxy.Search;

/// <summary>Handles a search of one vector field with one or more query vectors, including grouping and iterators.</summary>
internal sealed class SearchHandler(
    Catalog catalog,
    SearchPlanner planner,
    ReadTimestampResolver timestamps,
    Searcher searcher,
    GroupedSearcher grouped,
    Retriever retriever,
    MessageRoom room,
    ProxyOptions options)
{
    private readonly BoostedSearcher _boosted = new(searcher, retriever, options);
    private readonly OffsetPages _pages = new(retriever, options);

    /// <param name="client">The client's user-agent header.</param>
    public async ValueTask<SearchResults> SearchAsync(
        string database, SearchRequest request, string user, string client, ReadableSince readableSince, CancellationToken ct)
    {
        CheckSupported(request, isPart: false);
        var collection = await catalog.CollectionAsync(database, request.CollectionName, ct);
        Retriever.CheckLoaded(collection);
        var plan = planner.PlanOf(request, collection, isPart: false);
        var times = new TimestampOutput(collection, plan.Parameters);
        var memory = new ScratchMemory(room.Current);
        var functions = RankFunctions.Of(request.FunctionScore, collection, times.Zone);
        CheckCombination(plan, functions);
        var (queries, rows) = QueriesOf(request, plan, collection, ct);
        var filter = planner.FilterOf(request, collection, times.Zone);
        var output = planner.OutputOf(request.OutputFields, collection);
        var highlighter = TextHighlighter.Of(request.Highlighter, plan, collection.Schema, request.PlaceholderGroup);
        var iterator = SearchIterator.Of(plan.Parameters, plan, queries, user, client, options);
        var level = ConsistencyOf(request, plan, iterator) with { ReadableSince = readableSince(collection) };
        var partitions = Catalog.PartitionsToRead(collection, request.PartitionNames, level.ExactTimestamp);
        var fields = FieldsOf(output, plan.Order, functions.Decay, highlighter);
        var search = new PreparedSearch(collection, plan, queries, filter, fields, partitions) { Rows = rows, Memory = memory };
        searcher.Report(Station.SearchRequested, collection, Timestamp.Zero, queries.Count);
        var guarantee = await timestamps.ResolveAsync(level, collection, ct);
        searcher.Report(Station.ReadTimestampChosen, collection, guarantee, 1);

        var result = await timestamps.ReadAsync(level, collection, guarantee, ReadAsync, ct);

        if (plan.Order is { } order)
        {
            result = ResultReducer.InOrder(result, order, ct);
        }

        searcher.Report(Station.ResultReduced, collection, result.Snapshot, result.Keys.Count);
        var answer = Searcher.Answer(collection, output, result, plan.Limit, plan.RoundDecimal, plan.Grouping);
        answer.Results.SearchIteratorV2Results = iterator?.Next(result, plan.Metric);
        highlighter?.AddTo(answer.Results, result, memory, ct);
        return times.Format(answer);

        async ValueTask<SearchResult> ReadAsync(ReadSnapshot snapshot)
        {
            // These later pages know only the score at which to continue, and the statistics that gave it are gone (Q20).
            if (snapshot.HasLeftFirstPage && plan.Metric == MetricType.BM25 && iterator is null && plan.Options.RangeFilter is not null)
            {
                throw MiniMilvusException.Invalid("search iterator: a compaction has changed the BM25 scores since the first page; "
                    + "start again, with search_iter_v2");
            }

            var names = request.PartitionNames;
            var page = snapshot.HasLeftFirstPage ? search with { Partitions = Catalog.PartitionsToRead(collection, names) } : search;
            var found = await ReadOnceAsync(page, functions, iterator, snapshot, ct);

            // Later pages will see an import that ended while the first page was read, so the first page must see it too (S12).
            return level is { IsIterator: true, IsExact: false }
                && await catalog.PartitionsSinceAsync(collection, names, partitions, found.Snapshot, ct) is { } more
                ? await ReadOnceAsync(search with { Partitions = more }, functions, iterator, snapshot, ct)
                : found;
        }
    }

    private async ValueTask<SearchResult> ReadOnceAsync(
        PreparedSearch search, RankFunctions functions, SearchIterator? iterator, ReadSnapshot snapshot, CancellationToken ct)
    {
        search = search.Rows is { } rows ? await rows.ReadAsync(search, retriever, snapshot, ct) : search;
        return iterator is not null ? await iterator.ReadAsync(search, searcher, snapshot, options, ct)
            : search.Plan.Offset == 0 ? await RankAsync(search, functions, snapshot, ct)
            : await _pages.ReadAsync(search, functions, snapshot, stage => RankAsync(stage, functions, snapshot, ct), ct);
    }

    private async ValueTask<SearchResult> RankAsync(
        PreparedSearch search, RankFunctions functions, ReadSnapshot snapshot, CancellationToken ct)
    {
        var found = functions.Boosts is { } boosts ? await _boosted.SearchAsync(search, boosts, snapshot, ct)
            : search.Plan.Grouping is { } grouping ? await grouped.SearchAsync(search, grouping, snapshot, ct)
            : await searcher.SearchAsync(search, snapshot, ct);
        return functions.Decay?.Rank(found, search.Plan.Metric) ?? found;
    }

    private (QueryVectors Queries, NamedQueryRows? Rows) QueriesOf(
        SearchRequest request, SearchPlan plan, CollectionRecord collection, CancellationToken ct)
    {
        var rows = NamedQueryRows.Of(request, plan.Field, collection, options.QueriesMax);
        var queries = rows?.Unread ?? QueryVectorParser.Parse(request.PlaceholderGroup, plan, collection.Schema, options.QueriesMax, ct);
        return request.Nq == 0 || request.Nq == queries.Count
            ? (queries, rows)
            : throw MiniMilvusException.Invalid($"nq: expected {queries.Count}, the number of query vectors, found {request.Nq}");
    }

    private static ConsistencyRequest ConsistencyOf(SearchRequest request, SearchPlan plan, SearchIterator? iterator) =>
        new((ConsistencyLevel)request.ConsistencyLevel, iterator?.At?.Value ?? request.GuaranteeTimestamp, request.UseDefaultConsistency)
        {
            IsIterator = iterator is not null || plan.Parameters.Flag("iterator"),
            IsFirstPage = iterator is { At: null },
            TravelTimestamp = request.TravelTimestamp,
        };

    /// <summary>The output fields, and those that the proxy itself needs.</summary>
    private static ImmutableArray<FieldId> FieldsOf(OutputFields output, RowOrder? order, DecayRanker? decay, TextHighlighter? highlighter)
        => order is null && decay is null && highlighter is null
            ? output.Ids
            : [.. output.Ids.Union(order?.Fields ?? []).Union(decay is null ? [] : [decay.Field]).Union(highlighter?.Fields ?? [])];

    private static void CheckCombination(SearchPlan plan, RankFunctions functions)
    {
        if (functions.Merge is { } merge)
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.NotSupported, $"function_score: '{merge.Name}' is for hybrid searches; expected boost or decay in a search");
        }

        if (plan.Options.IsByElement && (!functions.IsNone || plan.Parameters.Flag("iterator")))
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"search among the vectors of '{plan.Field.Name}': "
                + "iterators and function_score are not supported there; expected an index with a MAX_SIM metric for them");
        }

        if (!functions.IsNone && (plan.Grouping is not null || plan.Order is not null || plan.Parameters.Flag("iterator")))
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.NotSupported, "function_score is not supported with group_by_field or order_by_fields, or in an iterator");
        }
    }

    /// <summary>Rejects options that would otherwise be silently ignored.</summary>
    /// <param name="isPart">Whether the request is part of a hybrid search, whose hits are ranked together.</param>
    public static void CheckSupported(SearchRequest request, bool isPart)
    {
        RowScope.RequireWhole(request.Namespace, request.RlsPrincipal);
        var unsupported = request switch
        {
            { SearchByPrimaryKeys: true } => "search_by_primary_keys (use ids)",
            { SubReqs.Count: > 0 } => "sub_reqs in Search (use HybridSearch)",
            { FunctionScore: not null } when isPart => "function_score in one search of a hybrid search",
            { Highlighter: not null } when isPart => "highlighter in one search of a hybrid search",
            { SearchAggregation: not null } => "search_aggregation",
            { FunctionChains.Count: > 0 } => "function_chains",
            _ => null,
        };
        if (unsupported is not null)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"{unsupported} is not supported by this server");
        }
    }
}
