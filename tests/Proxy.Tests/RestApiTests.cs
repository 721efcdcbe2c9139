using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Memory;
using MiniMilvus.Proxy.Rest;

namespace MiniMilvus.Proxy.Tests;

/// <summary>The bounds of a REST request: its size and its time.</summary>
public sealed class RestApiTests
{
    private const int BytesMax = 200;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_request_that_is_too_large_is_refused_whether_or_not_it_says_how_large_it_is(bool saysLength)
    {
        await using var world = new Harness();
        Assert.Equal((200, 0), Code(await AskAsync(world, "databases/list", "{}".PadRight(BytesMax), saysLength)));
        Assert.Equal((413, 1102), Code(await AskAsync(world, "databases/list", "{}".PadRight(BytesMax + 1), saysLength)));
    }

    [Fact]
    public async Task A_request_ends_when_the_time_that_it_asked_for_is_over()
    {
        await using var world = new Harness();
        Assert.Equal((200, 0), Code(await AskAsync(world, "collections/create", """{"collectionName": "c", "dimension": 2}""")));
        var asked = new TaskCompletionSource();
        world.Node.BeforeAnswer = ct =>
        {
            asked.TrySetResult();
            return Task.Delay(Timeout.Infinite, ct);
        };
        var answer = AskAsync(world, "entities/search", """{"collectionName": "c", "data": [[1, 1]]}""", timeout: "10");
        await asked.Task;
        world.Time.Advance(TimeSpan.FromSeconds(9));
        Assert.False(answer.IsCompleted);
        world.Time.Advance(TimeSpan.FromSeconds(1));
        var http = await answer;
        Assert.Equal((408, 1), Code(http));
        Assert.Contains("nothing was changed", Encoding.UTF8.GetString(((MemoryStream)http.Response.Body).ToArray()));
    }

    [Theory]
    [InlineData("entities/query", """ "filter": "id > 0" """)]
    [InlineData("entities/search", """ "data": [[1, 1]] """)]
    [InlineData("entities/hybrid_search", """ "search": [{"data": [[1, 1]]}], "rerank": {"strategy": "rrf"} """)]
    public async Task Read_of_a_Bounded_collection_covers_the_last_write_unless_it_names_the_level(string route, string members)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Wire.Create("c"));
        var written = (await world.Service.Insert(Wire.Rows("c", 1, 1), world.Call())).Timestamp;

        var named = $$"""{"collectionName": "c", "consistencyLevel": "Bounded", {{members}}}""";
        Assert.Equal((200, 0), Code(await AskAsync(world, route, named)));
        Assert.Equal((200, 0), Code(await AskAsync(world, route, $$"""{"collectionName": "c", {{members}}}""")));

        var guarantees = world.Node.Searches.Select(s => s.Point.Timestamp).Concat(world.Node.Retrieves.Select(r => r.Point.Timestamp));
        Assert.Equal([false, true], guarantees.Select(guarantee => guarantee.Value >= written));
    }

    [Theory]
    [InlineData("entities/query", """ "filter": "id > 0" """)]
    [InlineData("entities/search", """ "data": [[1, 1]] """)]
    [InlineData("entities/hybrid_search", """ "search": [{"data": [[1, 1]]}] """)]
    public async Task Read_waits_for_a_timestamp_that_this_proxy_has_not_seen(string route, string members)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Wire.Create("c"));
        var elsewhere = (await world.Coordinator.AllocateTimestampsAsync(1, default)).First;

        var body = $$"""{"collectionName": "c", "guaranteeTimestamp": "{{elsewhere.Value}}", {{members}}}""";
        Assert.Equal((200, 0), Code(await AskAsync(world, route, body)));

        var guarantees = world.Node.Searches.Select(s => s.Point.Timestamp).Concat(world.Node.Retrieves.Select(r => r.Point.Timestamp));
        Assert.True(guarantees.Single() >= elsewhere);
    }

    [Fact]
    public async Task New_collection_is_Strong()
    {
        await using var world = new Harness();
        Assert.Equal((200, 0), Code(await AskAsync(world, "collections/create", """{"collectionName": "c", "dimension": 2}""")));
        Assert.Equal(Core.Schema.ConsistencyLevel.Strong, (await world.Coordinator.FindAsync("default", "c")).Consistency);
    }

    [Fact]
    public async Task A_client_that_stops_reading_does_not_hold_its_answer_for_ever()
    {
        await using var world = new Harness();
        var rate = new ResponseRate();
        await AskAsync(world, "databases/list", "{}", rate: rate);
        Assert.True(rate.MinDataRate?.BytesPerSecond > 0);
    }

    [Theory]
    [InlineData("users/create", """{"userName": "ann", "password": 31415926}""", false)]
    [InlineData("users/update_password", """{"userName": "ann", "password": 31415926, "newPassword": "secret"}""", false)]
    [InlineData("users/update_password", """{"userName": "ann", "password": "secret", "newPassword": 31415926}""", false)]
    [InlineData("users/create", "\"{'password': '31415926'}\"", true)]
    public async Task Password_in_a_malformed_request_is_not_logged(string route, string json, bool isQuotedToSender)
    {
        await using var world = new Harness();
        var http = await AskAsync(world, route, json);
        Assert.Equal((200, 1801), Code(http));
        Assert.Contains(world.Lines.Lines, line => line.Text.Contains(route, StringComparison.Ordinal));
        Assert.DoesNotContain(world.Lines.Lines, line => line.Text.Contains("31415926", StringComparison.Ordinal));
        Assert.Equal(isQuotedToSender, ((MemoryStream)http.Response.Body).ToArray().AsSpan().IndexOf("31415926"u8) >= 0);
    }

    internal static (int Status, int Code) Code(HttpContext http) => (http.Response.StatusCode, JsonElement.Parse(
        ((MemoryStream)http.Response.Body).ToArray()).GetProperty("code").GetInt32());

    internal static async Task<HttpContext> AskAsync(
        Harness world, string route, string json, bool saysLength = true, string timeout = "", ResponseRate? rate = null,
        Action<HttpRequest>? edit = null)
    {
        var body = Encoding.UTF8.GetBytes(json);
        var http = new DefaultHttpContext();
        http.Request.Method = HttpMethods.Post;
        http.Request.Path = $"{RestApi.Path}/{route}";
        http.Request.ContentType = "application/json";
        http.Request.ContentLength = saysLength ? body.Length : null;
        http.Request.Headers["Request-Timeout"] = timeout;
        http.Request.Body = new MemoryStream(body);
        edit?.Invoke(http.Request);
        http.Response.Body = new MemoryStream();
        http.Features.Set<IHttpMinResponseDataRateFeature>(rate);
        using var loggers = LoggerFactory.Create(b => b.SetMinimumLevel(LogLevel.Trace).AddProvider(world.Lines));
        var api = new RestApi(world.Service, null, MessageRoom.Unbounded, BytesMax, world.Time, loggers.CreateLogger<RestApi>());
        await api.InvokeAsync(http);
        return http;
    }

    /// <summary>The server sets none for its streams.</summary>
    internal sealed class ResponseRate : IHttpMinResponseDataRateFeature
    {
        public MinDataRate? MinDataRate { get; set; }
    }
}
