using System.Globalization;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Rest.Rows;
using MiniMilvus.Proxy.Values;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Queries, by a filter or by keys.</summary>
internal static class ReadRoutes
{
    /// <summary>Rows of a query or search that says nothing of its limit.</summary>
    public const int Limit = 100;

    private const string Count = "count(*)";

    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("entities/query", QueryAsync),
        ("entities/get", GetAsync),
    ];

    private static async ValueTask<RestAnswer> QueryAsync(RestRequest r)
    {
        var request = Request(r);
        request.Expr = r.Body.Text("filter");
        request.ExprTemplateValues.Add(TemplateText.Values(r.Body));
        if (!(request.OutputFields.Count == 1 && request.OutputFields[0].Trim().Equals(Count, StringComparison.OrdinalIgnoreCase)))
        {
            Add("limit", r.Body.Integer("limit", Limit));
        }

        Add("offset", r.Body.Integer("offset"));
        return new RowWriter(r.TakesInt64).Rows((await r.CallAsync(r.Service.Query, request)).FieldsData);

        void Add(string key, long value)
        {
            if (value != 0)
            {
                request.QueryParams.Add(new KeyValuePair { Key = key, Value = value.ToString(CultureInfo.InvariantCulture) });
            }
        }
    }

    private static async ValueTask<RestAnswer> GetAsync(RestRequest r)
    {
        var request = Request(r);
        if (r.Body.Text("partitionName") is { Length: > 0 } partition)
        {
            request.PartitionNames.Add(partition);
        }

        (request.Expr, var keys) = KeyFilter.Of(r.Body, await r.KnownSchemaAsync());
        request.ExprTemplateValues.Add(KeyFilter.Keys, keys);
        return new RowWriter(r.TakesInt64).Rows((await r.CallAsync(r.Service.Query, request)).FieldsData);
    }

    private static QueryRequest Request(RestRequest r)
    {
        var (level, guarantee, isDefault) = SearchText.Consistency(r.Body);
        var request = new QueryRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            ConsistencyLevel = level,
            GuaranteeTimestamp = guarantee,
            UseDefaultConsistency = isDefault,
        };
        request.OutputFields.AddRange(r.Body.Has("outputFields") ? r.Body.Texts("outputFields") : ["*"]);
        request.PartitionNames.AddRange(r.Body.Texts("partitionNames"));
        if (r.Body.Text(TimeZones.Key) is { Length: > 0 } zone)
        {
            request.QueryParams.Add(new KeyValuePair { Key = TimeZones.Key, Value = zone });
        }

        return request;
    }
}
