using System.Globalization;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Proxy.Rest.Rows;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Searches of one vector field, and hybrid ones.</summary>
internal static class SearchRoutes
{
    /// <summary>The top-level filter is copied into every search before the service applies its limits.</summary>
    private const int SharedFilterBytesMax = 16 << 20;

    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("entities/search", SearchAsync),
        ("entities/advanced_search", HybridAsync),
        ("entities/hybrid_search", HybridAsync),
    ];

    private static async ValueTask<RestAnswer> SearchAsync(RestRequest r)
    {
        var schema = await r.KnownSchemaAsync();
        var request = SearchText.Search(r, r.Body, schema, ReadParameters.OfSearch(r.Body, SearchText.DefaultLimit));
        var consistency = ReadConsistency.Of(r.Body);
        request.ConsistencyLevel = consistency.Level;
        request.GuaranteeTimestamp = consistency.Guarantee;
        request.UseDefaultConsistency = consistency.IsDefault;
        request.TravelTimestamp = consistency.Travel;
        request.FunctionScore = SchemaText.Score(r.Body);
        SetFilter(request, RowFilter.Of(r.Body));
        return Answer(r, await r.CallAsync(r.Service.Search, request), schema);
    }

    private static async ValueTask<RestAnswer> HybridAsync(RestRequest r)
    {
        var schema = await r.KnownSchemaAsync();
        var consistency = ReadConsistency.Of(r.Body);
        var ranking = ReadParameters.OfRanking(r.Body);
        var request = new HybridSearchRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            ConsistencyLevel = consistency.Level,
            GuaranteeTimestamp = consistency.Guarantee,
            UseDefaultConsistency = consistency.IsDefault,
            TravelTimestamp = consistency.Travel,
            FunctionScore = SchemaText.Score(r.Body),
            OutputFields = { r.Body.Texts("outputFields") },
            PartitionNames = { r.Body.Texts("partitionNames") },
            RankParams = { ranking.ToPairs() },
        };
        if ((ranking["strategy"] ?? ranking["k"]) is not null && request.FunctionScore?.Functions.All(IsBoost) == false)
        {
            throw RestException.Conflict("rerank", "functionScore");
        }

        var filter = RowFilter.Of(r.Body);
        var searches = r.Body.Objects("search");
        var filterBytes = (long)searches.Count * (r.Body.Raw("filter").Length + r.Body.Raw("exprParams").Length);
        if (filterBytes > SharedFilterBytesMax)
        {
            throw RestException.Invalid($"filter: expected at most {SharedFilterBytesMax} bytes in all searches, found {filterBytes}");
        }

        var partitions = request.PartitionNames.ToHashSet();
        foreach (var search in searches)
        {
            var part = SearchText.Search(r, search, schema, ParametersOfPart(search, ranking));
            SetFilter(part, filter.And(RowFilter.Of(search)));
            if (partitions.Count > 0 && !partitions.IsSupersetOf(part.PartitionNames))
            {
                throw search.Unexpected("partitionNames", "only partitions that partitionNames at the top level has too");
            }

            request.OutputFields.AddRange(part.OutputFields);
            request.Requests.Add(part);
        }

        return Answer(r, await r.CallAsync(r.Service.HybridSearch, request), schema);
    }

    /// <summary>
    /// The offset applies only to the merged ranking. Pages are cuts of one ranking only if each search keeps its limit, so that limit
    /// cannot follow the offset.
    /// </summary>
    private static ParameterList ParametersOfPart(JsonMembers search, ParameterList ranking)
    {
        var isLaterPage = Integer(ranking["offset"]) > 0;
        var parameters = ReadParameters.OfSearch(search, isLaterPage ? 0 : Integer(ranking["limit"]));
        if (isLaterPage && parameters["topk"] == "0")
        {
            throw RestException.Invalid(
                $"{search.Path("limit")}: expected a limit that covers all pages and is the same for each, because there is an offset");
        }

        return parameters["offset"] is null or "0" || parameters["offset"] == ranking["offset"]
            ? parameters
            : throw RestException.Invalid(
                $"member '{search.Path("offset")}' cannot be applied to one search; did you mean offset at the top level?");

        // The service rejects what is no integer.
        static long Integer(string? text) => long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0;
    }

    private static bool IsBoost(FunctionSchema function) =>
        function.Params.Any(p => p.Key == "reranker" && p.Value.Equals("boost", StringComparison.OrdinalIgnoreCase));

    private static void SetFilter(SearchRequest request, RowFilter filter)
    {
        request.Dsl = filter.Text;
        request.ExprTemplateValues.Add(filter.Values);
    }

    private static RestAnswer Answer(RestRequest r, SearchResults found, CollectionSchema schema) =>
        new RowWriter(r.TakesInt64).Hits(found.Results, schema.Fields.First(f => f.IsPrimaryKey).Name);
}
