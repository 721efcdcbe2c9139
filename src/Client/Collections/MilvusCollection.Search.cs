using System.Globalization;
using Google.Protobuf.Collections;
using MiniMilvus.Contracts.Wire.Milvus;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Client;

/// <content>Vector, full-text and hybrid searches.</content>
public sealed partial class MilvusCollection
{
    /// <summary>The <paramref name="limit"/> rows nearest to each query vector.</summary>
    /// <typeparam name="T">The element type of the field: float, Half, BFloat16, sbyte, or byte for binary vectors.</typeparam>
    public Task<SearchResults> SearchAsync<T>(
        string vectorFieldName,
        IReadOnlyList<ReadOnlyMemory<T>> vectors,
        SimilarityMetricType metricType,
        int limit,
        SearchParameters? parameters = null,
        CancellationToken cancellationToken = default)
        where T : unmanaged =>
        SearchAsync(new VectorAnnSearchRequest<T>(vectorFieldName, vectors, metricType, limit), parameters, cancellationToken);

    /// <summary>The <paramref name="limit"/> rows nearest to each sparse vector.</summary>
    /// <typeparam name="T">float, as in Milvus.</typeparam>
    public Task<SearchResults> SearchAsync<T>(
        string vectorFieldName,
        IReadOnlyList<MilvusSparseVector<T>> vectors,
        SimilarityMetricType metricType,
        int limit,
        SearchParameters? parameters = null,
        CancellationToken cancellationToken = default)
        where T : unmanaged =>
        SearchAsync(new SparseVectorAnnSearchRequest<T>(vectorFieldName, vectors, metricType, limit), parameters, cancellationToken);

    /// <summary>
    /// The <paramref name="limit"/> best full-text matches for each query text. The field must be the output of a BM25 function.
    /// </summary>
    public Task<SearchResults> SearchAsync(
        string vectorFieldName,
        IReadOnlyList<string> texts,
        int limit,
        SearchParameters? parameters = null,
        CancellationToken cancellationToken = default) =>
        SearchAsync(new TextAnnSearchRequest(vectorFieldName, texts, limit), parameters, cancellationToken);

    /// <summary>
    /// Runs several searches at one timestamp, such as a vector search and a full-text search. The reranker merges their hits, and the
    /// first <paramref name="limit"/> are returned.
    /// </summary>
    public async Task<SearchResults> HybridSearchAsync(
        IReadOnlyList<AnnSearchRequest> requests,
        IReranker reranker,
        int limit,
        HybridSearchParameters? parameters = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(requests);
        ArgumentNullException.ThrowIfNull(reranker);
        parameters ??= new HybridSearchParameters();
        var guarantee = ReadGuarantee.Of(parameters.ConsistencyLevel, parameters.GuaranteeTimestamp, _client.LastWrite);
        var request = new HybridSearchRequest
        {
            CollectionName = Name,
            ConsistencyLevel = guarantee.Level,
            GuaranteeTimestamp = guarantee.Timestamp,
            UseDefaultConsistency = guarantee.UseDefault,
        };
        request.Requests.AddRange(requests.Select(r => r.ToWire(Name)));
        request.OutputFields.AddRange(parameters.OutputFields);
        request.PartitionNames.AddRange(parameters.PartitionNames);
        Add(request.RankParams, "strategy", reranker.Strategy);
        Add(request.RankParams, "params", reranker.Params);
        Add(request.RankParams, "limit", Text(limit));
        Add(request.RankParams, "offset", Text(parameters.Offset));
        Add(request.RankParams, "group_by_field", parameters.GroupByField);
        Add(request.RankParams, "group_size", Text(parameters.GroupSize));
        Add(request.RankParams, "strict_group_size", Text(parameters.StrictGroupSize));
        var response = await _client.Service.HybridSearchAsync(request, _client.Options(cancellationToken)).ConfigureAwait(false);
        return new SearchResults(response);
    }

    private async Task<SearchResults> SearchAsync(AnnSearchRequest search, SearchParameters? parameters, CancellationToken ct)
    {
        parameters ??= new SearchParameters();
        var guarantee = ReadGuarantee.Of(parameters.ConsistencyLevel, parameters.GuaranteeTimestamp, _client.LastWrite);
        return new SearchResults(await _client.Service.SearchAsync(NewSearch(search, parameters, guarantee), _client.Options(ct))
            .ConfigureAwait(false));
    }

    private SearchRequest NewSearch(AnnSearchRequest search, SearchParameters parameters, ReadGuarantee guarantee)
    {
        search.Expression = parameters.Expression;
        foreach (var (key, value) in parameters.ExtraParameters)
        {
            search.ExtraParameters[key] = value;
        }
        var request = search.ToWire(Name);
        request.ExprTemplateValues.AddTemplates(parameters.FilterTemplates);
        request.ConsistencyLevel = guarantee.Level;
        request.GuaranteeTimestamp = guarantee.Timestamp;
        request.UseDefaultConsistency = guarantee.UseDefault;
        request.OutputFields.AddRange(parameters.OutputFields);
        request.PartitionNames.AddRange(parameters.PartitionNames);
        Add(request.SearchParams, "offset", Text(parameters.Offset));
        Add(request.SearchParams, "ignore_growing", parameters.IgnoreGrowing ? "True" : null);
        Add(request.SearchParams, "group_by_field", parameters.GroupByField);
        return request;
    }

    private static void Add(RepeatedField<KeyValuePair> to, string key, string? value)
    {
        if (value is not null)
        {
            to.Add(new KeyValuePair { Key = key, Value = value });
        }
    }

    private static string? Text(IConvertible? value) => value?.ToString(CultureInfo.InvariantCulture);
}
