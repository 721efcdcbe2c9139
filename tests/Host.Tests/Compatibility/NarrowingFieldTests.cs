using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Host.Tests.Compatibility;

public sealed class NarrowingFieldTests(RestServer server) : IClassFixture<RestServer>
{
    private static readonly byte[] s_unknownField = [0xF8, 0x06, 1], s_unknownZero = [0xF8, 0x06, 0], s_emptyDatabase = [0x12, 0];

    [Fact]
    public async Task Unknown_protobuf_field_fails_a_destructive_request_but_not_a_lookup()
    {
        await server.GetAsync("collections/create", """{"collectionName": "c", "dimension": 2}""");
        var named = new DropCollectionRequest { CollectionName = "c" }.ToByteArray();
        var nested = new UpsertRequest { FieldOps = { Contracts.Wire.Schema.FieldPartialUpdateOp.Parser.ParseFrom(s_unknownField) } };
        foreach (var (rpc, request) in new[]
        {
            ("Upsert", nested.ToByteArray()), ("DropCollection", [.. named, .. s_unknownField]),
            ("DropCollection", [.. named, .. s_unknownZero]),
        })
        {
            Assert.Equal(StatusCode.InvalidArgument, (await Assert.ThrowsAsync<RpcException>(() => CallAsync(rpc, request))).StatusCode);
        }

        Assert.True(BoolResponse.Parser.ParseFrom(await CallAsync("HasCollection", [.. named, .. s_unknownField])).Value);
        await CallAsync("DropCollection", [.. s_emptyDatabase, .. named]);
        Assert.False(BoolResponse.Parser.ParseFrom(await CallAsync("HasCollection", named)).Value);
    }

    [Fact]
    public async Task Unknown_protobuf_field_fails_a_read_unless_it_is_empty()
    {
        await server.GetAsync("collections/create", """{"collectionName": "read", "dimension": 2}""");
        var query = new QueryRequest { CollectionName = "read", Expr = "id > 0" }.ToByteArray();
        var search = SearchRequest.Parser.ParseFrom(s_unknownField);
        search.Dsl = new string(' ', 200); // The length of the nested message then takes two bytes.
        foreach (var (rpc, request, message) in new[]
        {
            ("Search", search.ToByteArray(), "SearchRequest"), ("Query", [.. query, .. s_unknownField], "QueryRequest"),
            ("HybridSearch", s_unknownField, "HybridSearchRequest"),
            ("HybridSearch", new HybridSearchRequest { Requests = { search } }.ToByteArray(), "SearchRequest"),
        })
        {
            var error = await Assert.ThrowsAsync<RpcException>(() => CallAsync(rpc, request));
            Assert.Equal(StatusCode.InvalidArgument, error.StatusCode);
            Assert.Matches($"^{message} has a field .* number 111;", error.Status.Detail);
        }

        var answer = QueryResults.Parser.ParseFrom(await CallAsync("Query", [.. s_emptyDatabase, .. query, .. s_unknownZero]));
        Assert.Equal((0, "read"), (answer.Status.Code, answer.CollectionName));
    }

    [Fact]
    public async Task Unknown_protobuf_field_fails_the_drop_of_a_subscription()
    {
        var client = new SubscriptionService.SubscriptionServiceClient(server.Invoker);
        var request = DropSubscriptionRequest.Parser.ParseFrom(s_unknownField);
        var error = await Assert.ThrowsAsync<RpcException>(() => client.DropSubscriptionAsync(request).ResponseAsync);
        Assert.Contains("a field that this server does not know", error.Status.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("aliases", """ "aliasName": "a", "collectionName": """, "aliases")]
    [InlineData("indexes", """ "collectionName": "indexes", "indexName": "vector", "fieldName": """, "vector")]
    public async Task Object_is_dropped_only_from_the_named_owner(string kind, string members, string owner)
    {
        var named = $$"""{"collectionName": "{{kind}}"}""";
        await server.GetAsync("collections/create", $$"""{"collectionName": "{{kind}}", "dimension": 2}""");
        await server.GetAsync("collections/release", named);
        await server.GetAsync("aliases/create", $$"""{"collectionName": "{{kind}}", "aliasName": "{{kind[0]}}"}""");
        foreach (var (name, left) in new[] { ("id", 1), (owner, 0) })
        {
            await server.AskAsync($"{kind}/drop", $$"""{ {{members}} "{{name}}" }""");
            Assert.Equal(left, (await server.GetAsync($"{kind}/list", named)).GetArrayLength());
        }
    }

    private async Task<byte[]> CallAsync(string rpc, byte[] request)
    {
        var bytes = Marshallers.Create<byte[]>(b => b, b => b);
        var method = new Method<byte[], byte[]>(MethodType.Unary, MilvusService.Descriptor.FullName, rpc, bytes, bytes);
        return await server.Invoker.AsyncUnaryCall(method, null, default, request);
    }
}
