using MiniMilvus.Proxy.Rest;

namespace MiniMilvus.Host.Tests.RouteReference;

/// <summary>What the errors of a route cannot show, mostly because the route passes a member on and the service checks it.</summary>
internal static class MemberNotes
{
    /// <summary>Second names of other members. The page lists them once.</summary>
    public static IReadOnlyList<string> Synonyms { get; } =
    [
        "name", "type", "elementType", "primaryKey", "partitionKey", "clusteringKey", "structFields", "indexes", "indexConfig",
        "metric_type", "enabledDynamicField",
    ];

    /// <summary>The keys that objects of parameters accept, and the sections of docs/compatibility.md that list them.</summary>
    public static IReadOnlyList<(IReadOnlySet<string> Keys, string Section)> ParameterSets { get; } =
    [
        (MemberNames.TypeParameters, "type-parameters"),
        (MemberNames.IndexParameters, "index-parameters"),
        (MemberNames.SearchParameters, "search-parameters"),
        (MemberNames.RankParameters, "reranker-parameters"),
        (MemberNames.ScoreParameters, "reranker-parameters"),
        (MemberNames.ImportOptions, "import-options"),
    ];

    /// <summary>Null if the route checks the type itself.</summary>
    public static MemberType? TypeOf(string route, string name) => name switch
    {
        "data" when route.EndsWith("search", StringComparison.Ordinal) => new MemberType("query", "[1, 0]").InArray(),
        "data" => new MemberType("row", """{"id": 1, "vector": [1, 0]}""").InArray(),
        "vector" => new("query", "[1, 0]"),
        "id" => new("key or key[]", "1"),
        "ids" => new MemberType("key", "1").InArray(),
        "files" => MemberType.Text.InArray() with { Name = "string[]" },
        "jobId" => new(MemberType.Text.Name, "\"1\""),
        "defaultValue" => new("value", "1"),
        "analyzerParams" => MemberType.Map,
        "orderByFields" or "timeFields" => MemberType.Text.InArray(),
        "annsField" or "indexType" or "metricType" or "strategy" or "timezone" => MemberType.Text,
        "groupSize" or "max_length" or "roundDecimal" or "ttlSeconds" => MemberType.Number,
        "ignoreGrowing" or "mmap.enabled" or "partitionKeyIsolation" or "strictGroupSize" => MemberType.Flag,
        _ => null,
    };

    public static bool IsRequiredByService(string route, MemberPath member) => member.ToString() switch
    {
        "search" or "fieldOps[0].fieldName" => true,
        "properties" or "propertyKeys" => route.Split('/')[^2..] is ["collections" or "databases", not "create"],
        _ => false,
    };

    /// <summary>Whether the route reads a member only for it to be rejected.</summary>
    public static bool IsRejected(string route, MemberPath member) => member.ToString() switch
    {
        "search[0].offset" or "search[0].orderByFields" => true,
        "orderByFields" => route.EndsWith("_search", StringComparison.Ordinal),
        "data" or "ids" => route == $"{RestApi.FirstVersionPath}/search",
        _ => false,
    };
}
