using System.Collections.Concurrent;
using System.Globalization;
using MiniMilvus.Client;
using MiniMilvus.Launcher;

namespace MiniMilvus.Experiments;

/// <summary>Any server that speaks the Milvus protocol, with one connection for writes and another for reads.</summary>
internal class Server(string address, string? folder = null) : Target(folder)
{
    private static readonly HttpClient s_http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeLimit };

    private static readonly Dictionary<string, string> s_gauges = new()
    {
        ["minimilvus_querynode_rows_waiting_for_graph"] = "unindexed_rows",
        ["minimilvus_querynode_growing_rows"] = "growing_rows",
        ["minimilvus_querynode_deleted_rows"] = "deleted_rows",
        ["minimilvus_querynode_graph_insertions"] = "graph_insertions",
        ["minimilvus_datanode_graph_insertions"] = "graph_insertions",
        ["milvus_datanode_flush_req_count"] = "seals",
        ["dotnet_jit_compiled_methods"] = "compiled_methods",
    };

    private readonly ConcurrentDictionary<string, Table> _tables = [];
    private string[] _command = [];
    private string? _buildName;

    public MilvusClient Writer { get; private set; } = Connect(address);

    public MilvusClient Reader { get; private set; } = Connect(address);

    /// <summary>The /metrics page of a MiniMilvus.</summary>
    public Uri? Metrics { get; set; }

    protected string Address { get; set; } = address;

    /// <summary>Retries would hide the outages that the experiments measure. The timeout ends a trial whose server hangs.</summary>
    public static MilvusClient Connect(string address) =>
        MilvusClient.FromEnvironment(address, new MilvusClientOptions { Retry = MilvusRetryPolicy.None });

    public static Server Of(ServerBuild build, string folder, IEnumerable<KeyValuePair<string, string>> settings)
    {
        var (grpc, http) = (ReservedPorts.Take(), ReservedPorts.Take());

        // The server reads this file from its working directory. Arguments would show secrets to other users.
        File.WriteAllText(Path.Combine(folder, "appsettings.json"), System.Text.Json.JsonSerializer.Serialize(settings.ToDictionary()));
        return new($"127.0.0.1:{grpc}", folder)
        {
            _command = [.. ServerProgram.Command(build.Path), "run", "--data", "data", "--grpc-port", $"{grpc}", "--http-port", $"{http}"],
            _buildName = build.Name,
            Metrics = new($"http://127.0.0.1:{http}/metrics"),
        };
    }

    /// <summary>Opens new connections. A gRPC channel whose server was down waits a second or more before it tries again.</summary>
    public void Reconnect()
    {
        var (writer, reader) = (Writer, Reader);
        (Writer, Reader) = (Connect(Address), Connect(Address));
        writer.Dispose();
        reader.Dispose();
    }

    public override Task CreateAsync(Table table, CancellationToken ct) => CreateAsync(table, new(), ct);

    /// <param name="schema">Further fields. The output of a function gets a BM25 index.</param>
    /// <param name="shards">Applies unless the run has <c>--shards</c>.</param>
    public async Task CreateAsync(Table table, CollectionSchema schema, CancellationToken ct, int shards = 1)
    {
        if (!schema.Fields.Any(field => field.IsPrimaryKey))
        {
            schema.Fields.Add(FieldSchema.Create<long>("id", isPrimaryKey: true));
        }

        schema.Fields.Add(FieldSchema.CreateFloatVector("vector", table.Dimension));
        shards = Run.Options.GetValueOrDefault(Experiment.ShardsOption)?[0] ?? shards;
        var created = await Writer.CreateCollectionAsync(table.Name, schema, shardsNum: shards, cancellationToken: ct);
        var parameters = table.Index.Parameters.ToDictionary(p => p.Key, p => $"{p.Value}");
        await created.CreateIndexAsync("vector", table.Index.Type, table.Metric, extraParams: parameters, cancellationToken: ct);
        foreach (var field in schema.Functions.SelectMany(function => function.OutputFieldNames))
        {
            await created.CreateIndexAsync(field, IndexType.SparseInvertedIndex, SimilarityMetricType.Bm25, cancellationToken: ct);
        }

        await created.LoadAsync(ct);
        await WaitForLoadAsync(_tables[table.Name] = table, ct);
    }

    public override async Task LoadAsync(Table table, int rows, Func<long, float[]> vectorOf, CancellationToken ct)
    {
        await base.LoadAsync(table, rows, vectorOf, ct);
        await IndexAsync(table, ct);
    }

    /// <summary>Flushes a table, and returns when searches use its index files.</summary>
    public async Task IndexAsync(Table table, CancellationToken ct)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(ct);
        timeout.CancelAfter(TimeSpan.FromHours(1));
        await Writer.GetCollection(table.Name).FlushAsync(cancellationToken: ct);
        await Writer.GetCollection(table.Name).WaitForIndexBuildAsync("vector", timeout: TimeSpan.FromHours(1), cancellationToken: ct);
        while (Folder is not null && _tables.Count == 1 && (await ObserveAsync(ct)).GetValueOrDefault("growing_rows") > 0)
        {
            await Task.Delay(5 * PollInterval, timeout.Token);
        }
    }

    public override async Task<ulong> WriteAsync(Table table, long[] keys, float[][] vectors, bool mayExist, CancellationToken ct)
    {
        var to = Writer.GetCollection(table.Name);
        FieldData[] rows =
            [FieldData.Create("id", keys), FieldData.CreateFloatVector("vector", Array.ConvertAll(vectors, v => (ReadOnlyMemory<float>)v))];
        return (await (mayExist ? to.UpsertAsync(rows, cancellationToken: ct) : to.InsertAsync(rows, cancellationToken: ct))).Timestamp;
    }

    public override async Task<ulong> DeleteAsync(Table table, long[] keys, CancellationToken ct) =>
        (await Writer.GetCollection(table.Name).DeleteAsync($"id in [{string.Join(',', keys)}]", cancellationToken: ct)).Timestamp;

    public override async Task<IReadOnlyList<long>> SearchAsync(Table table, float[] query, SearchOptions options, CancellationToken ct)
    {
        var parameters = new SearchParameters
        {
            ConsistencyLevel = options.Level,
            GuaranteeTimestamp = options.Level == ConsistencyLevel.Session ? options.WrittenAt : null,
            ExtraParameters = { ["ef"] = $"{options.Ef}" },
        };
        var found = await Reader.GetCollection(table.Name)
            .SearchAsync<float>("vector", [query], table.Metric, options.Limit, parameters, ct);
        return found.Ids.LongIds ?? [];
    }

    public override async Task<Dictionary<long, float[]>> ReadAsync(Table table, long[] keys, bool withVectors, CancellationToken ct)
    {
        var parameters = new QueryParameters { OutputFields = ["id", "vector"], ConsistencyLevel = ConsistencyLevel.Strong };
        var page = await Reader.GetCollection(table.Name).QueryAsync($"id >= {keys[0]} and id <= {keys[^1]}", parameters, ct);
        var vectors = page.OfType<FloatVectorFieldData>().SingleOrDefault();
        return page.Column<long>("id").Data.Index().DistinctBy(r => r.Item).ToDictionary(r => r.Item, r => vectors![r.Index].ToArray());
    }

    public override Task<long> CountAsync(Table table, CancellationToken ct) =>
        Reader.GetCollection(table.Name).CountAsync(consistencyLevel: ConsistencyLevel.Strong, cancellationToken: ct);

    public override Task DropAsync(Table table, CancellationToken ct)
    {
        _tables.TryRemove(table.Name, out _);
        return Writer.GetCollection(table.Name).DropAsync(ct);
    }

    public override async Task<Dictionary<string, double>> ObserveAsync(CancellationToken ct) =>
        (Metrics is null ? "" : await s_http.GetStringAsync(Metrics, ct)).Split('\n').Select(line => line.Split(' ', '{'))
            .Where(words => s_gauges.ContainsKey(words[0]))
            .AggregateBy(words => s_gauges[words[0]], 0.0, (sum, words) => sum + double.Parse(words[^1], CultureInfo.InvariantCulture))
            .Concat(await base.ObserveAsync(ct)).ToDictionary();

    public override ValueTask DisposeAsync()
    {
        Writer.Dispose();
        Reader.Dispose();
        return base.DisposeAsync();
    }

    protected override Task<string[]> PrepareAsync(string folder, CancellationToken ct) => Task.FromResult(_command);

    protected override async Task ConnectAsync(CancellationToken ct)
    {
        Reconnect();
        var version = await Reader.GetVersionAsync(ct);
        (Name, Configuration) = Folder is null
            ? ($"Milvus API {version}", "logs every write, syncing unknown")
            : ("MiniMilvus", $"{_buildName}; quantized graph, reranked in float32; syncs every write");
        await Reader.ListCollectionsAsync(ct);
        await Task.WhenAll(_tables.Values.Select(table => WaitForLoadAsync(table, ct)));
    }

    private Task WaitForLoadAsync(Table table, CancellationToken ct) =>
        Writer.GetCollection(table.Name).WaitForCollectionLoadAsync(PollInterval, TimeLimit, cancellationToken: ct);
}
