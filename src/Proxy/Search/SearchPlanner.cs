using Google.Protobuf.Collections;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Storage.Catalog;
using NodaTime;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// Parses the parts of a search that usually repeat. Each has its own cache, so a search with a new filter still reuses its plan. Names
/// and privileges are resolved before this step, for every request.
/// </summary>
internal sealed class SearchPlanner(ProxyOptions options)
{
    private readonly PlanCache<SearchPlan> _plans = new(), _partPlans = new();
    private readonly PlanCache<RequestParams> _rankParams = new();
    private readonly PlanCache<SearchFilter> _filters = new();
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

    /// <summary>A filter with template values is not cached, because the parser folds the values into the tree.</summary>
    public SearchFilter FilterOf(SearchRequest request, CollectionRecord collection, DateTimeZone zone)
    {
        return request.ExprTemplateValues.Count > 0 ? Parse() : _filters.GetOrParse(collection, [request.Dsl, zone.Id], Parse);

        SearchFilter Parse()
        {
            var filter = FilterText.Parse(request.Dsl, collection, request.ExprTemplateValues, zone);
            TenantIsolation.Check(collection, filter);
            return new SearchFilter(filter);
        }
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
