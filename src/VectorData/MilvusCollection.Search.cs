using System.Runtime.CompilerServices;
using Microsoft.Extensions.VectorData;
using MiniMilvus.Client;
using MiniMilvus.VectorData.Filters;
using MiniMilvus.VectorData.Mapping;
using MiniMilvus.VectorData.Operations;

namespace MiniMilvus.VectorData;

/// <content>Vector and hybrid searches.</content>
public partial class MilvusCollection<TKey, TRecord>
{
    /// <summary>Milvus's limit on the offset plus the number of results of a search.</summary>
    private const int WindowMax = 16384;

    /// <summary>Fusing a fixed number of candidates makes the first results independent of top and Skip.</summary>
    private const int HybridCandidatesMin = 100;

    private const int HybridCandidatesGrowth = 4;

    /// <inheritdoc />
    public override async IAsyncEnumerable<VectorSearchResult<TRecord>> SearchAsync<TInput>(
        TInput searchValue, int top, VectorSearchOptions<TRecord>? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(searchValue);
        options ??= new();
        CheckWindow(top, options.Skip);
        var field = _mapper.Vector(options.VectorProperty);
        var outputFields = _mapper.OutputFields(options.IncludeVectors);
        if (FilterTranslator.Translate(options.Filter, _mapper) is not { } filter)
        {
            yield break;
        }

        var vector = await EncodeQueryAsync("Search", field, searchValue, cancellationToken).ConfigureAwait(false);
        var parameters = new SearchParameters
        {
            Expression = filter.Text,
            FilterTemplates = filter.Parameters,
            OutputFields = outputFields,
            Offset = options.Skip,
            ConsistencyLevel = _options.ConsistencyLevel,
        };
        var hits = await _remote.RunLoadedAsync(
            "Search", c => field.SearchAsync(c, vector, top, parameters, cancellationToken), cancellationToken).ConfigureAwait(false);
        foreach (var (record, score) in _mapper.Read<TRecord>(hits.FieldsData, options.IncludeVectors).Zip(hits.Scores))
        {
            if (field.Distance.Passes(field.Distance.Score(score), options.ScoreThreshold))
            {
                yield return new(record, field.Distance.Score(score));
            }
        }
    }

