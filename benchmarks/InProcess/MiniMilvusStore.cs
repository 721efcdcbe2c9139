using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;
using MiniMilvus.Embedded;

namespace MiniMilvus.Benchmarks.InProcess;

/// <summary>An HNSW index with the default settings and search parameters.</summary>
internal sealed class MiniMilvusStore(EmbeddedMilvus database) : IEmbeddedStore
{
    public static async Task<IEmbeddedStore> OpenAsync(string folder) => new MiniMilvusStore(await EmbeddedMilvus.OpenAsync(folder));

    public async Task LoadAsync(float[] rows, int dimension)
    {
        var collection = await Bench.CollectionAsync(database.Client, "rows", dimension);
        await Bench.FillAsync(collection, rows, EmbeddedBenchmark.Batch, inFlight: 1, dimension);
        await collection.FlushAsync();
        await collection.WaitForIndexBuildAsync("vector", waitingInterval: TimeSpan.FromMilliseconds(50));
    }

    public async Task<IReadOnlyList<long>> SearchAsync(float[] query) =>
        (await database.Client.GetCollection("rows").SearchAsync<float>("vector", [query], SimilarityMetricType.L2, Dataset.K))
            .Ids.LongIds!;

    public ValueTask DisposeAsync() => database.DisposeAsync();
}
