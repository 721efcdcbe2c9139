using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using Grpc.Core;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>Sends each operation once to one proxy, over gRPC or REST. All reads are Strong.</summary>
internal sealed class ChaosClient(string name, Uri proxy, bool usesRest) : IDisposable
{
    public const string Collection = "chaos";
    private const int Dimension = 4;
    private const int NotReadyCode = 1, NotFullyLoadedCode = 103, StartingCode = 503;

    /// <summary>Longer than the proxy's append timeout, so that the history contains the proxy's own verdicts.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(20);

    private readonly MilvusClient _grpc =
        new(proxy, new MilvusClientOptions { Retry = MilvusRetryPolicy.None, DefaultTimeout = s_timeout });
    private readonly HttpClient _rest = new() { BaseAddress = proxy, Timeout = s_timeout };

    public string Name => name;

    public Uri Proxy => proxy;

    public static async Task CreateCollectionAsync(Uri proxy)
    {
        using var client = new MilvusClient(proxy);
        FieldSchema[] fields =
        [
            FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.Create<long>("version"),
            FieldSchema.CreateFloatVector("vector", Dimension),
        ];
        var collection = await client.CreateCollectionAsync(Collection, fields, shardsNum: 2);
        await collection.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2);
        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync();
    }

    /// <returns>The operation with its outcome and result.</returns>
    public async Task<Operation> SendAsync(Operation operation)
    {
        try
        {
            return await (usesRest ? SendRestAsync(operation) : SendGrpcAsync(operation));
        }
        catch (MilvusException e)
        {
            var outcome = e.IsRetriable ? Outcome.Rejected : e.IsOutcomeUnknown ? Outcome.Unknown : Outcome.Unexpected;
            return operation with { Outcome = outcome, Error = e.Message };
        }
        catch (Exception e)
            when (e is RpcException or HttpRequestException or SocketException or OperationCanceledException or TimeoutException)
        {
            return operation with { Outcome = Outcome.Unknown, Error = e is RpcException rpc ? $"gRPC {rpc.StatusCode}" : e.Message };
        }
    }

    public void Dispose()
    {
        _grpc.Dispose();
        _rest.Dispose();
    }

    private static float[] VectorOf(long key) => [key % 17, key % 13, key % 11, key % 7];

    private static string FilterOf(Operation o) =>
        o.IsWrite ? $"id in [{string.Join(", ", o.Keys)}]" : $"id >= {o.Keys[0]} and id <= {o.Keys[^1]}";

    private async Task<Operation> SendGrpcAsync(Operation o)
    {
        var collection = _grpc.GetCollection(Collection);
        switch (o.Verb)
        {
            case Verb.Count:
                return o with { Count = await collection.CountAsync(FilterOf(o), ConsistencyLevel.Strong) };
            case Verb.Query:
                var fields = await collection.QueryAsync(
                    FilterOf(o), new QueryParameters { OutputFields = { "id", "version" }, ConsistencyLevel = ConsistencyLevel.Strong });
                return o with { Rows = [.. fields.Column<long>("id").Data.Zip(fields.Column<long>("version").Data)] };
            case Verb.Delete:
                await collection.DeleteAsync(FilterOf(o));
                return o;
            default:
                FieldData[] rows =
                [
                    FieldData.Create<long>("id", o.Keys), FieldData.Create<long>("version", [.. o.Keys.Select(_ => o.Version)]),
                    FieldData.CreateFloatVector("vector", (float[])[.. o.Keys.SelectMany(VectorOf)], Dimension),
                ];
                await (o.Verb == Verb.Insert ? collection.InsertAsync(rows) : collection.UpsertAsync(rows));
                return o;
        }
    }

    private async Task<Operation> SendRestAsync(Operation o)
    {
        switch (o.Verb)
        {
            case Verb.Count:
                return o with { Count = (await QueryAsync("count(*)"))[0].GetProperty("count(*)").GetInt64() };
            case Verb.Query:
                var rows = (await QueryAsync("id", "version")).EnumerateArray();
                return o with { Rows = [.. rows.Select(row => (row.GetProperty("id").GetInt64(), row.GetProperty("version").GetInt64()))] };
            case Verb.Delete:
                await PostAsync("delete", new { collectionName = Collection, filter = FilterOf(o) });
                return o;
            default:
                var data = o.Keys.Select(id => new { id, version = o.Version, vector = VectorOf(id) });
                await PostAsync(o.Verb == Verb.Insert ? "insert" : "upsert", new { collectionName = Collection, data });
                return o;
        }

        Task<JsonElement> QueryAsync(params string[] outputFields) => PostAsync("query",
            new { collectionName = Collection, filter = FilterOf(o), outputFields, limit = 2 * o.Keys.Count, consistencyLevel = "Strong" });
    }

    private async Task<JsonElement> PostAsync(string action, object body)
    {
        using var response = await _rest.PostAsJsonAsync($"/v2/vectordb/entities/{action}", body);
        var text = await response.Content.ReadAsStringAsync();
        if (!text.StartsWith('{'))
        {
            throw new HttpRequestException($"HTTP {(int)response.StatusCode}: {text}");
        }

        // REST has no retriable flag, so it follows from the code.
        var reply = JsonSerializer.Deserialize<JsonElement>(text);
        var code = reply.GetProperty("code").GetInt32();
        return code == 0 ? reply.GetProperty("data")
            : throw new MilvusException(
                code, reply.GetProperty("message").GetString()!, code is NotReadyCode or NotFullyLoadedCode or StartingCode);
    }
}
