using System.Text.Json;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>MiniMilvus with its default settings, called through the .NET client.</summary>
internal sealed class MiniMilvusServer(ServerProcess process) : IDocumentServer
{
    private const string Collection = "vectors";
    private static readonly TimeSpan s_indexTimeout = TimeSpan.FromMinutes(30);
    private readonly MilvusClient _client = process.Connect();

    public string Name => "MiniMilvus";

    public string Configuration => "quantized graph, reranked in float32; every insert is synced; gRPC";

    public int ProcessId => process.Id;

    public IReadOnlyList<string> Plans => ["default"];

    public Task LoadAsync(Dataset data) => LoadAsync(
        data, [], collection => Bench.FillAsync(collection, data.Values, IVectorServer.BatchRows, inFlight: 4, data.Dimension));

    public Task LoadAsync(Documents documents) => LoadAsync(
        documents.Vectors, [FieldSchema.CreateVarchar("text", 8192), FieldSchema.CreateJson("metadata")], async _ =>
        {
            foreach (var rows in Enumerable.Range(0, documents.Texts.Length).Chunk(IVectorServer.BatchRows))
            {
                await InsertAsync(documents, rows);
            }
        });

    public async Task ReplaceAsync(Documents documents, int file)
    {
        await _client.GetCollection(Collection).DeleteAsync($"metadata['source'] == '{Documents.SourceOf(file)}'");
        await InsertAsync(documents, Documents.RowsOf(file));
    }

    /// <summary>Searches are Strong, because the peers also see every committed write.</summary>
    public Task<Func<int, Task<(int Id, string Text)[]>>> PrepareAsync(Documents documents, DocumentFilter filter, string plan) =>
        Task.FromResult<Func<int, Task<(int Id, string Text)[]>>>(async query =>
        {
            var parameters = new SearchParameters
            {
                ConsistencyLevel = ConsistencyLevel.Strong,
                OutputFields = { "text" },
                Expression = filter.Key is null ? null
                    : $"metadata['{filter.Key}'] {(filter.IsRange ? ">=" : "==")} {JsonSerializer.Serialize(filter.ConstantOf(query))}",
            };
            var found = await _client.GetCollection(Collection)
                .SearchAsync("vector", [documents.Vectors.Query(query)], SimilarityMetricType.Ip, Documents.K, parameters);
            var texts = found.FieldsData.OfType<FieldData<string>>().SelectMany(column => column.Data);
            return [.. (found.Ids.LongIds ?? []).Select(id => (int)id).Zip(texts)];
        });

    private Task<MutationResult> InsertAsync(Documents documents, int[] rows) => _client.GetCollection(Collection).InsertAsync(
    [
        FieldData.Create("id", Array.ConvertAll(rows, row => (long)row)),
        FieldData.CreateFloatVector("vector", Array.ConvertAll(rows, documents.Vectors.Row)),
        FieldData.CreateVarChar("text", Array.ConvertAll(rows, row => documents.Texts[row])),
        FieldData.CreateJson("metadata", Array.ConvertAll(rows, row => JsonSerializer.Serialize(documents.Metadata[row]))),
    ]);

    private async Task LoadAsync(Dataset data, FieldSchema[] fields, Func<MilvusCollection, Task> fill)
    {
        var collection = await _client.CreateCollectionAsync(Collection,
            [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", data.Dimension), .. fields]);
        await collection.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.Ip, extraParams: new Dictionary<string, string>
        {
            ["M"] = $"{IVectorServer.M}",
            ["efConstruction"] = $"{IVectorServer.EfConstruction}",
        });
        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync();
        await fill(collection);
        await collection.FlushAsync();
        await collection.WaitForIndexBuildAsync("vector", timeout: s_indexTimeout);
        using var timeout = new CancellationTokenSource(s_indexTimeout);
        while (await process.MetricAsync("minimilvus_querynode_growing_rows") > 0)
        {
            await Task.Delay(100, timeout.Token);
        }
    }

    public async Task<long> CountAsync() => await _client.GetCollection(Collection).CountAsync(consistencyLevel: ConsistencyLevel.Strong);

    public Task<VectorSearch> PrepareAsync(Dataset data, int k, int ef, string mode)
    {
        var collection = _client.GetCollection(Collection);
        var parameters = new SearchParameters { ConsistencyLevel = ConsistencyLevel.BoundedStaleness };
        parameters.ExtraParameters["ef"] = $"{ef}";
        return Task.FromResult<VectorSearch>(async (_, query) =>
        {
            var found = await collection.SearchAsync("vector", [data.Query(query)], SimilarityMetricType.Ip, k, parameters);
            return [.. found.Ids.LongIds!.Select(id => (int)id)];
        });
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await process.DisposeAsync();
    }
}
