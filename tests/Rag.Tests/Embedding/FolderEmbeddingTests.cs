using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Rag.Tests.Embedding;

public sealed class FolderEmbeddingTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task Name_of_another_format_is_rejected_and_nothing_is_written()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "a.txt"), "The log is the database.");
        var path = Path.Combine(_folder.Path, "a.fbin");
        Assert.Equal(2, await FolderEmbedding.RunAsync(_folder.Path, path, TextWriter.Null));
        Assert.False(File.Exists(path));
    }
}
