using System.Text.Json;

namespace MiniMilvus.Host.Tests;

/// <summary>A member of a read is applied, or rejected with the right name. The bodies use ' for ".</summary>
public sealed class RestMemberTests(RestServer server) : IClassFixture<RestServer>, IAsyncLifetime
{
    private const string Near = "'data': [[0, 0]]";
    private const string Rrf = "'rerank': {'strategy': 'rrf'}";

    /// <summary>Row n has the vector [n, 0]. The odd rows belong to owner 1, and the rows 3 and 4 are in partition p.</summary>
    public async ValueTask InitializeAsync()
    {
        if ((await DoAsync("collections/has", "'timeout': 9")).GetProperty("data").GetProperty("has").GetBoolean())
        {
            return;
        }

        await DoAsync("collections/create", "'dimension': 2, 'metricType': 'L2'");
        await DoAsync("partitions/create", "'partitionName': 'p'");
        await DoAsync("entities/insert", $"'data': [{Rows(1, 2)}]");
        await DoAsync("entities/insert", $"'data': [{Rows(3, 2)}], 'partitionName': 'p'");
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Theory]
    [InlineData("hybrid_search", "'filter': 'owner == 1', 'search': [{" + Near + "}], " + Rrf, "1 3")]
    [InlineData("hybrid_search", "'filter': 'owner == {o}', 'exprParams': {'o': 1}, "
        + "'search': [{" + Near + ", 'filter': 'id == 2 or id > {n}', 'exprParams': {'n': 1}}]", "3")]
    [InlineData("hybrid_search", "'search': [{" + Near + ", 'partitionNames': ['p']}]", "3 4")]
    [InlineData("hybrid_search", "'search': [{" + Near + ", 'groupingField': 'owner'}]", "1 2")]
    [InlineData("hybrid_search", "'search': [{" + Near + ", 'params': {'radius': 5}}]", "1 2")]
    [InlineData("hybrid_search", "'search': [{" + Near + ", 'limit': 9}], 'limit': 2, 'offset': 2", "3 4")]
    [InlineData("search", Near + ", 'params': {'radius': 5}", "1 2")]
    [InlineData("search", Near + ", 'params': {'range_filter': 2}, 'searchParams': {'params': {'radius': 10}}", "2 3")]
    [InlineData("search", Near + ", 'searchParams': {'limit': 1, 'params': {'offset': 2}}, 'offset': 0", "3")]
    [InlineData("search", Near + ", 'limit': 2, 'orderByFields': ['id:desc']", "2 1")]
    [InlineData("search", Near + ", 'groupingField': '', 'groupSize': 0, 'strictGroupSize': false, 'params': null, 'limit': 1", "1")]
    [InlineData("query", "'order_by_fields': 'id:desc', 'limit': 3", "4 3 2")]
    [InlineData("search", Near + ", 'partition_names': ['p'], 'search_params': {'radius': 99, 'rangeFilter': 10}", "4")]
    [InlineData("search", Near + ", 'limit': 2, 'topK': 2, 'filter': 'id > 1', 'searchParams': {'expr': 'id > 1'}", "2 3")]
    [InlineData("hybrid_search", "'search': [{" + Near + ", 'collection_name': 'c'}], 'limit': 1", "1")]
    [InlineData("query", "'filter': 'id in [{a_b}, {ab}, {AB}]', 'expr_params': {'a_b': 1, 'ab': 2, 'AB': 4}", "1 2 4")]
    [InlineData("query", "'offset': 1", "2 3 4")]
    [InlineData("get", "'id': [1, 2, 3], 'filter': 'owner == 1 or id == 4'", "1 3")]
    [InlineData("get", "'id': [1, 2, 3], 'limit': 1, 'offset': 1", "2")]
    public async Task Member_is_applied(string route, string members, string ids) =>
        Assert.Equal(ids, Ids(await DoAsync($"entities/{route}", members)));

