using System.Globalization;
using System.Text;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Proxy.Rest.Rows;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Searches of one vector field, and hybrid ones.</summary>
internal static class SearchRoutes
{
    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("entities/search", SearchAsync),
        ("entities/advanced_search", HybridAsync),
        ("entities/hybrid_search", HybridAsync),
    ];

    private static async ValueTask<RestAnswer> SearchAsync(RestRequest r)
    {
        var schema = await r.KnownSchemaAsync();
        var request = SearchText.Search(r, r.Body, schema, r.Body.Object("searchParams"), ReadRoutes.Limit);
        request.FunctionScore = SchemaText.Score(r.Body);
        AddGroups(request.SearchParams, r.Body);
        return Answer(r, await r.CallAsync(r.Service.Search, request), schema);
    }

    private static async ValueTask<RestAnswer> HybridAsync(RestRequest r)
    {
        var schema = await r.KnownSchemaAsync();
        var limit = r.Body.Integer("limit", ReadRoutes.Limit);
        var (level, guarantee, isDefault) = SearchText.Consistency(r.Body);
        var request = new HybridSearchRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            ConsistencyLevel = level,
            GuaranteeTimestamp = guarantee,
            UseDefaultConsistency = isDefault,
            FunctionScore = SchemaText.Score(r.Body),
        };
        request.OutputFields.AddRange(r.Body.Texts("outputFields"));
        request.PartitionNames.AddRange(r.Body.Texts("partitionNames"));
        request.Requests.AddRange(r.Body.Objects("search").Select(part =>
            SearchText.Search(r, part, schema, part.Object("params") ?? part.Object("searchParams"), limit)));
        var rerank = r.Body.Object("rerank");
        Add("strategy", rerank?.Text("strategy") ?? "");
        Add("params", rerank is null ? "" : Encoding.UTF8.GetString(rerank.Raw("params").Span));
        Add("limit", limit.ToString(CultureInfo.InvariantCulture));
        Add("offset", r.Body.Integer("offset").ToString(CultureInfo.InvariantCulture));
        AddGroups(request.RankParams, r.Body);
        return Answer(r, await r.CallAsync(r.Service.HybridSearch, request), schema);

        void Add(string key, string value)
        {
            if (value.Length > 0)
            {
                request.RankParams.Add(new KeyValuePair { Key = key, Value = value });
            }
        }
    }

    private static void AddGroups(ICollection<KeyValuePair> to, JsonMembers request)
    {
        if (request.Text("groupingField").Length == 0)
        {
            return;
        }

        foreach (var (name, key) in new[]
        {
            ("groupingField", "group_by_field"), ("groupSize", "group_size"), ("strictGroupSize", "strict_group_size"),
        })
        {
            // Go clients send 0 for a group size that is not set.
            if (request.Raw(name) is { IsEmpty: false } json && !json.Span.SequenceEqual("0"u8))
            {
                to.Add(new KeyValuePair { Key = key, Value = JsonText.TextOf(json.Span) });
            }
        }
    }

    private static RestAnswer Answer(RestRequest r, SearchResults found, CollectionSchema schema) =>
        new RowWriter(r.TakesInt64).Hits(found.Results, schema.Fields.First(f => f.IsPrimaryKey).Name);
}
