using System.Runtime.CompilerServices;

namespace MiniMilvus.Client;

/// <content>
/// Iterators. The server keeps no state for them: each request carries the timestamp of the first page and the position after the last row.
/// </content>
public sealed partial class MilvusCollection
{
    private const int DefaultBatchSize = 1000;
    private const string LastKeyTemplate = "iterator_last_key";

    /// <summary>Reads the rows that match a filter in batches, ordered by primary key. All batches come from one snapshot.</summary>
    /// <param name="expression">The filter, or null for all rows.</param>
    /// <param name="batchSize">The maximum number of rows per request.</param>
    /// <param name="parameters"><c>Limit</c> applies to the total number of rows. <c>Offset</c> is not supported.</param>
    /// <param name="cancellationToken">Cancels the iteration.</param>
    public async IAsyncEnumerable<IReadOnlyList<FieldData>> QueryWithIteratorAsync(
        string? expression = null, int batchSize = DefaultBatchSize, QueryParameters? parameters = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        parameters ??= new QueryParameters();
        var remaining = RowsToRead(parameters.Limit, batchSize, parameters.Offset);
        var collection = await DescribeAsync(cancellationToken).ConfigureAwait(false);
        var guarantee = ReadGuarantee.OfFirstPage(parameters.ConsistencyLevel, parameters.GuaranteeTimestamp, collection);
        var key = collection.Schema.Fields.First(f => f.IsPrimaryKey).Name;
        var (filter, position) = (expression ?? "", new Dictionary<string, object>());
        while (remaining > 0)
        {
            var request = NewQuery(filter, parameters, guarantee);
            request.ExprTemplateValues.AddTemplates(position);
            Add(request.QueryParams, "iterator", "true");
            Add(request.QueryParams, "collection_id", Text(collection.CollectionId));
            Add(request.QueryParams, "limit", Text(Math.Min(batchSize, remaining)));
            var response = await _client.Service.QueryAsync(request, _client.Options(cancellationToken)).ConfigureAwait(false);
            FieldData[] page = [.. response.FieldsData.Select(ScalarColumns.FromWire)];
            if (page is [] or [{ RowCount: 0 }, ..])
            {
                yield break;
            }
            var keys = page.First(column => column.FieldName == key);
            position[LastKeyTemplate] = keys is FieldData<long> numbers ? numbers.Data[^1] : ((FieldData<string>)keys).Data[^1];
            filter = $"{key} > {{{LastKeyTemplate}}}" + (string.IsNullOrWhiteSpace(expression) ? "" : $" and ({expression})");
            guarantee = guarantee.OfNextPage(response.SessionTs);
            remaining -= keys.RowCount;
            yield return page;
        }
    }

    /// <summary>Reads the hits of a search in batches, best first. All batches come from one snapshot.</summary>
    /// <typeparam name="T">The element type of the field: float, Half, BFloat16, sbyte, or byte for binary vectors.</typeparam>
    /// <param name="vectorFieldName">The field to search.</param>
    /// <param name="vector">The query.</param>
    /// <param name="metricType">The metric, which must match the field's index.</param>
    /// <param name="limit">The maximum total number of hits, or null for all.</param>
    /// <param name="batchSize">The maximum number of hits per request.</param>
    /// <param name="parameters"><c>Offset</c> and <c>GroupByField</c> are not supported.</param>
    /// <param name="cancellationToken">Cancels the iteration.</param>
    public IAsyncEnumerable<SearchResults> SearchWithIteratorAsync<T>(
        string vectorFieldName, ReadOnlyMemory<T> vector, SimilarityMetricType metricType, int? limit = null,
        int batchSize = DefaultBatchSize, SearchParameters? parameters = null, CancellationToken cancellationToken = default)
        where T : unmanaged =>
        IterateAsync(
            hits => new VectorAnnSearchRequest<T>(vectorFieldName, [vector], metricType, hits), limit, batchSize, parameters,
            cancellationToken);

    /// <summary>Reads the hits of a search by a sparse vector in batches, best first. All batches come from one snapshot.</summary>
    public IAsyncEnumerable<SearchResults> SearchWithIteratorAsync<T>(
        string vectorFieldName, MilvusSparseVector<T> vector, SimilarityMetricType metricType, int? limit = null,
        int batchSize = DefaultBatchSize, SearchParameters? parameters = null, CancellationToken cancellationToken = default)
        where T : unmanaged =>
        IterateAsync(
            hits => new SparseVectorAnnSearchRequest<T>(vectorFieldName, [vector], metricType, hits), limit, batchSize, parameters,
            cancellationToken);

    /// <summary>Reads the hits of a full-text search in batches, best first. All batches come from one snapshot.</summary>
    public IAsyncEnumerable<SearchResults> SearchWithIteratorAsync(
        string vectorFieldName, string text, int? limit = null, int batchSize = DefaultBatchSize, SearchParameters? parameters = null,
        CancellationToken cancellationToken = default) =>
        IterateAsync(hits => new TextAnnSearchRequest(vectorFieldName, [text], hits), limit, batchSize, parameters, cancellationToken);

    private static long RowsToRead(int? limit, int batchSize, int? offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(batchSize);
        ArgumentOutOfRangeException.ThrowIfNegative(limit ?? 0, nameof(limit));
        return offset is null or 0
            ? limit ?? long.MaxValue
            : throw new ArgumentException($"An iterator does not support an offset; found {offset}.");
    }

    private async IAsyncEnumerable<SearchResults> IterateAsync(
        Func<int, AnnSearchRequest> search, int? limit, int batchSize, SearchParameters? parameters,
        [EnumeratorCancellation] CancellationToken ct)
    {
        parameters ??= new SearchParameters();
        var remaining = RowsToRead(limit, batchSize, parameters.Offset);
        var collection = await DescribeAsync(ct).ConfigureAwait(false);
        var guarantee = ReadGuarantee.OfFirstPage(parameters.ConsistencyLevel, parameters.GuaranteeTimestamp, collection);
        Contracts.Wire.Schema.SearchIteratorV2Results? position = null;
        while (remaining > 0)
        {
            var hits = (int)Math.Min(batchSize, remaining);
            var request = NewSearch(search(hits), parameters, guarantee);
            Add(request.SearchParams, "iterator", "true");
            Add(request.SearchParams, "collection_id", Text(collection.CollectionId));
            // In lower case: the server takes "True" for pymilvus, which cannot resume between rows with equal scores.
            Add(request.SearchParams, "search_iter_v2", "true");
            Add(request.SearchParams, "search_iter_batch_size", Text(hits));
            Add(request.SearchParams, "search_iter_id", position?.Token);
            Add(request.SearchParams, "search_iter_last_bound", Text(position?.LastBound));
            var response = await _client.Service.SearchAsync(request, _client.Options(ct)).ConfigureAwait(false);
            var page = new SearchResults(response);
            if (page.Scores.Count == 0)
            {
                yield break;
            }
            position = response.Results.SearchIteratorV2Results
                ?? throw new NotSupportedException("The server returned no iterator token; it does not support search_iter_v2.");
            guarantee = guarantee.OfNextPage(response.SessionTs);
            remaining -= page.Scores.Count;
            yield return page;
        }
    }
}
