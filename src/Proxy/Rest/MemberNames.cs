using System.Collections.Frozen;
using MiniMilvus.Proxy.Compatibility;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest;

/// <summary>The keys that objects of parameters may have, and the names that users mistake for each other.</summary>
internal static class MemberNames
{
    /// <summary>The names of one thing in this API, in gRPC and in the SDKs, in lower case and without a final s.</summary>
    private static readonly string[][] s_synonyms =
    [
        ["filter", "expr", "expression", "dsl", "where"],
        ["exprparam", "exprvalue", "filterparam", "exprtemplatevalue"],
        ["limit", "topk"],
        ["partitionname", "partition"],
        ["dbname", "db", "database", "databasename"],
        ["collectionname", "collection"],
        ["data", "vector", "row"],
        ["annsfield", "vectorfield", "vectorfieldname"],
        ["groupingfield", "groupbyfield", "groupby"],
        ["orderbyfield", "orderby", "sort", "sortby"],
        ["guaranteetimestamp", "timestamp", "sessiont"],
        ["rerank", "ranker", "reranker"],
        ["dimension", "dim"],
        ["shardsnum", "numshard", "shardnum", "shard"],
        ["partitionsnum", "numpartition"],
        ["ttlsecond", "collectionttlsecond"],
        ["isprimary", "isprimarykey"],
    ];

    public static FrozenSet<string> CollectionProperties { get; } = KeysOf(CompatibilityTable.CollectionProperty);

    public static FrozenSet<string> DatabaseProperties { get; } = KeysOf(CompatibilityTable.DatabaseProperty);

    public static FrozenSet<string> TypeParameters { get; } = KeysOf(CompatibilityTable.TypeParameter);

    public static FrozenSet<string> IndexParameters { get; } = Without(KeysOf(CompatibilityTable.IndexParameter), "params");

    public static FrozenSet<string> SearchParameters { get; } = Without(KeysOf(CompatibilityTable.SearchParameter), "params");

    public static FrozenSet<string> RankParameters { get; } = Without(KeysOf(CompatibilityTable.RankParameter), "params");

    public static FrozenSet<string> ScoreParameters { get; } = ["boost_mode", "function_mode"];

    public static FrozenSet<string> RerankerParameters { get; } = Without(KeysOf(CompatibilityTable.RerankerParameter), ScoreParameters);

    public static FrozenSet<string> ImportOptions { get; } = KeysOf(CompatibilityTable.ImportOption);

    /// <summary>Whether two names differ only in case, separators or number, or are synonyms.</summary>
    public static bool AreSimilar(string first, string second) => Normalize(first) == Normalize(second);

    /// <summary>Users may store properties of their own, so only a key that resembles one of the server's is rejected.</summary>
    public static IReadOnlyList<KeyValuePair> Properties(JsonMembers body, FrozenSet<string> known)
    {
        if (body.Raw("properties").Span is [(byte)'[', ..])
        {
            return body.Pairs("properties"); // A description lists what is stored.
        }

        body.Map("properties")?.Respell(known);
        var properties = body.Pairs("properties");
        var byNormalForm = known.ToLookup(Normalize);
        foreach (var key in properties.Select(property => property.Key).Where(key => !known.Contains(key)))
        {
            if (byNormalForm[Normalize(key)].FirstOrDefault() is { } meant)
            {
                throw RestException.Invalid($"member 'properties.{key}' would have no effect; did you mean properties.{meant}?");
            }
        }

        return properties;
    }

    private static string Normalize(string name)
    {
        var plain = string.Concat(name.Where(char.IsLetterOrDigit)).ToLowerInvariant().TrimEnd('s');
        return Array.Find(s_synonyms, names => names.Contains(plain))?[0] ?? plain;
    }

    private static FrozenSet<string> KeysOf(string scope) =>
        [.. CompatibilityTable.Parameters.Where(rule => rule.Scopes[0] == scope).SelectMany(rule => rule.Names)];

    private static FrozenSet<string> Without(FrozenSet<string> keys, params IEnumerable<string> removed) => [.. keys.Except(removed)];
}
