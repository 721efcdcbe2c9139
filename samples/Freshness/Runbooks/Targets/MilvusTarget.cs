using System.Globalization;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>MiniMilvus or Milvus, with the default parameters of its HNSW index. All reads are Strong.</summary>
internal sealed class MilvusTarget(TargetSpec spec, VectorSet data, int ef, string folder) : Target
{
    private static readonly Dictionary<string, string> s_gauges = new()
    {
        ["minimilvus_querynode_rows_waiting_for_graph"] = "unindexed_rows",
        ["minimilvus_querynode_deleted_rows"] = "deleted_rows",
        ["minimilvus_querynode_graph_insertions"] = "graph_insertions",
        ["minimilvus_datanode_graph_insertions"] = "graph_insertions",
        ["milvus_datanode_flush_req_count"] = "seals",
        ["dotnet_jit_compiled_methods"] = "compiled_methods",
    };

    private readonly HttpClient _http = new() { Timeout = TimeLimit };
    private Server? _server;
    private Uri? _metrics = spec.Metrics;

    private MilvusCollection Writer => _server!.Writer.GetCollection(Name!);

    private MilvusCollection Reader => _server!.Reader.GetCollection(Name!);

    public override async Task OpenAsync(CancellationToken ct)
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        var address = spec.Address?.OriginalString;
        if (address is null)
        {
            var process = Start(folder, [.. spec.Command, "run", "--data", folder, "--grpc-port", "0", "--http-port", "0"]);
            (address, var http) = await process.WaitForAddressesAsync(TimeLimit, ct);
            (_metrics, IsDurable, Durability) = (new($"http://{http}/metrics"), true, "syncs every write");
        }
        else
        {
            Durability = "logs every write, syncing unknown";
        }

        _server = new Server(address);
        Description = $"Milvus API {await _server.Reader.GetVersionAsync(ct)}, HNSW with default parameters, Strong reads";
        await (Name is null ? Task.CompletedTask : WaitForLoadAsync(ct));
    }

    public override async Task ResetAsync(CancellationToken ct)
    {
        await base.ResetAsync(ct);
        await _server!.Writer.CreateCollectionAsync(
            Name!, [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", data.Dimension)],
            cancellationToken: ct);
        await Writer.CreateIndexAsync("vector", IndexType.Hnsw, data.Metric, cancellationToken: ct);
        await Writer.LoadAsync(ct);
        await WaitForLoadAsync(ct);
    }

    public override Task WriteAsync(int[] keys, float[][] vectors, bool mayExist, CancellationToken ct)
    {
        FieldData[] columns =
        [
            FieldData.Create("id", Array.ConvertAll(keys, key => (long)key)),
            FieldData.CreateFloatVector("vector", Array.ConvertAll(vectors, vector => new ReadOnlyMemory<float>(vector))),
        ];
        return mayExist ? Writer.UpsertAsync(columns, cancellationToken: ct) : Writer.InsertAsync(columns, cancellationToken: ct);
    }

    public override Task DeleteAsync(int[] keys, CancellationToken ct) =>
        Writer.DeleteAsync($"id in [{string.Join(',', keys)}]", cancellationToken: ct);

    public override async Task<IReadOnlyList<long>> SearchAsync(float[] query, CancellationToken ct)
    {
        var parameters = new SearchParameters { ConsistencyLevel = ConsistencyLevel.Strong, ExtraParameters = { ["ef"] = $"{ef}" } };
        var found = await Reader.SearchAsync("vector", [new ReadOnlyMemory<float>(query)], data.Metric, Scorer.K, parameters, ct);
        return found.Ids.LongIds ?? [];
    }

    public override Task<long> CountAsync(CancellationToken ct) =>
        Reader.CountAsync(consistencyLevel: ConsistencyLevel.Strong, cancellationToken: ct);

    public override async Task<Dictionary<int, float[]>> ReadAsync(int[] keys, bool withVectors, CancellationToken ct)
    {
        var parameters = new QueryParameters
        {
            OutputFields = withVectors ? ["id", "vector"] : ["id"], ConsistencyLevel = ConsistencyLevel.Strong,
        };
        var page = await Reader.QueryAsync($"id >= {keys[0]} and id <= {keys[^1]}", parameters, ct);
        var vectors = page.OfType<FloatVectorFieldData>().SingleOrDefault();
        return page.Column<long>("id").Data.Index().ToDictionary(row => (int)row.Item, row => vectors?[row.Index].ToArray() ?? []);
    }

    public override async Task<List<(string Metric, double Value)>> ObserveAsync(CancellationToken ct)
    {
        var text = _metrics is null ? "" : await _http.GetStringAsync(_metrics, ct);
        var gauges = text.Split('\n').Select(line => line.Split(' ', '{')).Where(words => s_gauges.ContainsKey(words[0]))
            .GroupBy(words => s_gauges[words[0]], words => double.Parse(words[^1], CultureInfo.InvariantCulture))
            .Select(values => (values.Key, values.Sum()));
        return [.. await base.ObserveAsync(ct), .. gauges];
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        _http.Dispose();
    }

    protected override Task DropAsync(CancellationToken ct) => Writer.DropAsync(ct);

    private Task WaitForLoadAsync(CancellationToken ct) =>
        Writer.WaitForCollectionLoadAsync(TimeSpan.FromMilliseconds(20), TimeLimit, cancellationToken: ct);
}
