using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using MiniMilvus.Benchmarks.Peers;
using MiniMilvus.Launcher;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>
/// A single-node Chroma server. It ignores a change of ef_search until it restarts, so a search asks for ef results, which widens the beam
/// to ef, and keeps the first k. The cost to Chroma is the additional ids in the response.
/// </summary>
internal sealed class ChromaServer(PeerProcess process, HttpClient http) : IDocumentServer
{
    private const string Collections = "tenants/default_tenant/databases/default_database/collections";
    private string _collection = "";

    /// <summary>The server reports only the version of its API.</summary>
    public string Name => "Chroma";

    public string Configuration => "float32; every insert is committed to SQLite; HTTP with JSON";

    public int ProcessId => process.Id;

    /// <summary>Documents use one ef, which reaches the recall, because asking for more results would also return their text.</summary>
    public IReadOnlyList<string> Plans => ["40"];

    public static async Task<IVectorServer> StartAsync(string program, string folder)
    {
        var port = ReservedPorts.Take();
        var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://127.0.0.1:{port}/api/v2/") };
        string[] command =
            ["env", "ANONYMIZED_TELEMETRY=False", program, "run", "--path", "chroma", "--host", "127.0.0.1", "--port", $"{port}"];
        return new ChromaServer(await PeerProcess.StartAsync(folder, "TERM", command, () => http.GetStringAsync("heartbeat")), http);
    }

    public Task LoadAsync(Dataset data) => LoadAsync(data, null);

    public Task LoadAsync(Documents documents) => LoadAsync(documents.Vectors, documents);

    public async Task ReplaceAsync(Documents documents, int file)
    {
        using var deleted = await PostAsync($"{_collection}/delete", Json(new { where = new { source = Documents.SourceOf(file) } }));
        await AddAsync(documents.Vectors, documents, Documents.RowsOf(file));
    }

    public Task<Func<int, Task<(int Id, string Text)[]>>> PrepareAsync(Documents documents, DocumentFilter filter, string plan) =>
        Task.FromResult<Func<int, Task<(int Id, string Text)[]>>>(async query =>
        {
            var condition = new Dictionary<string, object> { [filter.IsRange ? "$gte" : "$eq"] = filter.ConstantOf(query) };
            using var found = await PostAsync($"{_collection}/query", Json(new
            {
                query_embeddings = new[] { documents.Vectors.Query(query) },
                n_results = Documents.K,
                include = (string[])["documents"],
                where = filter.Key is null ? null : new Dictionary<string, object> { [filter.Key] = condition },
            }));
            return [.. Strings("ids").Select(id => int.Parse(id, CultureInfo.InvariantCulture)).Zip(Strings("documents"))];

            IEnumerable<string> Strings(string name) => found.RootElement.GetProperty(name)[0].EnumerateArray().Select(e => e.GetString()!);
        });

    private async Task AddAsync(Dataset data, Documents? documents, int[] rows) => (await PostAsync($"{_collection}/add", Json(new
    {
        ids = rows.Select(row => $"{row}"),
        embeddings = rows.Select(row => MemoryMarshal.AsBytes(data.Row(row).Span).ToArray()),
        documents = documents is null ? null : rows.Select(row => documents.Texts[row]),
        metadatas = documents is null ? null : rows.Select(row => documents.Metadata[row]),
    }))).Dispose();

    private async Task LoadAsync(Dataset data, Documents? documents)
    {
        var ef = documents is null ? 10 : 40;
        var hnsw = new { space = "ip", max_neighbors = IVectorServer.M, ef_construction = IVectorServer.EfConstruction, ef_search = ef };
        using var created = await PostAsync(Collections, Json(new { name = "vectors", configuration = new { hnsw } }));
        _collection = $"{Collections}/{created.RootElement.GetProperty("id").GetString()}";
        // Chroma recommends the largest batches that it accepts, and indexes each on all cores before it responds.
        using var limits = JsonDocument.Parse(await http.GetStringAsync("pre-flight-checks"));
        foreach (var rows in Enumerable.Range(0, data.Rows).Chunk(limits.RootElement.GetProperty("max_batch_size").GetInt32()))
        {
            await AddAsync(data, documents, rows);
        }
    }

    public async Task<long> CountAsync() => long.Parse(await http.GetStringAsync($"{_collection}/count"), CultureInfo.InvariantCulture);

    public Task<VectorSearch> PrepareAsync(Dataset data, int k, int ef, string mode)
    {
        // Unlike inserts, queries cannot carry base64 vectors.
        byte[][] bodies = [.. Enumerable.Range(0, Dataset.Queries).Select(query =>
            Json(new { query_embeddings = new[] { data.Query(query) }, n_results = ef, include = Array.Empty<string>() }))];
        return Task.FromResult<VectorSearch>(async (_, query) =>
        {
            using var found = await PostAsync($"{_collection}/query", bodies[query]);
            var ids = found.RootElement.GetProperty("ids")[0].EnumerateArray();
            return [.. ids.Take(k).Select(id => int.Parse(id.GetString()!, CultureInfo.InvariantCulture))];
        });
    }

    public ValueTask DisposeAsync()
    {
        http.Dispose();
        return process.DisposeAsync();
    }

    private static byte[] Json<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value);

    private async Task<JsonDocument> PostAsync(string path, byte[] body)
    {
        using var content = new ByteArrayContent(body) { Headers = { ContentType = new("application/json") } };
        using var response = await http.PostAsync(path, content);
        return response.IsSuccessStatusCode
            ? JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync())
            : throw new InvalidOperationException($"Chroma answered {path} with {await response.Content.ReadAsStringAsync()}");
    }
}
