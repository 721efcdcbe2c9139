using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Host.Tests;

/// <summary>Request forms that Milvus accepts and its clients send.</summary>
public sealed class RestClientTests(RestServer server) : IClassFixture<RestServer>
{
    [Theory]
    [InlineData("text/plain"), InlineData("application/x-www-form-urlencoded"), InlineData("multipart/form-data"), InlineData(null)]
    public async Task Any_content_type_is_accepted_but_not_from_a_web_page(string? type)
    {
        var database = $"db{type?.Length}";
        foreach (var origin in new[] { "http://example.org", "null", server.Http.BaseAddress!.GetLeftPart(UriPartial.Authority), null })
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, "/v2/vectordb/databases/create");
            request.Content = new StringContent($$"""{"dbName": "{{database}}"}""");
            request.Content.Headers.ContentType = type is null ? null : new MediaTypeHeaderValue(type);
            if (origin is not null)
            {
                request.Headers.Add("Origin", origin);
            }

            using var response = await server.Http.SendAsync(request);
            Assert.Equal(origin is null ? HttpStatusCode.OK : HttpStatusCode.Forbidden, response.StatusCode);
            var databases = await server.GetAsync("databases/list", "null");
            Assert.Equal(origin is null, databases.EnumerateArray().Any(name => name.GetString() == database));
        }
    }

    [Fact]
    public async Task Segments_and_compactions_are_described_by_id()
    {
        const string name = """{"collectionName": "segments"}""";
        await server.GetAsync("collections/create", """{"collectionName": "segments", "dimension": 2}""");
        await server.GetAsync("entities/insert", """{"collectionName": "segments", "data": [{"id": 1, "vector": [1, 2]}]}""");
        await server.GetAsync("collections/flush", name);
        var collection = await server.Grpc.DescribeCollectionAsync(new DescribeCollectionRequest { CollectionName = "segments" });
        var segment = (await server.Grpc.GetPersistentSegmentInfoAsync(new() { CollectionName = "segments" })).Infos.Single().SegmentID;
        var described = await server.GetAsync(
            "segments/describe", $$"""{"collectionID": {{collection.CollectionID}}, "segmentIDs": [{{segment}}]}""");
        var info = described.GetProperty("segmentInfos").EnumerateArray().Single();
        Assert.Equal(
            (segment, collection.VirtualChannelNames[0], 1),
            (info.GetProperty("segmentID").GetInt64(), info.GetProperty("vChannel").GetString(), info.GetProperty("numRows").GetInt32()));
        Assert.Equal(600, Code(await server.AskAsync("segments/describe", """{"collectionName": "segments", "segmentIDs": [1]}""")));
        Assert.NotEqual(0, Code(await server.AskAsync(
            "segments/describe", $$"""{"dbName": "other", "collectionID": {{collection.CollectionID}}}""")));

        var id = (await server.GetAsync("collections/compact", name)).GetProperty("compactionID").GetInt64();
        foreach (var body in new[] { $$"""{"jobID": {{id}}}""", $$"""{"compactionID": {{id}}}""", $$"""{"compactionID": "{{id}}"}""" })
        {
            Assert.Equal(id, (await server.GetAsync("collections/get_compaction_state", body)).GetProperty("compactionID").GetInt64());
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Less_common_members_are_applied()
    {
        await server.GetAsync("collections/create", """
            {"collectionName": "members", "dimension": 2, "params": {"enableDynamicField": "false", "consistencyLevel": "Strong"}}
            """);
        Assert.False((await server.GetAsync("collections/describe", """{"collectionName": "members"}"""))
            .GetProperty("enableDynamicField").GetBoolean());
        await server.GetAsync("partitions/create", """{"collectionName": "members", "partitionName": "empty"}""");
        await server.GetAsync("entities/insert", """{"collectionName": "members", "data": [{"id": 1, "vector": [1, 2]}]}""");
        Assert.Equal("[]", await server.TextAsync("entities/get", """{"collectionName": "members", "id": 1, "partitionName": "empty"}"""));
        Assert.Equal(1, (await server.GetAsync("entities/search", """
            {"collectionName": "members", "data": [[1, 2]], "groupingField": "id", "groupSize": 0}
            """)).GetArrayLength());
        await server.GetAsync("users/create", """{"userName": "ann", "password": "secret1", "description": "first"}""");
        Assert.Equal("first", await DescriptionAsync());
        await server.GetAsync("users/update_password", """{"userName": "ann", "description": "second"}""");
        Assert.Equal("second", await DescriptionAsync());

        async Task<string> DescriptionAsync() =>
            (await server.Grpc.SelectUserAsync(new() { User = new UserEntity { Name = "ann" } })).Results.Single().Description;
    }

    [Theory]
    [InlineData("collections/rename", """{"collectionName": "c", "newCollectionName": "c"}""", 1100, "name should be different")]
    [InlineData("collections/create", """{"collectionName": "nick", "dimension": 2}""", 1601, "[nick] conflicts with an existing alias")]
    [InlineData("collections/create", """{"collectionName": "d", "dimension": 2, "params": {"shardsNum": 4294967297}}""", 1801,
        "shardsNum")]
    [InlineData("collections/load", """{"collectionName": "none"}""", 100, "collection not found[database=default][collection=none]")]
    [InlineData("entities/query", """{"collectionName": "c", "filter": "id in {a}", "exprParams": {"a": ["\ud800"]}}""", 1100, "'a'")]
    [InlineData("entities/search", """{"collectionName": "c", "data": [[1, 2]], "searchParams": {"params": {"ef": "\ud800"}}}""", 1801,
        "can only accept json")]
    [InlineData("quotacenter/describe", "{}", 3000, "not supported")]
    public async Task Error_has_the_expected_code_and_words(string route, string body, int code, string words)
    {
        await server.GetAsync("collections/create", """{"collectionName": "c", "dimension": 2}""");
        await server.GetAsync("aliases/create", """{"collectionName": "c", "aliasName": "nick"}""");
        var answer = await server.AskAsync(route, body);
        Assert.Equal(code, Code(answer));
        Assert.Contains(words, answer.GetProperty("message").GetString(), StringComparison.Ordinal);
    }

    private static int Code(JsonElement answer) => answer.GetProperty("code").GetInt32();
}
