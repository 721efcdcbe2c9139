using MiniMilvus.Client;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.Embedded.Tests;

/// <summary>Native memory is freed without a garbage collection, but never under a search (Q4), which would crash the test.</summary>
[CollectionDefinition(nameof(NativeMemoryTests), DisableParallelization = true)] // The byte count is global to the process.
[Collection(nameof(NativeMemoryTests))]
public sealed class NativeMemoryTests : IDisposable
{
    private const int Rows = 1500, Dim = 32;
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Drop_and_disposal_free_all_chunks_while_searches_race_with_handoffs_and_releases()
    {
        GC.GetTotalMemory(forceFullCollection: true);
        GC.WaitForPendingFinalizers();
        var before = NativePages.TotalBytes;
        await using var db = await EmbeddedMilvus.OpenAsync(
            _folder.Path, new() { Settings = [.. AnyDisk.Settings, new("QueryNode:GraphStepRows", "64")] });
        for (var round = 0; round < (Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 40 : 1); round++)
        {
            var points = await CreateAsync(db.Client);
            var changes = ChangeAndDropAsync(points);
            for (var i = 0; !changes.IsCompleted; i++)
            {
                using var timeout = new CancellationTokenSource(i % 2 == 0 ? 1 : 1000);
                var error = await Record.ExceptionAsync(() => SearchAsync(points, timeout.Token));
                Assert.DoesNotContain("disposed", error?.Message ?? "", StringComparison.OrdinalIgnoreCase);
                await Task.Yield();
            }

            await changes;
            using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
            while (NativePages.TotalBytes > before)
            {
                await Task.Delay(10, deadline.Token);
            }
        }

        var kept = await CreateAsync(db.Client);
        await InsertAsync(kept);
        await kept.FlushAsync();
        await InsertAsync(kept);
        await db.DisposeAsync();
        Assert.InRange(NativePages.TotalBytes, 0, before);
    }

    private static async Task ChangeAndDropAsync(MilvusCollection points)
    {
        await InsertAsync(points);
        await points.FlushAsync();
        await InsertAsync(points);
        await points.ReleaseAsync();
        await points.LoadAsync();
        await points.WaitForCollectionLoadAsync(waitingInterval: TimeSpan.FromMilliseconds(10));
        await InsertAsync(points);
        await points.DropAsync();
    }

    private static async Task<MilvusCollection> CreateAsync(MilvusClient client)
    {
        var points = await client.CreateCollectionAsync(
            "points", [FieldSchema.Create<long>("id", isPrimaryKey: true, autoId: true), FieldSchema.CreateFloatVector("vector", Dim)]);
        await points.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2);
        await points.LoadAsync();
        await points.WaitForCollectionLoadAsync(waitingInterval: TimeSpan.FromMilliseconds(10));
        return points;
    }

    private static async Task InsertAsync(MilvusCollection points)
    {
        var random = new Random(1);
        float[] values = [.. Enumerable.Range(0, Rows * Dim).Select(_ => random.NextSingle())];
        await points.InsertAsync([FieldData.CreateFloatVector("vector", values, Dim)]);
        Assert.Equal(80, (await SearchAsync(points, default)).Ids.LongIds!.Count);
    }

    private static Task<SearchResults> SearchAsync(MilvusCollection points, CancellationToken ct) => points.SearchAsync(
        "vector", Enumerable.Repeat<ReadOnlyMemory<float>>(new float[Dim], 8).ToArray(), SimilarityMetricType.L2, 10,
        new SearchParameters { ConsistencyLevel = ConsistencyLevel.Strong }, ct);
}
