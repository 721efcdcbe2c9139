using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using MiniMilvus.Launcher;

namespace MiniMilvus.Experiments;

/// <summary>A single-node Chroma server with its default settings.</summary>
internal sealed class ChromaTarget(string folder) : Target(folder)
{
    private const string Collections = "tenants/default_tenant/databases/default_database/collections";

    private readonly ConcurrentDictionary<string, string> _paths = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new($"http://127.0.0.1:{ReservedPorts.Take()}/api/v2/"),
        Timeout = TimeLimit,
    };

    public static string Program => TargetSpec.Find("chroma", "chromadb");

    /// <summary>Chroma recommends the largest batches that it accepts, and indexes each on all cores before it responds.</summary>
    public int BatchRows { get; private set; }

    public override double VectorError => 1e-5;

    public override async Task CreateAsync(Table table, CancellationToken ct)
    {
        var (space, index) = ($"{table.Metric}".ToLowerInvariant(), table.Index.Parameters);
        var hnsw = new { space, max_neighbors = index["M"], ef_construction = index["efConstruction"], ef_search = table.Index.Ef };
        var created = await PostAsync(null, "", new { name = table.Name, configuration = new { hnsw } }, ct);
        _paths[table.Name] = $"{Collections}/{created.GetProperty("id")}";
    }

    public override Task LoadAsync(Table table, int rows, Func<long, float[]> vectorOf, CancellationToken ct) =>
        InBatchesAsync(0, rows, BatchRows, inFlight: 1, keys => WriteAsync(table, keys, [.. keys.Select(vectorOf)], mayExist: false, ct));

    public override async Task<ulong> WriteAsync(Table table, long[] keys, float[][] vectors, bool mayExist, CancellationToken ct)
    {
        await PostAsync(table, mayExist ? "upsert" : "add", new { ids = Ids(keys), embeddings = vectors.Select(Bytes) }, ct);
        return 0;
    }

    public override async Task<ulong> DeleteAsync(Table table, long[] keys, CancellationToken ct)
    {
        await PostAsync(table, "delete", new { ids = Ids(keys) }, ct);
        return 0;
    }

    /// <summary>Chroma ignores a new ef_search until it restarts. Asking for ef results widens the search too.</summary>
    public override async Task<IReadOnlyList<long>> SearchAsync(Table table, float[] query, SearchOptions options, CancellationToken ct)
    {
        var results = options.Ef > table.Index.Ef ? options.Ef : options.Limit;
        var found = await PostAsync(table, "query", new { query_embeddings = new[] { query }, n_results = results, include = Ids([]) }, ct);
        return [.. KeysOf(found.GetProperty("ids")[0]).Take(options.Limit)];
    }

    public override async Task<Dictionary<long, float[]>> ReadAsync(Table table, long[] keys, bool withVectors, CancellationToken ct)
    {
        var found = await PostAsync(table, "get", new { ids = Ids(keys), include = (string[])(withVectors ? ["embeddings"] : []) }, ct);
        var vectors = found.GetProperty("embeddings").Deserialize<float[][]>();
        return KeysOf(found.GetProperty("ids")).Index().ToDictionary(row => row.Item, row => vectors?[row.Index] ?? []);
    }

    public override async Task<long> CountAsync(Table table, CancellationToken ct) =>
        long.Parse(await _http.GetStringAsync($"{_paths[table.Name]}/count", ct), CultureInfo.InvariantCulture);

    public override async Task DropAsync(Table table, CancellationToken ct) =>
        (await _http.DeleteAsync($"{Collections}/{table.Name}", ct)).EnsureSuccessStatusCode().Dispose();

    public override ValueTask DisposeAsync()
    {
        _http.Dispose();
        return base.DisposeAsync();
    }

    public static IEnumerable<string> Ids(long[] keys) => keys.Select(key => $"{key}");

    public static byte[] Bytes(float[] vector) => MemoryMarshal.AsBytes(vector.AsSpan()).ToArray();

    public static IEnumerable<long> KeysOf(JsonElement ids) => ids.EnumerateArray().Select(id => id.GetString()!).Select(long.Parse);

    public async Task<JsonElement> PostAsync(Table? table, string verb, object body, CancellationToken ct)
    {
        using var content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(body));
        content.Headers.ContentType = new("application/json");
        using var response = await _http.PostAsync(table is null ? Collections : $"{_paths[table.Name]}/{verb}", content, ct);
        var text = await response.Content.ReadAsStringAsync(ct);
        return response.IsSuccessStatusCode ? JsonElement.Parse(text) : throw new InvalidOperationException($"Chroma answered {text}");
    }

    protected override Task<string[]> PrepareAsync(string folder, CancellationToken ct) => Task.FromResult<string[]>(
    [
        "env", "ANONYMIZED_TELEMETRY=False", Program, "run", "--path", ".", "--host", "127.0.0.1", "--port", $"{_http.BaseAddress!.Port}",
    ]);

    protected override async Task ConnectAsync(CancellationToken ct)
    {
        BatchRows = JsonElement.Parse(await _http.GetStringAsync("pre-flight-checks", ct)).GetProperty("max_batch_size").GetInt32();

        // The server reports only the version of its API.
        Name = Name.Length > 0 ? Name : $"Chroma (command line {(await RunToolAsync(Program, "--version")).Split(' ')[^1]})";
        Configuration = "float32; commits every write to SQLite";
    }
}
