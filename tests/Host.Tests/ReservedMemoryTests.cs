using System.Net.Http.Json;
using System.Text.Json;

namespace MiniMilvus.Host.Tests;

/// <summary>The total of a server's reservations follows its data, not the heap of the process.</summary>
public sealed class ReservedMemoryTests : IDisposable
{
    private const int Rows = 4096, BatchRows = 64, Dimension = 128;
    private const long VectorBytes = Rows * Dimension * sizeof(float);
    private const int TailBytes = 64 << 10;
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Reserved_bytes_follow_rows_and_graphs_and_ignore_the_host_program()
    {
        var options = TestHost.In(_folder.Path);
        options = options with
        {
            // The tails of the log outlive a collection.
            Woodpecker = options.Woodpecker with { TailBytesMax = TailBytes },
            StreamingNode = options.StreamingNode with { TailBufferBytes = TailBytes },
        };
        await using var server = await MiniMilvusServer.StartAsync(options, default);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var metrics = await http.GetStringAsync(new Uri($"http://{server.HttpAddress}/metrics"));
        Assert.Contains("\nminimilvus_memory_reserved_bytes", metrics, StringComparison.Ordinal);

        // The data node and the query node each hold the rows.
        await FillAsync("FLAT");
        await ReachesAsync(2 * VectorBytes, 3 * VectorBytes);
        var ofHost = GC.AllocateUninitializedArray<byte>((int)(16 * VectorBytes));
        await ReachesAsync(2 * VectorBytes, 3 * VectorBytes);
        GC.KeepAlive(ofHost);
        await PostAsync("collections/drop", new { collectionName = "FLAT" });
        await ReachesAsync(1, 2 * TailBytes);

        // The graph of a growing segment is in native memory.
        await FillAsync("HNSW");
        await ReachesAsync(5 * VectorBytes / 2, 6 * VectorBytes);
        await PostAsync("entities/delete", new { collectionName = "HNSW", filter = "id < 100" });
        await PostAsync("collections/flush", new { collectionName = "HNSW" });
        await PostAsync("collections/drop", new { collectionName = "HNSW" });
        await ReachesAsync(1, 2 * TailBytes);

        await server.DisposeAsync();
        await ReachesAsync(0, 0);

        async Task FillAsync(string indexType)
        {
            object[] fields =
            [
                new { fieldName = "id", dataType = "Int64", isPrimary = true },
                new { fieldName = "vector", dataType = "FloatVector", elementTypeParams = new { dim = Dimension } },
            ];
            object[] indexParams = [new { fieldName = "vector", metricType = "L2", indexType }];
            await PostAsync("collections/create", new { collectionName = indexType, schema = new { fields }, indexParams });
            var random = new Random(1);
            foreach (var ids in Enumerable.Range(0, Rows).Chunk(BatchRows))
            {
                var data = ids.Select(id => new { id, vector = Enumerable.Range(0, Dimension).Select(_ => random.Next(100)) });
                await PostAsync("entities/insert", new { collectionName = indexType, data });
            }

            await PostAsync("entities/query", new { collectionName = indexType, filter = "id == 0", consistencyLevel = "Strong" });
        }

        async Task PostAsync(string route, object body)
        {
            using var response = await http.PostAsJsonAsync(new Uri($"http://{server.GrpcAddress}/v2/vectordb/{route}"), body);
            var answer = await response.Content.ReadFromJsonAsync<JsonElement>();
            Assert.True(answer.GetProperty("code").GetInt32() == 0, $"{route}: {answer}");
        }

        async Task ReachesAsync(long low, long high)
        {
            using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
            while (server.Memory.ReservedBytes is var bytes && (bytes < low || bytes > high))
            {
                Assert.False(deadline.IsCancellationRequested, $"expected {low} to {high} reserved bytes, found {bytes}");
                await Task.Delay(10);
            }
        }
    }
}
