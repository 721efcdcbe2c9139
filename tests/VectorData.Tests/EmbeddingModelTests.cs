using Microsoft.Extensions.AI;

namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class EmbeddingModelTests(Database db)
{
    private readonly string _name = db.NewName();

    [Theory]
    [InlineData("old", null, "new", null)]
    [InlineData(null, "old", null, "new")]
    [InlineData("old", "old", "new", "new")]
    [InlineData("old", null, null, "new")]
    [InlineData("deployment", "old", "deployment", "new")]
    public async Task Another_model_is_rejected_until_the_instructions_for_a_rename_are_followed(
        string? configured, string? reported, string? otherConfigured, string? otherReported)
    {
        var (first, other) = (Open(configured, reported), Open(otherConfigured, otherReported));
        await first.EnsureCollectionExistsAsync();
        await first.UpsertAsync(new Passage { Text = "a" });

        await RejectedAsync(other.SearchAsync("a", 1));
        await RejectedAsync(other.HybridSearchAsync("a", ["a"], 1));
        var error = await RejectedAsync(other.UpsertAsync(new Passage { Text = "b" }));
        Assert.Single(await other.GetAsync(p => true, 9).ToListAsync());
        Assert.Single(await other.SearchAsync(new float[] { 1, 0 }, 9).ToListAsync());

        var quoted = error.Message.Split('\'');
        await db.Client.GetCollection(_name).AlterAsync(new Dictionary<string, string> { [quoted[^4]] = quoted[^2] });
        await other.UpsertAsync(new Passage { Text = "b" });
        foreach (var passages in new[] { first, other, Open(null), Open(null, reported) })
        {
            Assert.Equal(2, await passages.SearchAsync("a", 9).CountAsync());
        }
    }

    [Fact]
    public async Task Existing_collection_gets_its_model_from_an_upsert_but_not_from_a_search()
    {
        await Open(null).EnsureCollectionExistsAsync();
        await Open(null).UpsertAsync(new Passage { Text = "a" });
        Assert.Single(await Open("new").SearchAsync("a", 1).ToListAsync());
        await Open("old").UpsertAsync(new Passage { Text = "b" });

        await RejectedAsync(Open("new").EnsureCollectionExistsAsync());
        await RejectedAsync(Open("new").UpsertAsync(new Passage { Text = "fail" })); // The generator is not called.
    }

    [Fact]
    public async Task Open_handle_notices_that_the_collection_was_rebuilt_with_another_model()
    {
        var open = Open("new");
        await open.EnsureCollectionExistsAsync();
        Assert.Empty(await open.SearchAsync("a", 1).ToListAsync());
        await db.Store.EnsureCollectionDeletedAsync(_name);
        await Open("old").EnsureCollectionExistsAsync();

        await RejectedAsync(open.SearchAsync("a", 1));
        await RejectedAsync(open.UpsertAsync(new Passage { Text = "a" }));
    }

    [Fact]
    public async Task Each_property_of_a_dynamic_collection_has_its_own_model_even_if_the_program_embeds()
    {
        var rows = await db.CreateDynamicAsync(
            new VectorStoreKeyProperty("Id", typeof(long)),
            new VectorStoreVectorProperty<string>("Text", 2) { EmbeddingGenerator = new LetterCounter("ab", "new") },
            new VectorStoreVectorProperty("an image", typeof(Embedding<float>), 2));
        await RejectedAsync(rows.UpsertAsync([Row(1, "old"), Row(2, "new")]));
        await rows.UpsertAsync(Row(3, "old"));

        await RejectedAsync(rows.UpsertAsync(Row(4, "new")));
        await RejectedAsync(rows.SearchAsync(Image("new"), 1, new() { VectorProperty = r => r["an image"] }));
        Assert.Single(await rows.SearchAsync("a", 9, new() { VectorProperty = r => r["Text"] }).ToListAsync());

        static Embedding<float> Image(string model) => new(new float[] { 1, 0 }) { ModelId = model };

        static Dictionary<string, object?> Row(long id, string model) => new() { ["Id"] = id, ["Text"] = "a", ["an image"] = Image(model) };
    }

    [Fact]
    public async Task Probe_recognizes_another_model_of_the_same_name_and_is_computed_only_on_request()
    {
        var (first, other) = (Probing("oe"), Probing("qo"));
        await first.EnsureCollectionExistsAsync();
        await first.UpsertAsync(new Passage { Text = "one" });
        Assert.Single(await Probing("oe").SearchAsync("one", 9).ToListAsync());

        await Assert.ThrowsAsync<VectorStoreException>(() => other.SearchAsync("one", 1).ToListAsync().AsTask());
        await Assert.ThrowsAsync<VectorStoreException>(() => other.HybridSearchAsync("one", ["one"], 1).ToListAsync().AsTask());
        var error = await Assert.ThrowsAsync<VectorStoreException>(() => other.UpsertAsync(new Passage { Text = "two" }));

        using var counter = new LetterCounter("qo", "same");
        using var plain = new MilvusCollection<Guid, Passage>(db.Client, _name, new() { EmbeddingGenerator = counter });
        await plain.UpsertAsync(new Passage { Text = "two" });
        Assert.Equal(2, await plain.SearchAsync("one", 9).CountAsync());
        Assert.Equal([1, 1], counter.BatchSizes);

        await db.Client.GetCollection(_name).AlterAsync(new Dictionary<string, string> { [error.Message.Split('\'')[^2]] = "" });
        await other.UpsertAsync(new Passage { Text = "four" });
        await Assert.ThrowsAsync<VectorStoreException>(() => first.UpsertAsync(new Passage { Text = "one" }));

        MilvusCollection<Guid, Passage> Probing(string letters) =>
            new(db.Client, _name, new() { EmbeddingGenerator = new LetterCounter(letters, "same"), ProbeEmbeddingModel = true });
    }

    private static Task<VectorStoreException> RejectedAsync(IAsyncEnumerable<object> hits) => RejectedAsync(hits.ToListAsync().AsTask());

    private static async Task<VectorStoreException> RejectedAsync(Task call)
    {
        var error = await Assert.ThrowsAsync<VectorStoreException>(() => call);
        Assert.Contains("expected the embedding model 'old', found 'new'", error.Message, StringComparison.Ordinal);
        return error;
    }

    private MilvusCollection<Guid, Passage> Open(string? configured, string? reported = null) =>
        new(db.Client, _name, new() { EmbeddingGenerator = new LetterCounter("ab", configured, reported) });
}
