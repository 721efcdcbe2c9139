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

    [Theory, InlineData("same"), InlineData(null)]
    public async Task Another_model_with_the_same_id_or_none_is_recognized_by_its_vectors(string? id)
    {
        var (first, other) = (Probing("oe"), Probing("qo"));
        await first.EnsureCollectionExistsAsync();
        await first.UpsertAsync(new Passage { Text = "one" });
        Assert.Single(await Probing("oe").SearchAsync("one", 9).ToListAsync());

        await Assert.ThrowsAsync<VectorStoreException>(() => other.SearchAsync("one", 1).ToListAsync().AsTask());
        await Assert.ThrowsAsync<VectorStoreException>(() => other.HybridSearchAsync("one", ["one"], 1).ToListAsync().AsTask());
        var error = await Assert.ThrowsAsync<VectorStoreException>(() => other.UpsertAsync(new Passage { Text = "two" }));

        var quoted = error.Message.Split('\'');
        await db.Client.GetCollection(_name).AlterAsync(new Dictionary<string, string> { [quoted[^4]] = quoted[^2] });
        await other.UpsertAsync(new Passage { Text = "four" });
        await Assert.ThrowsAsync<VectorStoreException>(() => first.UpsertAsync(new Passage { Text = "one" }));

        MilvusCollection<Guid, Passage> Probing(string letters) =>
            new(db.Client, _name, new() { EmbeddingGenerator = new LetterCounter(letters, id) });
    }

    [Fact]
    public async Task Model_that_changes_behind_an_open_handle_is_noticed_without_a_second_call_per_search()
    {
        var (calls, vector) = (0, new float[] { 1, 0 });
        using var generator = new Fake(_ => vector, () => calls++);
        var passages = await db.CreateAsync<Guid, Passage>([new() { Text = "a" }], new() { EmbeddingGenerator = generator });
        calls = 0;
        Assert.Single(await passages.SearchAsync("a", 1).ToListAsync());
        Assert.Equal(1, calls);

        vector = [0, 1];
        await Assert.ThrowsAsync<VectorStoreException>(() => passages.SearchAsync("a", 1).ToListAsync().AsTask());
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Fake_that_is_random_or_knows_only_certain_texts_is_not_probed(bool isRandom)
    {
        var (known, angle) = (new Dictionary<string, float[]> { ["a"] = [1, 0] }, 0f);
        using var generator = new Fake(text => isRandom ? [MathF.Cos(++angle), MathF.Sin(angle)] : known[text], () => { });
        var passages = await db.CreateAsync<Guid, Passage>([new() { Text = "a" }], new() { EmbeddingGenerator = generator });

        await passages.UpsertAsync(new Passage { Text = "a" });

        Assert.Equal(2, await passages.SearchAsync("a", 9).CountAsync());
    }

    [Fact]
    public async Task Outage_during_the_probe_writes_no_rows_of_an_unknown_model()
    {
        using var generator = new Fake(text => text == "a" ? [1, 0] : throw new HttpRequestException("unavailable"), () => { });
        var passages = await db.CreateAsync<Guid, Passage>([], new() { EmbeddingGenerator = generator });

        await Assert.ThrowsAsync<HttpRequestException>(() => passages.UpsertAsync(new Passage { Text = "a" }));

        Assert.Empty(await passages.GetAsync(p => true, 1).ToListAsync());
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

    private sealed class Fake(Func<string, float[]> embed, Action onCall) : IEmbeddingGenerator<string, Embedding<float>>
    {
        public Task<GeneratedEmbeddings<Embedding<float>>> GenerateAsync(
            IEnumerable<string> values, EmbeddingGenerationOptions? options = null, CancellationToken cancellationToken = default)
        {
            onCall();
            return Task.FromResult<GeneratedEmbeddings<Embedding<float>>>([.. values.Select(text => new Embedding<float>(embed(text)))]);
        }

        public object? GetService(Type serviceType, object? serviceKey = null) => null;

        public void Dispose()
        {
        }
    }
}
