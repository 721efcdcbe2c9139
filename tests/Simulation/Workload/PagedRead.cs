using System.Globalization;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Simulation.World;
using static MiniMilvus.Simulation.World.Wire;

namespace MiniMilvus.Simulation.Workload;

/// <summary>How an SDK asks for the next page.</summary>
internal enum Paging
{
    /// <summary>A query for the keys above the last one.</summary>
    Query,

    /// <summary>Sends the newest token, as the Node SDK does.</summary>
    NewestToken,

    /// <summary>Sends the first token and the last score, as the Python, Java and Go SDKs do.</summary>
    FirstToken,

    /// <summary>Has no token: a range search from the last score on, without the keys seen at that score.</summary>
    Range,
}

/// <summary>One iterator, as an SDK runs it.</summary>
/// <param name="search">The search to page through. Its first parameter is the field.</param>
internal sealed class PagedRead(SimWorld world, SimClient client, Paging paging, SearchRequest search, int pageRows)
{
    private const int InvalidParameter = 1100;
    private readonly List<long> _tied = [];
    private ulong _timestamp;
    private string? _token;
    private float? _score;

    public Paging Paging => paging;

    public bool IsText => search.SearchParams[0].Value == "sparse";

    public List<long> Keys { get; } = [];

    public bool HasEnded { get; private set; }

    /// <summary>The error with which the server ended the iterator.</summary>
    public string? Rejection { get; private set; }

    public Task NextAsync() => client.UntilTrueAsync($"a page of {this}", paging == Paging.Query ? QueryAsync : SearchAsync);

    public override string ToString() => paging == Paging.Query ? "a query" : $"{paging} on {search.SearchParams[0].Value}";

    private async Task<bool> QueryAsync()
    {
        var query = Wire.Query(search.CollectionName, $"id > {Keys.LastOrDefault(-1)}", ConsistencyLevel.Strong, _timestamp, count: false);
        query.QueryParams.Add([Pair("iterator", "True"), Pair("limit", pageRows)]);
        var reply = await client.CallAsync(await world.ClusterAsync(), "page", mayLose: true, (s, c) => s.Query(query, c), m => m.Status);
        return reply.IsOk && Take(reply.Message!.FieldsData.Longs("id"), reply.Message.SessionTs);
    }

    private async Task<bool> SearchAsync()
    {
        var request = NextRequest();
        var reply = await client.CallAsync(
            await world.ClusterAsync(), "page", mayLose: true, (s, c) => s.Search(request, c), m => m.Status, mayBeInvalid: true);
        if (reply.Message?.Status is { Code: InvalidParameter } error)
        {
            (HasEnded, Rejection) = (true, error.Reason);
            return true;
        }

        if (!reply.IsOk)
        {
            return false;
        }

        var hits = reply.Message!.Results;
        IReadOnlyList<long> keys = hits.Ids?.IntId.Data ?? [];
        _token = paging == Paging.FirstToken && _token is not null ? _token : hits.SearchIteratorV2Results?.Token;
        foreach (var (key, score) in keys.Zip(hits.Scores))
        {
            _tied.RemoveAll(_ => score != _score);
            _tied.Add(key);
            _score = score;
        }

        return Take(keys, reply.Message.SessionTs);
    }

    private SearchRequest NextRequest()
    {
        var (request, bound) = (search.Clone(), ((double?)_score)?.ToString("R", CultureInfo.InvariantCulture));
        request.GuaranteeTimestamp = _timestamp;
        request.SearchParams.Add([Pair("iterator", "True"), Pair("topk", pageRows)]);
        if (paging != Paging.Range)
        {
            request.SearchParams.Add(Pair("search_iter_v2", paging == Paging.FirstToken ? "True" : "true"));
            request.SearchParams.Add(_token is null ? [] : [Pair("search_iter_id", _token), Pair("search_iter_last_bound", bound ?? "0")]);
        }
        else if (bound is not null)
        {
            var radius = request.SearchParams.Any(p => p is { Key: "metric_type", Value: "L2" }) ? 1e9 : -1e9;
            request.SearchParams.Add(Pair("params", $$"""{"radius": {{radius}}, "range_filter": {{bound}}}"""));
            request.Dsl = $"id not in [{string.Join(',', _tied)}]";
        }

        return request;
    }

    private bool Take(IReadOnlyList<long> keys, ulong timestamp)
    {
        Keys.AddRange(keys);
        (HasEnded, _timestamp) = (keys.Count == 0, _timestamp == 0 ? timestamp : _timestamp);
        return true;
    }
}
