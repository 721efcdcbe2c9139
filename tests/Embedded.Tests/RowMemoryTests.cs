using MiniMilvus.Client;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.Embedded.Tests;

/// <summary>Runs alone, because it measures the native memory of the process.</summary>
[Collection(nameof(RowMemoryTests))]
[CollectionDefinition(nameof(RowMemoryTests), DisableParallelization = true)]
public sealed class RowMemoryTests
{
    private const int Rows = 64, Dimension = 4096, VectorBytes = Rows * Dimension * sizeof(float);

    [Theory, InlineData("drop"), InlineData("flush"), InlineData("dispose")]
    [Trait("Speed", "Slow")]
    public async Task Fresh_vectors_are_stored_once_and_freed_without_a_garbage_collection(string cause)
    {
        GC.Collect();
        GC.WaitForPendingFinalizers();
        await using var db = await EmbeddedMilvus.OpenTemporaryAsync(new() { Settings = AnyDisk.Settings });
        var points = await db.Client.CreateCollectionAsync(
            "points", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", Dimension)]);
        await points.CreateIndexAsync("vector", IndexType.Flat, SimilarityMetricType.L2);
        await points.LoadAsync();
        await points.WaitForCollectionLoadAsync();
        var before = NativePages.TotalBytes;

        await points.InsertAsync(
        [
            FieldData.Create("id", Enumerable.Range(0, Rows).Select(id => (long)id).ToArray()),
            FieldData.CreateFloatVector("vector", new float[Rows * Dimension], Dimension),
        ]);
        await points.QueryAsync("id == 0", new QueryParameters { ConsistencyLevel = ConsistencyLevel.Strong });
        Assert.Equal(VectorBytes, NativePages.TotalBytes - before);

        await (cause == "drop" ? points.DropAsync() : cause == "flush" ? points.FlushAsync() : db.DisposeAsync().AsTask());
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (NativePages.TotalBytes > before)
        {
            await Task.Delay(5, deadline.Token);
        }
    }
}
