using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Library;

public sealed class ReuseTests : IDisposable
{
    private readonly WordsEmbedder _model = new(dimension: 8);
    private List<StoredPassage> _stored = [];

    public void Dispose() => _model.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Editing_one_paragraph_of_100_pages_embeds_at_most_three_passages(bool hasHeadings)
    {
        var length = 0;
        var blocks = FolderScan.Find(Path.Combine(RagOptions.Checkout!, "docs")).Where(f => Path.GetExtension(f.Path) == ".md")
            .Select(f => DocumentReader.Read(f.Path, File.ReadAllBytes(f.FullPath)))
            .SelectMany(d => d.Blocks.Select(b => (b.Kind, Text: d.CleanText.Substring(b.Start, b.Length))))
            .Where(b => b.Kind == TextBlockKind.Heading ? hasHeadings : b.Kind != TextBlockKind.Code && b.Text.Length < 500)
            .DistinctBy(b => b.Text).TakeWhile(b => (length += b.Text.Length) < 200_000).ToList();
        Assert.InRange(await SaveAsync("manual.md", blocks), 350, 1_000);
        var random = new Random(1);
        for (var edit = 0; edit < (KillTests.IsLong ? 600 : 18); edit++)
        {
            var paragraphs = blocks.Index().Where(b => b.Item.Kind == TextBlockKind.Paragraph).ToList();
            var at = paragraphs[random.Next(paragraphs.Count)].Index;
            var text = $"Edit {edit}: {paragraphs[random.Next(paragraphs.Count)].Item.Text} Done {edit}.";
            blocks.RemoveRange(at, edit % 3 == 0 ? 0 : 1);
            blocks.InsertRange(at, edit % 3 == 1 ? [] : [(TextBlockKind.Paragraph, text)]);
            Assert.InRange(await SaveAsync("manual.md", blocks), edit % 3 == 1 ? 0 : 1, 3);
        }
        var (embedded, before) = (_model.Embedded, _stored);
        await SaveAsync("renamed.md", blocks);
        Assert.Equal(embedded, _model.Embedded);
        Assert.Equal(before.Select(p => p.Vector), _stored.Select(p => p.Vector));
        Assert.All(_stored, p => Assert.StartsWith("renamed", p.Passage.Heading, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Lines_appended_one_at_a_time_fill_their_passages()
    {
        for (var lines = 1; lines <= 2 * Chunker.UnitsMax; lines++)
        {
            Assert.Equal(1, await SaveAsync("log.md", Enumerable.Range(0, lines).Select(i => (TextBlockKind.Paragraph, $"Entry {i}"))));
        }
        Assert.Equal(2, _stored.Count);
    }

    /// <returns>The number of passages that were embedded.</returns>
    private async Task<int> SaveAsync(string path, IEnumerable<(TextBlockKind Kind, string Text)> blocks)
    {
        var builder = new DocumentBuilder(path);
        foreach (var (kind, text) in blocks)
        {
            builder.Add(kind, text, level: kind == TextBlockKind.Heading ? 2 : 0);
        }
        var document = builder.Build();
        var passages = Chunker.Cut(path, document, previous: _stored.Select(p => p.Passage));
        Assert.Equal(document.Text, string.Concat(passages.Select(p => p.Text)));
        var embedder = new PassageEmbedder(_model.As("one"));
        var rows = embedder.Reuse(path, passages, _stored);
        var added = new Queue<EmbeddedPassage>(
            await embedder.EmbedAsync([.. rows.Where(p => !p.HasVector).Select(p => p.Passage)], default));
        _stored = rows.ConvertAll(p => new StoredPassage("", "s", path, p.Passage, 0, (p.HasVector ? p : added.Dequeue()).Vector, p.Terms));
        return rows.Count(p => !p.HasVector);
    }
}