    /// <summary>
    /// Merges a vector search and a BM25 search for the keywords by reciprocal rank fusion. A record scores 1 / (60 + its rank) in each,
    /// so the best possible score is 2 / 61. The score threshold is a lower bound on this sum.
    /// </summary>
    public async IAsyncEnumerable<VectorSearchResult<TRecord>> HybridSearchAsync<TInput>(
        TInput searchValue, ICollection<string> keywords, int top, HybridSearchOptions<TRecord>? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(searchValue);
        ArgumentNullException.ThrowIfNull(keywords);
        options ??= new();
        CheckWindow(top, options.Skip);
        var field = _mapper.Vector(options.VectorProperty);
        var text = _mapper.Scalar(_mapper.Model.GetFullTextDataPropertyOrSingle(options.AdditionalProperty).ModelName);
        var outputFields = _mapper.OutputFields(options.IncludeVectors);
        if (FilterTranslator.Translate(options.Filter, _mapper) is not { } filter)
        {
            yield break;
        }

        var bm25 = await _remote.RunAsync("HybridSearch", _ => _setup.Bm25NameAsync(text, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        var vector = await EncodeQueryAsync("HybridSearch", field, searchValue, cancellationToken).ConfigureAwait(false);
        foreach (var (record, score) in await ReadHybridPageAsync(top, options, FuseAsync).ConfigureAwait(false))
        {
            if (options.ScoreThreshold is null || score >= options.ScoreThreshold)
            {
                yield return new(record, score);
            }
        }

        Task<SearchResults> FuseAsync(Fusion fusion)
        {
            AnnSearchRequest[] searches =
            [
                field.SearchRequest(vector, fusion.Candidates),
                new TextAnnSearchRequest(bm25, [string.Join(' ', keywords)], fusion.Candidates),
            ];
            foreach (var search in searches)
            {
                search.Expression = filter.Text;
                foreach (var parameter in filter.Parameters)
                {
                    search.FilterTemplates.Add(parameter);
                }
            }

            var parameters = new HybridSearchParameters
            {
                OutputFields = fusion.HasFields ? outputFields : [],
                Offset = fusion.Offset,
                ConsistencyLevel = _options.ConsistencyLevel,
            };
            return _remote.RunLoadedAsync("HybridSearch",
                c => c.HybridSearchAsync(searches, new RrfReranker(), fusion.Limit, parameters, cancellationToken), cancellationToken);
        }
    }

    /// <summary>
    /// More candidates change the fused order, so a later page would repeat records. The candidates therefore grow in stages that do not
    /// depend on Skip, and each stage only appends to the records of the earlier ones.
    /// </summary>
    private async Task<IEnumerable<(TRecord Record, float Score)>> ReadHybridPageAsync(
        int top, HybridSearchOptions<TRecord> options, Func<Fusion, Task<SearchResults>> fuseAsync)
    {
        var end = options.Skip + top;
        var candidates = Math.Max(top, HybridCandidatesMin);
        if (end <= candidates)
        {
            var hits = await fuseAsync(new Fusion(candidates, options.Skip, top, HasFields: true)).ConfigureAwait(false);
            return _mapper.Read<TRecord>(hits.FieldsData, options.IncludeVectors).Zip(hits.Scores);
        }

        var page = new List<(TRecord Record, float Score)>();
        var seen = new HashSet<object>();
        for (; seen.Count < end; candidates = Math.Min(HybridCandidatesGrowth * candidates, WindowMax))
        {
            var length = Math.Min(candidates, end);
            var reachesPage = length > options.Skip;
            var hits = await fuseAsync(new Fusion(candidates, Offset: 0, length, reachesPage)).ConfigureAwait(false);
            var records = reachesPage ? _mapper.Read<TRecord>(hits.FieldsData, options.IncludeVectors) : [];
            for (var row = 0; row < hits.Ids.Count && seen.Count < length; row++)
            {
                object key = hits.Ids.LongIds is { } numbers ? numbers[row] : hits.Ids.StringIds![row];
                if (seen.Add(key) && seen.Count > options.Skip)
                {
                    page.Add((records[row], hits.Scores[row]));
                }
            }

            if (seen.Count < length)
            {
                break;
            }
        }

        return page.OrderByDescending(hit => hit.Score);
    }

    private async Task<ReadOnlyMemory<float>> EncodeQueryAsync(string operation, VectorField field, object value, CancellationToken ct)
    {
        if (value is string text && EmbeddingProbe.AppliesTo(field))
        {
            return await EmbedTextAsync(operation, field, text, ct).ConfigureAwait(false);
        }

        var vector = await field.EmbedQueryAsync(value, ct).ConfigureAwait(false);
        var (encoded, model) = (field.Encode(vector), VectorField.ModelIdOf(vector));
        if (model is not null || (vector != value && field.ModelId is not null)) // The origin of a plain vector is unknown.
        {
            _models.Check(operation, [new(field, model)], await ReadModelsAsync(operation, ct).ConfigureAwait(false));
        }

        return encoded;
    }

    private async Task<ReadOnlyMemory<float>> EmbedTextAsync(string operation, VectorField field, string text, CancellationToken ct)
    {
        var stored = await ReadModelsAsync(operation, ct).ConfigureAwait(false);
        object vector;
        EmbeddingProbe? probe = null;
        if (EmbeddingModels.HasProbe(field, stored))
        {
            (vector, probe) = await EmbeddingProbe.WithQueryAsync(field, text, ct).ConfigureAwait(false);
        }
        else
        {
            vector = await field.EmbedQueryAsync(text, ct).ConfigureAwait(false);
        }

        _models.Check(operation, [new(field, VectorField.ModelIdOf(vector), probe)], stored);
        return field.Encode(vector);
    }

    private Task<IReadOnlyDictionary<string, string>> ReadModelsAsync(string operation, CancellationToken ct) =>
        _remote.RunAsync(operation, _ => _models.ReadForSearchAsync(_options.ConsistencyLevel, ct), ct);

    private static void CheckWindow(int top, int skip)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(top, 1);
        if (top > WindowMax - skip)
        {
            throw new NotSupportedException($"Search: expected top + Skip of at most {WindowMax}, found {top} + {skip}.");
        }
    }

    /// <summary>One hybrid search, which fuses this many candidates of each kind.</summary>
    private readonly record struct Fusion(int Candidates, int Offset, int Limit, bool HasFields);
}
