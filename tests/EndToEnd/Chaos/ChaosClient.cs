using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using Grpc.Core;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>Sends each operation once to one proxy, over gRPC or REST.</summary>
internal sealed class ChaosClient(string name, Uri proxy, bool usesRest, Target? target = null) : IDisposable
{
    public const string Collection = "chaos";
    public const int Shards = 2;
    private const int Dimension = 4;
    private const int NotReadyCode = 1, CollectionNotFoundCode = 100, NotFullyLoadedCode = 103, StartingCode = 503;
    private const int NotAuthenticatedCode = 1800;

    /// <summary>Longer than the proxy's append timeout, so that the history contains the proxy's own verdicts.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(20);

    private readonly MilvusClient _grpc = Connect(proxy, target?.Login);
    private readonly HttpClient _rest = new() { BaseAddress = proxy, Timeout = s_timeout };

    public string Name => name;

    public Uri Proxy => proxy;

    /// <returns>A gRPC client and a REST client.</returns>
    public static ChaosClient[] ForBothProtocols(Target target, int proxy, string role) =>
    [
        new($"gRPC {role} at proxy-{proxy + 1}", target.Proxies[proxy], usesRest: false, target),
        new($"REST {role} at proxy-{proxy + 1}", target.Proxies[proxy], usesRest: true, target),
    ];

    public static bool IsCollectionNotFound(string error) => error.EndsWith($"(code {CollectionNotFoundCode})", StringComparison.Ordinal);

    public async Task CreateCollectionAsync(string collectionName = Collection, int shards = Shards)
    {
        using var client = new MilvusClient(proxy, target?.Login?.User, target?.Login?.Password);
        FieldSchema[] fields =
        [
            FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.Create<long>("version"),
            FieldSchema.CreateFloatVector("vector", Dimension),
        ];
        var collection = await client.CreateCollectionAsync(collectionName, fields, shardsNum: shards);
        await collection.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2);
        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync();
    }

    public Task FlushAsync() => _grpc.GetCollection(Collection).FlushAsync(timeout: s_timeout);

    /// <returns>The operation with its outcome and result.</returns>
    public async Task<Operation> SendAsync(Operation operation, string collectionName = Collection)
    {
        var process = target?.ProcessAt(proxy);
        var (outcome, error) = await TryAsync(
            async () => operation = await (usesRest ? SendRestAsync(operation, collectionName) : SendGrpcAsync(operation, collectionName)));
        process = process == target?.ProcessAt(proxy) ? process : null;
        return operation with { Outcome = outcome, Error = error, UsesRest = usesRest, Process = process };
    }

    public async Task<(Outcome Outcome, string Error)> TryAsync(Func<Task> request)
    {
        try
        {
            await request();
            return (Outcome.Succeeded, "");
        }
        catch (MilvusException e)
        {
            return (e.IsRetriable ? Outcome.Rejected : e.IsOutcomeUnknown ? Outcome.Unknown : Outcome.Unexpected, e.Message);
        }
        catch (RpcException e)
        {
            var isDenied = e.StatusCode is StatusCode.Unauthenticated or StatusCode.PermissionDenied;
            return (isDenied ? Outcome.Unexpected : Outcome.Unknown, $"gRPC {e.StatusCode}");
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException or TimeoutException)
        {
            return (Outcome.Unknown, e.Message);
        }
    }

    /// <returns>Whether the proxy accepts the credentials.</returns>
    public async Task<bool> LogInAsync(Credentials login)
    {
        try
        {
            using var client = usesRest ? null : Connect(proxy, login);
            await (client is null ? PostAsync("users/describe", new { userName = login.User }, login) : (Task)client.GetVersionAsync());
            return true;
        }
        catch (Exception e) when (e is RpcException { StatusCode: StatusCode.Unauthenticated }
            or MilvusException { ErrorCode: NotAuthenticatedCode })
        {
            return false;
        }
    }

    public async Task<JsonElement> PostAsync(string route, object body, Credentials? login = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/v2/vectordb/{route}") { Content = JsonContent.Create(body) };
        request.Headers.Authorization = (login ?? target?.Login) is var (user, password) ? new("Bearer", $"{user}:{password}") : null;
        using var response = await _rest.SendAsync(request);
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

    public void Dispose()
    {
        _grpc.Dispose();
        _rest.Dispose();
    }

    private static MilvusClient Connect(Uri proxy, Credentials? login) => new(proxy, new MilvusClientOptions
    {
        Username = login?.User,
        Password = login?.Password,
        Retry = MilvusRetryPolicy.None,
        DefaultTimeout = s_timeout,
    });

    private static float[] VectorOf(long key) => [key % 17, key % 13, key % 11, key % 7];

    private static string FilterOf(Operation o) =>
        o.IsWrite ? $"id in [{string.Join(", ", o.Keys)}]" : $"id >= {o.Keys[0]} and id <= {o.Keys[^1]}";

    private async Task<Operation> SendGrpcAsync(Operation o, string collectionName)
    {
        var collection = _grpc.GetCollection(collectionName);
        switch (o.Verb)
        {
            case Verb.Count:
                return o with { Count = await collection.CountAsync(FilterOf(o), o.Level) };
            case Verb.Query:
                var fields = await collection.QueryAsync(
                    FilterOf(o), new QueryParameters { OutputFields = { "id", "version" }, ConsistencyLevel = o.Level });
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

    private async Task<Operation> SendRestAsync(Operation o, string collectionName)
    {
        var consistencyLevel = o.Level == ConsistencyLevel.BoundedStaleness ? "Bounded" : o.Level.ToString();
        switch (o.Verb)
        {
            case Verb.Count:
                return o with { Count = (await QueryAsync("count(*)"))[0].GetProperty("count(*)").GetInt64() };
            case Verb.Query:
                var rows = (await QueryAsync("id", "version")).EnumerateArray();
                return o with { Rows = [.. rows.Select(row => (row.GetProperty("id").GetInt64(), row.GetProperty("version").GetInt64()))] };
            case Verb.Delete:
                await PostAsync("entities/delete", new { collectionName, filter = FilterOf(o) });
                return o;
            default:
                var data = o.Keys.Select(id => new { id, version = o.Version, vector = VectorOf(id) });
                await PostAsync(o.Verb == Verb.Insert ? "entities/insert" : "entities/upsert", new { collectionName, data });
                return o;
        }

        Task<JsonElement> QueryAsync(params string[] outputFields) => PostAsync(
            "entities/query", new { collectionName, filter = FilterOf(o), outputFields, limit = 2 * o.Keys.Count, consistencyLevel });
    }
}
