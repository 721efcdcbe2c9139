using System.Diagnostics;
using MiniMilvus.Client;
using MiniMilvus.Experiments;

namespace MiniMilvus.Benchmarks.Measuring;

/// <summary>What the benchmarks share: a fresh folder, a collection, percentiles.</summary>
internal static class Bench
{
    public const int Dim = 128;

    /// <summary>Holds embeddings and downloads between runs.</summary>
    public static string CacheFolder => Directory.CreateDirectory(Path.Combine(Path.GetTempPath(), "minimilvus-bench-cache")).FullName;

    public static string NewFolder(string name) => Path.Combine(Path.GetTempPath(), $"minimilvus-bench-{name}-{Environment.ProcessId}");

    public static async Task<MilvusCollection> CollectionAsync(MilvusClient client, string name, int dimension = Dim, int shards = 1)
    {
        var collection = await client.CreateCollectionAsync(name,
        [
            FieldSchema.Create<long>("id", isPrimaryKey: true),
            FieldSchema.CreateFloatVector("vector", dimension: dimension),
        ], shardsNum: shards);
        await collection.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2);
        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync(TimeSpan.FromMilliseconds(2));
        return collection;
    }

    public static FieldData[] Rows(long firstId, int count, float[] vectors, int dimension = Dim) =>
    [
        FieldData.Create("id", Enumerable.Range(0, count).Select(i => firstId + i).ToArray()),
        FieldData.CreateFloatVector("vector", vectors, dimension),
    ];

    /// <summary>Inserts all rows with the ids 0, 1, … in batches, so many on their way.</summary>
    public static Task FillAsync(MilvusCollection collection, float[] values, int batch, int inFlight, int dimension = Dim) =>
        Target.InBatchesAsync(0, values.Length / dimension, batch, inFlight, keys => collection.InsertAsync(
            Rows(keys[0], keys.Length, values.AsSpan((int)keys[0] * dimension, keys.Length * dimension).ToArray(), dimension)));

    public static Task WaitUntilAsync(long began, double seconds) =>
        Task.Delay(TimeSpan.FromSeconds(Math.Max(0, seconds - Stopwatch.GetElapsedTime(began).TotalSeconds)));

    public static double Percentile(List<double> values, double share)
    {
        values.Sort();
        return values[Math.Min(values.Count - 1, (int)(share * values.Count))];
    }

    public static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }
}
