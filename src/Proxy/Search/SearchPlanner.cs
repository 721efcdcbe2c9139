using Google.Protobuf.Collections;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Storage.Catalog;
using NodaTime;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;
using ReadFilter = MiniMilvus.Core.Query.ReadFilter;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// Parses the parts of a search that usually repeat. Each has its own cache, so a search with a new filter still reuses its plan. Names
/// and privileges are resolved before this step, for every request.
/// </summary>
internal sealed class SearchPlanner(ProxyOptions options)
{
    private readonly PlanCache<SearchPlan> _plans = new(), _partPlans = new();
    private readonly PlanCache<RequestParams> _rankParams = new();
    private readonly FilterCache _filters = new();
    private readonly PlanCache<OutputFields> _outputs = new();

    /// <param name="isPart">Whether the request is part of a hybrid search.</param>
    public SearchPlan PlanOf(SearchRequest request, CollectionRecord collection, bool isPart) =>
        (isPart ? _partPlans : _plans).GetOrParse(collection, KeyOf(request.SearchParams), () =>
        {
            var parameters = RequestParams.Of(request.SearchParams);
            if (!isPart)
            {
                Catalog.RequireSame(collection, parameters);
            }

            return SearchPlan.Of(parameters, collection, options, isPart);
        });

    public RequestParams RankParamsOf(HybridSearchRequest request, CollectionRecord collection) =>
        _rankParams.GetOrParse(collection, KeyOf(request.RankParams), () => RequestParams.Of(request.RankParams));

    public ReadFilter FilterOf(SearchRequest request, CollectionRecord collection, DateTimeZone zone)
    {
        var filter = _filters.Parse(request.Dsl, collection, request.ExprTemplateValues, zone);
        TenantIsolation.Check(collection, filter.Expression);
        return filter;
    }

    public OutputFields OutputOf(RepeatedField<string> names, CollectionRecord collection) => names.Count == 0
        ? OutputFields.None
        : _outputs.GetOrParse(collection, [.. names], () => OutputFields.Of(names, collection.Schema, withKey: false));

    private static string[] KeyOf(RepeatedField<KeyValuePair> pairs)
    {
        var key = new string[2 * pairs.Count];
        for (var i = 0; i < pairs.Count; i++)
        {
            (key[2 * i], key[(2 * i) + 1]) = (pairs[i].Key, pairs[i].Value);
        }

        return key;
    }
}
