using System.Globalization;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// A server that may have little memory: no load ends it. Writes that find no room are refused, retriably, and reads go on (Q8).
/// </summary>
public sealed class MemoryTests
{
    private const int Dim = 256;
    private const int Batch = 1_000;
    private const int LimitMax = 16_384;

    /// <summary>In MiB.</summary>
    private static int HeapLimit => Tools.IsLong ? 384 : 256;

    /// <summary>A graph of few links takes less time to build.</summary>
    private static Dictionary<string, string>? Links => Tools.IsLong ? null : new() { ["M"] = "4", ["efConstruction"] = "8" };

    [Fact(Explicit = true)]
    public async Task Inserts_of_more_rows_than_the_heap_holds_are_all_kept_and_searched()
    {
        using var folder = new DataFolder();
        var (dim, batch) = (Dim, Batch);
        var rows = 0;
        await using (var server = await StartAsync(folder.Data))
        {
            using var client = server.Connect();
            var collection = await CreateAsync(client, dim);
            // The vectors alone are 1.5 times the limit.
            for (; rows < 600 * batch; rows += 4 * batch)
            {
                await Task.WhenAll(
                    Enumerable.Range(0, 4).Select(i => WriteAsync(() => collection.InsertAsync(Rows(rows + (i * batch), batch, dim)))));
                if (rows % (100 * batch) == 0)
                {
                    Assert.NotEmpty((await SearchAsync(collection, dim)).Ids.LongIds!);
                }
            }

            Assert.Equal(rows, await collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong));
            Assert.False(server.HasExited, server.Log());
            Assert.Equal(0, await server.StopAsync());
        }

        await using var again = await StartAsync(folder.Data);
        using var second = again.Connect();
        await WriteAsync(
            async () => Assert.Equal(rows, await second.GetCollection("rows").CountAsync(consistencyLevel: ConsistencyLevel.Strong)));
    }

    [Fact]
    public async Task Mapped_files_larger_than_the_memory_for_sealed_segments_are_loaded()
    {
        using var folder = new DataFolder();
        await using var server = await ServerProcess.HostAsync(folder.Data, "--queryNode.sealedBytesMax", "500000");
        using var client = server.Connect();
        var collection = await CreateAsync(client);
        await collection.InsertAsync(Rows(0, 2 * Batch)); // 2 MB of vectors
        await collection.ReleaseAsync();
        await collection.FlushAsync();

        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync(timeout: TimeSpan.FromSeconds(60));
        Assert.Equal(2 * Batch, await collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong));
        Assert.DoesNotMatch("expected (room|capacity|free memory)", server.Log());
    }

    [Fact(Explicit = true)]
    public async Task Upserts_of_the_same_rows_thousands_of_times_and_a_flush_leave_one_version_of_each()
    {
        using var folder = new DataFolder();
        await using var server = await StartAsync(folder.Data);
        using var client = server.Connect();
        var dim = Dim;
        var collection = await CreateAsync(client, dim);
        for (var i = 0; i < 10_000; i += 8)
        {
            await Task.WhenAll(
                Enumerable.Range(0, 8).Select(_ => WriteAsync(() => collection.UpsertAsync(Rows(0, 50, dim)), isRepeatable: true)));
        }

        await collection.FlushAsync();
        Assert.Equal(50, await collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong));
        Assert.False(server.HasExited, server.Log());
        await collection.DropAsync();
        var next = await CreateAsync(client);
        await WriteAsync(() => next.InsertAsync(Rows(0, 10)));
        Assert.Equal(10, await next.CountAsync(consistencyLevel: ConsistencyLevel.Strong));
    }

    [Fact]
    public async Task Large_answers_to_many_clients_at_once_are_all_given()
    {
        using var folder = new DataFolder();
        await using var server = await StartAsync(folder.Data);
        using var client = server.Connect();
        var collection = await CreateAsync(client);
        for (var rows = 0; rows < LimitMax; rows += Batch)
        {
            await WriteAsync(() => collection.InsertAsync(Rows(rows, Batch)));
        }

        // Each is 17 MB, and three times that while it is made and sent.
        await Task.WhenAll(Enumerable.Range(0, 16).Select(async _ =>
        {
            using var reader = server.Connect();
            await WriteAsync(async () =>
            {
                var found = await reader.GetCollection("rows").QueryAsync("id >= 0", new QueryParameters
                {
                    OutputFields = { "id", "vector" }, Limit = LimitMax, ConsistencyLevel = ConsistencyLevel.Strong,
                });
                Assert.Equal(LimitMax, found.Single(f => f.FieldName == "id").RowCount);
            });
        }));
        Assert.False(server.HasExited, server.Log());
        Assert.NotEmpty((await SearchAsync(collection)).Ids.LongIds!);
    }

    private static Task<ServerProcess> StartAsync(string folder) =>
        ServerProcess.StartAsync(["env", $"DOTNET_GCHeapHardLimit={HeapLimit << 20:x}", .. ServerProcess.Command(folder)]);

    private static async Task<MilvusCollection> CreateAsync(MilvusClient client, int dim = Dim)
    {
        var collection = await client.CreateCollectionAsync(
            "rows", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dim)]);
        await collection.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2, extraParams: Links);
        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync();
        return collection;
    }

    private static Task<SearchResults> SearchAsync(MilvusCollection collection, int dim = Dim) =>
        collection.SearchAsync("vector", [new ReadOnlyMemory<float>(new float[dim])], SimilarityMetricType.L2, 10);

    /// <summary>Again and again while there is no room; anything else fails the test.</summary>
    /// <param name="isRepeatable">Whether it may happen twice: then one that ran out of time is made again, too.</param>
    private static async Task WriteAsync(Func<Task> write, bool isRepeatable = false)
    {
        for (var tries = 0; ; tries++)
        {
            try
            {
                await write();
                return;
            }
            catch (MilvusException e) when ((e.IsRetriable || (isRepeatable && e.IsOutcomeUnknown)) && tries < 600)
            {
                await Task.Delay(100);
            }
        }
    }

    private static FieldData[] Rows(long first, int count, int dim = Dim)
    {
        var vectors = new float[count * dim];
        for (var i = 0; i < vectors.Length; i++)
        {
            vectors[i] = ((first * dim) + i) % 9973 / 9973f;
        }

        return [FieldData.Create("id", Enumerable.Range(0, count).Select(i => first + i).ToArray()),
            FieldData.CreateFloatVector("vector", vectors, dim)];
    }
}
