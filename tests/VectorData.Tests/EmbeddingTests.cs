namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class EmbeddingTests(Database db)
{
    [Theory]
    [InlineData(false, false, "aaa")]
    [InlineData(true, false, "bbb")]
    [InlineData(true, true, "ccc")]
    public async Task Generator_of_the_property_overrides_the_collection_which_overrides_the_store(
        bool onCollection, bool onProperty, string expected)
    {
        var store = new MilvusVectorStore(db.Client, new() { EmbeddingGenerator = new LetterCounter("a.") });
        var definition = new VectorStoreCollectionDefinition
        {
            EmbeddingGenerator = onCollection ? new LetterCounter("b.") : null,
            Properties =
            [
                new VectorStoreKeyProperty("Id", typeof(Guid)),
                new VectorStoreDataProperty("Text", typeof(string)),
                new VectorStoreVectorProperty<string>("Embedding", 2) { EmbeddingGenerator = onProperty ? new LetterCounter("c.") : null },
            ],
        };
        string[] texts = ["aaa.", "bbb.", "ccc."];
        var typed = store.GetCollection<Guid, Passage>(db.NewName(), definition);
        var dynamic = store.GetDynamicCollection(db.NewName(), definition);
        await Task.WhenAll(typed.EnsureCollectionExistsAsync(), dynamic.EnsureCollectionExistsAsync());
        await typed.UpsertAsync(texts.Select(text => new Passage { Text = text }));
        await dynamic.UpsertAsync(texts.Select(text => new Dictionary<string, object?> { ["Text"] = text, ["Embedding"] = text }));

        Assert.Equal($"{expected}.", (await typed.SearchAsync("abc", 1).SingleAsync()).Record.Text);
        Assert.Equal($"{expected}.", (await dynamic.SearchAsync("abc", 1).SingleAsync()).Record["Text"]);
    }

    [Fact]
    public async Task Embeddings_are_generated_in_batches_and_stay_with_their_records()
    {
        var generator = new LetterCounter("ab");
        var passages = await db.CreateAsync<Guid, Passage>(
            Enumerable.Range(0, 300).Select(i => new Passage { Text = i == 280 ? "b" : "a" }), new() { EmbeddingGenerator = generator });

        Assert.Equal([256, 44, 1, 1], generator.BatchSizes); // The first probe is embedded twice.
        Assert.Equal("b", (await passages.SearchAsync("bb", 1).SingleAsync()).Record.Text);
        Assert.Equal("b", (await passages.SearchAsync(new float[] { 0, 1 }, 1).SingleAsync()).Record.Text);
        Assert.Equal("b", (await passages.HybridSearchAsync("bb", ["none"], 1).SingleAsync()).Record.Text);
        await passages.SearchAsync("b", 1, new() { IncludeVectors = true }).ThrowsAsync<NotSupportedException>();
    }

    [Fact]
    public async Task Stored_vectors_are_searched_with_a_generated_query()
    {
        var notes = await db.CreateAsync<long, Note>([Note.At(1), Note.At(3)], new() { EmbeddingGenerator = new LetterCounter("ab") });
        Assert.Equal([3, 1], await notes.SearchAsync("aaa", 2, new() { IncludeVectors = true }).IdsAsync());
    }

    [Fact]
    public async Task Failing_or_mismatched_generator_writes_nothing()
    {
        var passages = await db.CreateAsync<Guid, Passage>([], new() { EmbeddingGenerator = new LetterCounter("ab") });
        await Assert.ThrowsAsync<HttpRequestException>(
            () => passages.UpsertAsync(Enumerable.Range(0, 300).Select(i => new Passage { Text = i == 299 ? "fail" : "a" })));

        var wide = new MilvusCollection<Guid, Passage>(db.Client, passages.Name, new() { EmbeddingGenerator = new LetterCounter("abc") });
        var error = await Assert.ThrowsAsync<ArgumentException>(() => wide.UpsertAsync(new Passage { Text = "a" }));
        Assert.Equal("Vector property 'Embedding': expected 2 dimensions, found 3.", error.Message);
        Assert.Empty(await passages.GetAsync(p => true, 1).ToListAsync());
    }
}
