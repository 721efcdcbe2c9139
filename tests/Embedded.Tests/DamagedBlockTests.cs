using MiniMilvus.Client;

namespace MiniMilvus.Embedded.Tests;

/// <summary>Q19: damage in a large column, which a start does not read.</summary>
public sealed class DamagedBlockTests : IDisposable
{
    private const int Rows = 1100, Dimension = 1024;
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Theory, InlineData(true), InlineData(false), Trait("Speed", "Slow")]
    public async Task Read_or_scrub_has_the_file_rewritten_and_no_answer_is_wrong(bool isRead)
    {
        await using (var first = await OpenAsync(scrubInterval: "0s"))
        {
            var points = await first.Client.CreateCollectionAsync(
                "points", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", Dimension)]);
            await points.CreateIndexAsync("vector", IndexType.Flat, SimilarityMetricType.L2);
            await points.LoadAsync();
            await points.InsertAsync(
            [
                FieldData.Create("id", Enumerable.Range(0, Rows).Select(id => (long)id).ToArray()),
                FieldData.CreateFloatVector("vector", new float[Rows * Dimension], Dimension),
            ]);
            await points.FlushAsync();
        }

        var damaged = VectorFiles().Single();
        var bytes = await File.ReadAllBytesAsync(damaged);
        bytes[2_000_003] = 0x40;
        await File.WriteAllBytesAsync(damaged, bytes);

        await using var db = await OpenAsync(isRead ? "0s" : "100ms");
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        await (isRead ? ReadAsync() : Task.CompletedTask);
        while (VectorFiles().All(file => file == damaged))
        {
            await Task.Delay(10, deadline.Token);
        }

        await ReadAsync();

        async Task ReadAsync()
        {
            var found = await db.Client.GetCollection("points").SearchAsync<float>(
                "vector", [new float[Dimension]], SimilarityMetricType.L2, Rows, new() { ConsistencyLevel = ConsistencyLevel.Strong });
            Assert.Equal(new float[Rows], found.Scores);
        }
    }

    private IEnumerable<string> VectorFiles() =>
        Directory.GetFiles(_folder.Path, "*.col", SearchOption.AllDirectories).Where(file => new FileInfo(file).Length > Rows * Dimension);

    private Task<EmbeddedMilvus> OpenAsync(string scrubInterval) =>
        EmbeddedMilvus.OpenAsync(_folder.Path, new() { Settings = [.. AnyDisk.Settings, new("Scrub:Interval", scrubInterval)] });
}
