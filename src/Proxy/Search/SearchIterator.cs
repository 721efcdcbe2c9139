using System.Globalization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Reading;
using SearchIteratorV2Results = MiniMilvus.Contracts.Wire.Schema.SearchIteratorV2Results;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// Search iterators of version 2 (<c>search_iter_v2</c>): page after page, every row once, as of the first page. The token that is
/// returned with a page says behind which row the next one begins. Clients in Python, Java and Go hold on to the first token and tell only
/// the last score: for them a page ends between two scores, and so may be shorter or longer than asked for.
/// </summary>
internal sealed class SearchIterator
{
    private readonly int _rows;
    private readonly IteratorToken? _token;
    private readonly SearchPlace? _after;
    private readonly bool _isWholeScores;
    private CorpusStatistics? _statistics;

    private SearchIterator(int rows, IteratorToken? token, float? lastBound, bool holdsFirstToken)
    {
        (_rows, _token, _statistics) = (rows, token, token?.Statistics);
        var isHeldOn = lastBound is not null && token?.After is { } place && place.Score != lastBound;
        _isWholeScores = holdsFirstToken || isHeldOn;
        _after = lastBound is { } bound && _isWholeScores && token?.After is not null ? new SearchPlace(bound, null) : token?.After;
    }

    /// <summary>When the first page ran; null for the first page.</summary>
    public Timestamp? At => _token?.At;

    public required string User { get; init; }

    /// <summary>Null when the request is no page of such an iterator.</summary>
    /// <param name="client">What it calls itself: its user-agent header.</param>
    public static SearchIterator? Of(
        RequestParams parameters, SearchPlan plan, QueryVectors queries, string user, string client, ProxyOptions options)
    {
        if (!parameters.Flag("search_iter_v2"))
        {
            return null;
        }

        if (queries.Count != 1 || plan.Offset != 0)
        {
            throw MiniMilvusException.Invalid(
                $"search iterator: expected one query vector and no offset, found {queries.Count} vectors, offset {plan.Offset}");
        }

        var rows = parameters.Integer("search_iter_batch_size") ?? plan.Limit;
        if (rows < 1 || rows > options.ResultWindowMax)
        {
            throw MiniMilvusException.Invalid(
                $"batch size is invalid: search_iter_batch_size: expected 1 to {options.ResultWindowMax}, found {rows}");
        }

        var text = parameters.Text("search_iter_id");
        var token = text is null ? null : IteratorToken.Decode(text);
        if (token?.Metric is { } metric && FamilyOf(metric, plan.Field) != FamilyOf(plan.Metric, plan.Field))
        {
            throw IteratorToken.Invalid(text!);
        }

        var holdsFirstToken = parameters.Text("search_iter_v2") == "True"
            || client.Contains("grpc-java", StringComparison.Ordinal) || client.Contains("grpc-go", StringComparison.Ordinal);
        return new SearchIterator((int)rows, token, parameters.Number("search_iter_last_bound"), holdsFirstToken) { User = user };
    }

    public async ValueTask<SearchResult> ReadAsync(
        PreparedSearch search, Searcher searcher, ReadSnapshot snapshot, ProxyOptions options, CancellationToken ct)
    {
        if (_token is null && search.Plan.Metric == MetricType.BM25)
        {
            _statistics = await searcher.CountTermsAsync(search, snapshot, ct);
        }

        if (!_isWholeScores)
        {
            return await searcher.SearchAsync(Page(search, _rows), snapshot, ct);
        }

        for (var rows = _rows + 1; ; rows = Math.Min(rows * 2, options.ResultWindowMax + 1))
        {
            var result = await searcher.SearchAsync(Page(search, rows), snapshot, ct);
            var count = result.Scores.Length;
            if (count < rows)
            {
                return result; // That is all there is.
            }

            // Behind the last score more rows may follow with the same.
            while (count > 0 && result.Scores[count - 1] == result.Scores[^1])
            {
                count--;
            }

            if (count > 0)
            {
                return ResultReducer.Pick([result], [count], [.. Enumerable.Range(0, count).Select(row => new RowPick(0, row))]);
            }

            if (rows > options.ResultWindowMax)
            {
                throw MiniMilvusException.Invalid(string.Create(
                    CultureInfo.InvariantCulture,
                    $"search iterator: more than {options.ResultWindowMax} rows have the score {result.Scores[0]}; add a filter"));
            }
        }
    }

    /// <summary>What the client brings back for the next page.</summary>
    public SearchIteratorV2Results Next(SearchResult page, MetricType metric)
    {
        var last = page.Scores.Length - 1;
        var after = last < 0 ? _after : PlaceOf(page, last);
        // Go's client refuses a token that is not the first.
        var token = _token is null
            ? new(page.Snapshot, metric, _statistics, after)
            : _isWholeScores ? _token : _token with { After = after };
        return new SearchIteratorV2Results { Token = token.Encode(), LastBound = after?.Score ?? 0 };
    }

    private SearchPlace PlaceOf(SearchResult page, int row)
    {
        var (key, partition) = page.IdAt(row);
        return _isWholeScores ? new(page.Scores[row], null) : new(page.Scores[row], key, partition == default ? null : partition);
    }

    /// <summary>The metrics that a new index on the field can switch between have the same family.</summary>
    private static MetricType FamilyOf(MetricType metric, FieldSchema field) => metric switch
    {
        MetricType.IP or MetricType.Cosine when field.Type != DataType.SparseFloatVector => MetricType.L2,
        MetricType.Jaccard => MetricType.Hamming,
        _ => metric.OfVectors() is null ? metric : MetricType.MaxSimL2,
    };

    private PreparedSearch Page(PreparedSearch search, int rows) => search with
    {
        Plan = search.Plan with
        {
            Limit = rows,
            Metric = _token?.Metric ?? search.Plan.Metric,
            Options = search.Plan.Options with { IsPage = true, After = _after, User = User },
        },
        Statistics = _statistics,
    };
}
