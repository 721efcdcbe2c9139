using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Host.Tests;

/// <summary>What the REST API refuses, with which code, and what the one line says.</summary>
public sealed class RestRefusalTests(RestServer server) : IClassFixture<RestServer>
{
    [Theory]
    [InlineData("entities/insert", "", 1801, "expected a JSON object, found nothing")]
    [InlineData("entities/insert", "[1]", 1801, "expected a JSON object, found an array")]
    [InlineData("entities/insert", """{"collectionName": "c"} x""", 1801, "'x' is invalid after a single JSON value")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [{"id": 1,}]}""", 1801, "trailing comma")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [{"id": 1, "vector": [1, 2], "\ud800": 1}]}""", 1804,
        @"data[0].\ud800: expected a key in valid UTF-8")]
    [InlineData("entities/insert", """{"collectionName": 5}""", 1801, "collectionName: expected a string, found 5")]
    [InlineData("entities/insert", """{"data": []}""", 1802, "expected collectionName")]
    [InlineData("entities/insert", """{"collectionName": "c"}""", 1802, "expected data")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": []}""", 1804, "expected at least one row")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [[1]]}""", 1804, "data[0]: expected an object, found an array")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [{"id": 1.5, "vector": [1, 2]}]}""", 1804,
        "data[0].id: expected a value of type Int64, found 1.5")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [{"id": 99999999999999999999, "vector": [1, 2]}]}""", 1804,
        "type Int64, found 99999999999999999999")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [{"id": 1, "vector": [1]}]}""", 1804,
        "data[0].vector: expected dim 2, found 1 numbers")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [{"id": 1, "vector": "1,2"}]}""", 1804,
        "data[0].vector: expected an array of numbers, found \"1,2\"")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [{"id": 1, "vector": [1, 1e99]}]}""", 1100, "finite")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [{"id": 1, "vector": [1, 2], "id": 2}]}""", 1804,
        "data[0].id occurs twice")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [{"id": 1}]}""", 1100, "field 'vector'")]
    [InlineData("entities/insert", """{"collectionName": "c", "data": [{"id": 1, "vector": [1, 2], "x": 1}]}""", 1804,
        "data[0].x: expected one of id, vector; the collection has no dynamic field")]
    [InlineData("entities/insert", """{"collectionName": "none", "data": [{"id": 1}]}""", 100, "can't find collection")]
    [InlineData("entities/query", """{"collectionName": "c", "filter": "id >"}""", 1100, "id >")]
    [InlineData("entities/query", """{"collectionName": "c", "limit": "3"}""", 1801, "limit: expected an integer, found \"3\"")]
    [InlineData("entities/query", """{"collectionName": "c", "outputFields": "id"}""", 1801,
        "outputFields: expected an array, found \"id\"")]
    [InlineData("entities/query", """{"collectionName": "c", "consistencyLevel": "strong"}""", 1801, "one of Strong, Session, Bounded")]
    [InlineData("entities/get", """{"collectionName": "c", "id": ["x"]}""", 1806, "id: expected a value of type Int64, found \"x\"")]
    [InlineData("entities/delete", """{"collectionName": "c"}""", 1802, "expected filter")]
    [InlineData("entities/search", """{"collectionName": "c"}""", 1802, "expected data")]
    [InlineData("entities/search", """{"collectionName": "c", "data": [[1]]}""", 1801, "data[0], for field 'vector': expected dim 2")]
    [InlineData("entities/search", """{"collectionName": "c", "data": [[1, 2]], "annsField": "v"}""", 1801,
        "annsField: expected one of vector")]
    [InlineData("entities/search", """{"collectionName": "c", "data": [[1, 2]], "limit": 99999}""", 1100, "topk [99999]")]
    [InlineData("entities/search", """{"collectionName": "c", "data": [[1, 2]], "searchParams": {"metricType": "L2"}}""", 1100, "metric")]
    [InlineData("entities/search", """{"collectionName": "c", "ids": [1]}""", 1100, "1 of 1 ids do not exist")]
    [InlineData("entities/search", """{"collectionName": "c", "ids": ["x"]}""", 1806, "id: expected a value of type Int64, found \"x\"")]
    [InlineData("entities/search", """{"collectionName": "c", "ids": [1], "data": [[1, 2]]}""", 1801, "expected no vectors with ids")]
    [InlineData("collections/create", """{"collectionName": "d"}""", 1802, "expected dimension, or a schema with fields")]
    [InlineData("collections/create", """{"collectionName": "d", "dimension": 1}""", 1100, "dim")]
    [InlineData("collections/create", """{"collectionName": "d", "schema": {"fields": [{"fieldName": "a", "dataType": "int"}]}}""", 1801,
        "schema.fields[0].dataType: expected one of")]
    [InlineData("collections/get_load_state", """{"collectionName": "none"}""", 100, "can't find collection")]
    [InlineData("collections/list", """{"dbName": "none"}""", 800, "database not found")]
    [InlineData("common/run_analyzer", """{"analyzerParams": "{}"}""", 1802, "expected text")]
    [InlineData("resource_groups/describe", """{"name": "own"}""", 300, "resource group not found")]
    [InlineData("resource_groups/create", """{"name": "own", "config": {"limits": {"node_num": 1}}}""", 303, "requests or limits")]
    [InlineData("resource_groups/alter", """{"resource_groups": {"own": 1}}""", 1801, "resource_groups.own: expected a JSON object")]
    [InlineData("resource_groups/transfer_replica", """{"collectionName": "c", "sourceRgName": "a", "targetRgName": "b"}""", 1802,
        "expected replicaNum")]
    [InlineData("file_resources/list", """{}""", 3000, "ListFileResources is not implemented by this server")]
    public async Task A_request_is_refused_with_its_code_and_a_line_that_says_why(string route, string json, int code, string reason)
    {
        await server.GetAsync("collections/create", """
            {"collectionName": "c", "dimension": 2, "params": {"enableDynamicField": false}}
            """);
        var answer = await server.AskAsync(route, json);
        Assert.Equal(code, answer.GetProperty("code").GetInt32());
        var message = answer.GetProperty("message").GetString()!;
        Assert.Contains(reason, message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', message);
    }

    [Fact]
    public async Task A_refusal_has_the_code_and_words_that_gRPC_has()
    {
        var grpc = (await server.Grpc.DescribeCollectionAsync(new DescribeCollectionRequest { CollectionName = "none" })).Status;
        Assert.Equal($$"""{"code":{{grpc.Code}},"message":"{{grpc.Reason}}"}""",
            (await server.AskAsync("collections/describe", """{"collectionName": "none"}""")).GetRawText());
    }

    [Theory]
    [InlineData("POST", "/v2/vectordb/collections/lsit", "application/json", HttpStatusCode.NotFound, "no such route")]
    [InlineData("GET", "/v2/vectordb/collections/list", "application/json", HttpStatusCode.MethodNotAllowed, "expected a POST, found GET")]
    [InlineData("GET", "/webui/", "application/json", HttpStatusCode.NotFound, "/v2/vectordb")]
    [InlineData("POST", "/milvus.proto.milvus.MilvusService/GetVersion", "application/json", HttpStatusCode.NotFound, "/v2/vectordb")]
    public async Task What_is_no_request_of_the_API_has_its_HTTP_status(
        string method, string path, string type, HttpStatusCode status, string reason)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), path);
        request.Content = new StringContent("{}", Encoding.UTF8, new MediaTypeHeaderValue(type));
        using var response = await server.Http.SendAsync(request);
        Assert.Equal(status, response.StatusCode);
        Assert.Contains(reason, Message(await response.Content.ReadAsStringAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_page_of_another_site_is_refused_and_gets_no_leave_unless_a_setting_names_it()
    {
        foreach (var method in new[] { HttpMethod.Post, HttpMethod.Options })
        {
            using var refused = await SendAsync(server.Http, server.Server, method, "http://example.org");
            Assert.Equal(HttpStatusCode.Forbidden, refused.StatusCode);
            Assert.DoesNotContain(refused.Headers, h => h.Key.StartsWith("Access-Control", StringComparison.OrdinalIgnoreCase));
        }

        var folder = new TemporaryFolder();
        await using (var open = await MiniMilvusServer.StartAsync(TestHost.In(folder.Path) with
        {
            RestOrigins = "https://a.example, http://example.org",
        }, default))
        {
            using var asked = await SendAsync(server.Http, open, HttpMethod.Options, "http://example.org");
            using var answered = await SendAsync(server.Http, open, HttpMethod.Post, "http://example.org");
            Assert.Equal((HttpStatusCode.NoContent, HttpStatusCode.OK), (asked.StatusCode, answered.StatusCode));
            Assert.Equal(["http://example.org"], asked.Headers.GetValues("Access-Control-Allow-Origin"));
            var allowedHeaders = asked.Headers.GetValues("Access-Control-Allow-Headers").Single().Split(", ");
            Assert.Contains("Authorization", allowedHeaders);
            Assert.Contains("Idempotency-Key", allowedHeaders);
            using var other = await SendAsync(server.Http, open, HttpMethod.Post, "http://example.com");
            Assert.Equal(HttpStatusCode.Forbidden, other.StatusCode);
        }

        folder.Delete();
    }

    [Fact]
    public async Task The_API_is_not_on_the_port_of_health_and_pages()
    {
        using var json = new StringContent("{}", new MediaTypeHeaderValue("application/json"));
        using var response = await server.Http.PostAsync($"http://{server.Server.HttpAddress}/v2/vectordb/collections/list", json);
        Assert.Equal(HttpStatusCode.NotFound, response.StatusCode);
    }

    private static async Task<HttpResponseMessage> SendAsync(HttpClient http, MiniMilvusServer to, HttpMethod method, string origin)
    {
        using var request = new HttpRequestMessage(method, $"http://{to.GrpcAddress}/v2/vectordb/collections/list");
        request.Content = new StringContent("{}", new MediaTypeHeaderValue("application/json"));
        request.Headers.Add("Origin", origin);
        if (method == HttpMethod.Options)
        {
            request.Headers.Add("Access-Control-Request-Method", "POST");
        }

        return await http.SendAsync(request);
    }

    private static string Message(string json) => JsonElement.Parse(json).GetProperty("message").GetString()!;
}
