using System.Collections.Frozen;
using System.Globalization;

namespace MiniMilvus.Proxy.Rest;

/// <summary>Reads the members of queries and searches that gRPC has as a list of parameters.</summary>
internal static class ReadParameters
{
    private static readonly FrozenSet<string> s_rrfKeys = [.. MemberNames.RankParameters, "k", "norm_score"];
    private static readonly FrozenSet<string> s_weightedKeys = [.. MemberNames.RankParameters, "weights", "norm_score"];

    public static ParameterList OfQuery(JsonMembers query)
    {
        var parameters = OfAnyRead(query, "limit");
        parameters.AddMember("ignore_growing", query, "ignoreGrowing");
        return parameters;
    }

    /// <param name="search">The request, or one search of a hybrid one.</param>
    /// <param name="limit">Applies if the search has none.</param>
    public static ParameterList OfSearch(JsonMembers search, long limit)
    {
        var parameters = OfAnyRead(search, "topk");
        parameters.AddMember("anns_field", search, "annsField");
        parameters.AddMember("metric_type", search, "metricType");
        parameters.AddMember("ignore_growing", search, "ignoreGrowing");
        parameters.AddMember("round_decimal", search, "roundDecimal");
        AddGrouping(parameters, search);
        AddSearchKeys(parameters, search.Map("searchParams"));
        AddSearchKeys(parameters, search.Map("params"));
        parameters.SetDefault("topk", Text(limit));
        return parameters;
    }

    /// <summary>The parameters of the ranking of a hybrid search.</summary>
    public static ParameterList OfRanking(JsonMembers request)
    {
        var parameters = OfAnyRead(request, "limit");
        parameters.AddMember("round_decimal", request, "roundDecimal");
        AddGrouping(parameters, request);
        if (request.Object("rerank") is { } rerank)
        {
            parameters.AddMember("strategy", rerank, "strategy");
            var known = parameters["strategy"] switch
            {
                null or "rrf" => s_rrfKeys,
                "weighted" => s_weightedKeys,
                _ => null, // The service rejects the strategy.
            };
            parameters.AddRange(rerank.Map("params")?.ToPairs(known) ?? [], rerank.Path("params"));
        }

        parameters.SetDefault("limit", Text(SearchText.DefaultLimit));
        return parameters;
    }

    private static ParameterList OfAnyRead(JsonMembers read, string limitKey)
    {
        var parameters = new ParameterList();
        if (read.Has("limit"))
        {
            parameters.Add(limitKey, Text(read.Integer("limit")), read.Path("limit"));
        }

        if (read.Integer("offset") != 0)
        {
            parameters.AddMember("offset", read, "offset");
        }

        parameters.AddMember("timezone", read, "timezone");
        parameters.AddMember("order_by_fields", read, "orderByFields");
        parameters.AddMember("time_fields", read, "timeFields");
        return parameters;
    }

    private static void AddGrouping(ParameterList parameters, JsonMembers search)
    {
        // Go clients send 0 and false for members that are not set.
        search.AcceptIf("groupSize", "0");
        search.AcceptIf("strictGroupSize", "false");
        if (search.Text("groupingField").Length == 0)
        {
            return;
        }

        parameters.AddMember("group_by_field", search, "groupingField");
        parameters.AddMember("strict_group_size", search, "strictGroupSize");
        if (!search.Raw("groupSize").Span.SequenceEqual("0"u8))
        {
            parameters.AddMember("group_size", search, "groupSize");
        }
    }

    /// <summary>Clients put the parameters of the index either directly into the object, or into its member <c>params</c>.</summary>
    private static void AddSearchKeys(ParameterList parameters, JsonMembers? map)
    {
        if (map is null)
        {
            return;
        }

        foreach (var pair in map.ToPairs(MemberNames.SearchParameters))
        {
            var key = pair.Key switch
            {
                "limit" => "topk",
                "order_by" => "order_by_fields",
                _ => pair.Key,
            };
            parameters.AddMember(key, map, pair.Key);
        }

        AddSearchKeys(parameters, map.Map("params"));
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
