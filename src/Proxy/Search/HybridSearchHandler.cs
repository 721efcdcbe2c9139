using System.Collections.Immutable;
using Google.Protobuf.Collections;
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

/// <summary>Checks a hybrid search, and turns it into a plan for <see cref="HybridSearcher"/>.</summary>
internal sealed class HybridSearchHandler(
    Catalog catalog,
    SearchPlanner planner,
    ReadTimestampResolver timestamps,
    Searcher searcher,
    GroupedSearcher grouped,
    Retriever retriever,
    MessageRoom room,
    ProxyOptions options)
{
    private readonly HybridSearcher _hybrid = new(searcher, grouped, new BoostedSearcher(searcher, retriever, options), retriever);

    public async ValueTask<SearchResults> SearchAsync(
        string database, HybridSearchRequest request, ReadableSince readableSince, CancellationToken ct)
    {
        RowScope.RequireWhole(request.Namespace, request.RlsPrincipal);
        if (request.FunctionChains.Count > 0)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, "function_chains are not supported by this server");
        }

        if (request.Requests.Count == 0 || request.Requests.Count > options.SubSearchesMax)
        {
            throw MiniMilvusException.Invalid(
                $"hybrid search: expected 1 to {options.SubSearchesMax} searches, found {request.Requests.Count}");
        }

        var collection = await catalog.CollectionAsync(database, request.CollectionName, ct);
        Retriever.CheckLoaded(collection);
        var parameters = planner.RankParamsOf(request, collection);
        if (OrderParser.Parse(parameters, collection.Schema) is not null)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, "order_by_fields is not supported in a hybrid search");
        }

        var (limit, offset) = Window(parameters);
        var rounding = SearchPlan.Rounding(parameters);
        var plans = request.Requests.Select(sub => PlanOf(sub, collection, ct)).ToList();
        var times = new TimestampOutput(collection, [parameters, .. plans.Select(plan => plan.Parameters)]);
        var memory = new ScratchMemory(room.Current);
        var functions = RankFunctions.Of(request.FunctionScore, collection, times.Zone);
        var reranker = Reranker.Of(functions, parameters, request.Requests.Count);
        var output = planner.OutputOf(request.OutputFields, collection);
        var fields = functions.Decay is { } decay ? output.Ids.Union([decay.Field]).ToImmutableArray() : output.Ids;
        var level = new ConsistencyRequest(
            (ConsistencyLevel)request.ConsistencyLevel, request.GuaranteeTimestamp, request.UseDefaultConsistency)
        {
            TravelTimestamp = request.TravelTimestamp,
            ReadableSince = readableSince(collection),
        };
        var searches = request.Requests
            .Select((sub, i) => Prepare(collection, sub, plans[i], fields, request.PartitionNames, level, parameters, memory, ct))
            .ToImmutableArray();
        var ranking = new HybridRanking(reranker, GroupingOf(parameters, collection, searches), parameters.Text("rank_group_scorer"));
        ranking.Grouping?.CheckWindow(limit + offset, options);
        if (ranking.Grouping is not null && functions.Boosts is not null)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, "boosts are not supported together with group_by_field");
        }

        var queries = searches[0].Queries.Count;
        if (searches.Any(s => s.Queries.Count != queries))
        {
            throw MiniMilvusException.Invalid(
                $"hybrid search: expected the same nq in every search, found {string.Join(", ", searches.Select(s => s.Queries.Count))}");
        }

        searcher.Report(Station.SearchRequested, collection, Timestamp.Zero, queries);
        var timestamp = await timestamps.ResolveAsync(level, collection, ct);
        searcher.Report(Station.ReadTimestampChosen, collection, timestamp, 1);
        var deferred = DeferredFields.Of(fields,
            output.Fields.Where(f => DeferredFields.CanWait(f, functions, ranking.Grouping)),
            discarded: (searches.Sum(s => (long)s.Plan.Limit) - limit) * queries * (ranking.Grouping?.Size ?? 1));
        var hybrid = new HybridPlan(searches, functions.Boosts, ranking, deferred, offset, limit);
        var ranked = await timestamps.ReadAsync(level, collection, timestamp, snapshot => _hybrid.SearchAsync(hybrid, snapshot, ct), ct);
        searcher.Report(Station.ResultReduced, collection, ranked.Snapshot, ranked.Keys.Count);
        return times.Format(Searcher.Answer(collection, output, ranked, limit, rounding, ranking.Grouping));
    }

    private SearchPlan PlanOf(SearchRequest sub, CollectionRecord collection, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        SearchHandler.CheckSupported(sub, isPart: true);
        return planner.PlanOf(sub, collection, isPart: true);
    }

    private PreparedSearch Prepare(CollectionRecord collection, SearchRequest sub, SearchPlan plan, ImmutableArray<FieldId> fields,
        RepeatedField<string> partitionsOfAll, ConsistencyRequest level, RequestParams rankParams, ScratchMemory memory,
        CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        var zone = TimeZones.Of(collection, plan.Parameters, rankParams);
        var filter = planner.FilterOf(sub, collection, zone);
        var partitions = Catalog.PartitionsToRead(
            collection, sub.PartitionNames.Count > 0 ? sub.PartitionNames : partitionsOfAll, level.ExactTimestamp);
        var rows = NamedQueryRows.Of(sub, plan.Field, collection, options.QueriesMax);
        var queries = rows?.Unread ?? QueryVectorParser.Parse(sub.PlaceholderGroup, plan, collection.Schema, options.QueriesMax, ct);
        return new PreparedSearch(collection, plan, queries, filter, fields, partitions) { Rows = rows, Memory = memory };
    }

    /// <summary>Clients ask for groups in rank_params; the Node SDK, asked for all, puts it into each search.</summary>
    private static Grouping? GroupingOf(RequestParams parameters, CollectionRecord collection, ImmutableArray<PreparedSearch> searches)
    {
        var asked = Grouping.Of(parameters, collection.Schema);
        var same = searches[0].Plan.Grouping;
        return searches.All(s => s.Plan.Grouping == same) && (same is null || asked is null || same == asked)
            ? asked ?? same
            : throw MiniMilvusException.Invalid(
                "hybrid search: expected one group_by_field, group_size and strict_group_size for all searches, found different ones");
    }

    private (int Limit, int Offset) Window(RequestParams parameters)
    {
        var limit = parameters.Integer("limit")
            ?? throw MiniMilvusException.Invalid("rank_params limit: expected a number of results, found none");
        var offset = parameters.Integer("offset") ?? 0;
        return limit >= 1 && offset >= 0 && limit <= options.ResultWindowMax - offset
            ? ((int)limit, (int)offset)
            : throw MiniMilvusException.Invalid(
                $"limit + offset: expected 1 to {options.ResultWindowMax}, found limit {limit} and offset {offset}");
    }
}