    [Theory]
    [InlineData("search", Near + ", 'partitionName': 'p'", "did you mean partitionNames?")]
    [InlineData("search", Near + ", 'expr': 'id > 1'", "did you mean filter?")]
    [InlineData("search", Near + ", 'topK': 1", "did you mean limit?")]
    [InlineData("search", Near + ", 'searchParams': {'params': {'filter': 'id > 1'}}", "did you mean filter at the top level?")]
    [InlineData("search", Near + ", 'limit': 2, 'topK': 1", "did you mean limit?")]
    [InlineData("search", Near + ", 'searchParams': {'radius': 5, 'rangeFilter': 1, 'range_filter': 2}", "different values")]
    [InlineData("hybrid_search", "'limit': 2, 'search': [{" + Near + ", 'limit': 9, 'topK': 2}]", "did you mean search[0].limit?")]
    [InlineData("query", "'partitionNames': ['p'], 'partition_names': ['_default']", "occurs twice")]
    [InlineData("search", Near + ", 'searchParams': {'radius': 5}, 'params': {'radius': 9}", "'searchParams.radius' and 'params.radius'")]
    [InlineData("search", Near + ", 'radius': 5", "did you mean searchParams.radius?")]
    [InlineData("search", Near + ", 'groupSize': 2", "'groupSize'")]
    [InlineData("query", "'partitionName': 'p'", "did you mean partitionNames?")]
    [InlineData("query", "'expr': 'id > 1'", "did you mean filter?")]
    [InlineData("query", "'fitler': 'id > 1'", "filter, guaranteeTimestamp")]
    [InlineData("query", "'filter': 'id > 1', 'Filter': 'id > 0'", "occurs twice")]
    [InlineData("query", "'limit': 0", "found limit 0")]
    [InlineData("query", "'guaranteeTimestamp': 471234567890123460", "a string of digits")]
    [InlineData("get", "'ids': [1]", "expected id, found 'ids'")]
    [InlineData("get", "'id': [1], 'filter': 'id < 0) or (id > 0'", "position 6")]
    [InlineData("hybrid_search", "'filter': 'owner == 1', 'search': [{" + Near + ", 'filter': 'id < 0) or (id > 0'}]", "position 6")]
    [InlineData("hybrid_search", "'search': [{" + Near + ", 'expr': 'id > 1'}]", "did you mean search[0].filter?")]
    [InlineData("hybrid_search", "'search': [{" + Near + "}], 'limit': 2, 'offset': 2", "search[0].limit: expected a limit that covers")]
    [InlineData("hybrid_search", "'search': [{" + Near + ", 'offset': 1}]", "did you mean offset at the top level?")]
    [InlineData("hybrid_search", "'search': [{" + Near + ", 'partitionNames': ['_default']}], 'partitionNames': ['p']", "only partitions")]
    [InlineData("hybrid_search", "'search': [{" + Near + "}], 'rerank': {'params': {'weights': [1]}}", "'rerank.params.weights'")]
    [InlineData("hybrid_search", "'search': [{" + Near + "}], 'params': {'radius': 5}", "did you mean search[0].params?")]
    public async Task Member_is_rejected(string route, string members, string words)
    {
        var answer = await AskAsync($"entities/{route}", members);
        Assert.NotEqual(0, answer.GetProperty("code").GetInt32());
        Assert.Contains(words, answer.GetProperty("message").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Query_without_a_limit_returns_every_match()
    {
        await DoAsync("collections/create", "'dimension': 2", "many");
        await DoAsync("entities/insert", $"'data': [{Rows(1, 250)}]", "many");
        foreach (var (route, members) in new[]
        {
            ("entities/query", "'filter': 'id > 0'"), ("entities/query", "'filter': ''"), ("../../v1/vector/query", "'filter': 'id > 0'"),
        })
        {
            Assert.Equal(250, (await AskAsync(route, members, "many")).GetProperty("data").GetArrayLength());
        }
    }

    [Fact]
    public async Task Timestamp_of_a_write_selects_the_moment_of_a_read()
    {
        await DoAsync("collections/create", "'dimension': 2, 'metricType': 'L2', 'consistencyLevel': 'Eventually'", "timed");
        var history = new List<(string Timestamp, string Ids)>();
        foreach (var (write, members, ids) in new[]
        {
            ("insert", $"'data': [{Rows(1, 1)}]", "1"), ("upsert", $"'data': [{Rows(2, 1)}]", "1 2"), ("delete", "'id': 1", "2"),
        })
        {
            history.Add(((await DoAsync($"entities/{write}", members, "timed")).GetProperty("timestamp").GetString()!, ids));
            await RequireAsync($"'guaranteeTimestamp': '{history[^1].Timestamp}'", ids);
        }

        foreach (var (timestamp, ids) in history)
        {
            await RequireAsync($"'travelTimestamp': '{timestamp}'", ids);
        }

        async Task RequireAsync(string moment, string ids)
        {
            foreach (var (read, members) in new[]
            {
                ("query", "'limit': 9"), ("get", "'id': [1, 2]"), ("search", Near), ("hybrid_search", $"'search': [{{{Near}}}]"),
            })
            {
                Assert.Equal(ids, Ids(await DoAsync($"entities/{read}", $"{members}, {moment}", "timed")));
            }
        }
    }

    [Theory]
    [InlineData("list", "'dbName': '', 'clusterId': '', 'projectId': '', 'regionId': '', 'pageSize': 10, 'currentPage': 1")]
    [InlineData("list", "'apiKey': 'root:Milvus'")]
    [InlineData("create", "'dbName': '', 'partitionName': '', 'files': [['a.json']], 'objectUrl': '', 'objectUrls': null, "
        + "'clusterId': '', 'accessKey': '', 'secretKey': '', 'token': '', 'volumeName': '', 'dataPaths': null, 'options': {}")]
    public async Task Import_request_of_pymilvus_or_Java_is_accepted(string route, string members) =>
        await DoAsync($"jobs/import/{route}", members);

    private static string Rows(int first, int count) =>
        string.Join(',', Enumerable.Range(first, count).Select(n => $"{{'id': {n}, 'vector': [{n}, 0], 'owner': {n % 2}}}"));

    private static string Ids(JsonElement answer) =>
        string.Join(' ', answer.GetProperty("data").EnumerateArray().Select(row => row.GetProperty("id")));

    private Task<JsonElement> AskAsync(string route, string members, string collection = "c") =>
        server.AskAsync(route, $"{{'collectionName': '{collection}', {members}}}".Replace('\'', '"'));

    private async Task<JsonElement> DoAsync(string route, string members, string collection = "c")
    {
        var answer = await AskAsync(route, members, collection);
        Assert.True(answer.GetProperty("code").GetInt32() == 0, $"{route}: {answer}");
        return answer;
    }
}
