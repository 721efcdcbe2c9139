using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Rest.Rows;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Queries, by a filter or by keys. Without a limit they return every match, or fail if there are too many.</summary>
internal static class ReadRoutes
{
    /// <summary>As in Milvus, the service rejects an empty filter without a limit.</summary>
    private const string AllRows = "1 == 1";

    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("entities/query", r => QueryAsync(r, RowFilter.Of(r.Body), r.Body.Texts("partitionNames"))),
        ("entities/get", GetAsync),
    ];

    private static async ValueTask<RestAnswer> GetAsync(RestRequest r)
    {
        var partitions = r.Body.Texts("partitionNames").ToList();
        if (r.Body.Text("partitionName") is { Length: > 0 } partition)
        {
            partitions.Add(partition);
        }

        var (text, keys) = KeyFilter.Of(r.Body, await r.KnownSchemaAsync());
        var byKey = new RowFilter(text, new() { [KeyFilter.Keys] = keys });
        return await QueryAsync(r, byKey.And(RowFilter.Of(r.Body)), partitions);
    }

    private static async ValueTask<RestAnswer> QueryAsync(RestRequest r, RowFilter filter, IEnumerable<string> partitions)
    {
        var consistency = ReadConsistency.Of(r.Body);
        var parameters = ReadParameters.OfQuery(r.Body);
        var request = new QueryRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            Expr = filter.Text,
            ExprTemplateValues = { filter.Values },
            OutputFields = { r.Body.Has("outputFields") ? r.Body.Texts("outputFields") : ["*"] },
            PartitionNames = { partitions },
            ConsistencyLevel = consistency.Level,
            GuaranteeTimestamp = consistency.Guarantee,
            UseDefaultConsistency = consistency.IsDefault,
            TravelTimestamp = consistency.Travel,
        };
        var isCount = request.OutputFields is [var only] && QueryHandler.IsCount(only);
        if (isCount && parameters["offset"] is not null)
        {
            throw r.Body.Unexpected("offset", $"none with {QueryHandler.Count}");
        }

        // A count is a single row, which fits any limit. Programs written for Milvus send one to override its default.
        request.QueryParams.AddRange(parameters.ToPairs().Where(pair => !isCount || pair.Key != "limit"));
        if (!isCount && parameters["limit"] is null or "-1" && string.IsNullOrWhiteSpace(filter.Text))
        {
            request.Expr = AllRows;
        }

        return new RowWriter(r.TakesInt64).Rows((await r.CallAsync(r.Service.Query, request)).FieldsData);
    }
}
