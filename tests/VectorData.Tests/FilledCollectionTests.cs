using Row = System.Collections.Generic.Dictionary<string, object?>;

namespace MiniMilvus.VectorData.Tests;

/// <summary>A program without a generator fills each collection with the vectors of the model "oe", so no model is stored.</summary>
[Collection(nameof(Database))]
public sealed class FilledCollectionTests(Database db)
{
    private readonly string _name = db.NewName();

    private static VectorStoreProperty[] Scalars =>
    [
        new VectorStoreKeyProperty("Id", typeof(Guid)),
        new VectorStoreDataProperty("Text", typeof(string)) { IsFullTextIndexed = true },
        new VectorStoreDataProperty("Source", typeof(string)),
    ];

    [Theory, InlineData(null), InlineData("wrong")]
    public async Task Model_is_adopted_only_if_it_reproduces_the_vectors_of_computed_texts(string? id)
    {
        await FillAsync();
        var wrong = new MilvusCollection<Guid, Passage>(db.Client, _name, new() { EmbeddingGenerator = new LetterCounter("qo", id) });
        var right = new MilvusCollection<Guid, Passage>(db.Client, _name, new() { EmbeddingGenerator = new LetterCounter("oe", "right") });

        await wrong.EnsureCollectionExistsAsync();
        await Assert.ThrowsAsync<VectorStoreException>(() => wrong.UpsertAsync(new Passage { Text = "four" }));
        await right.UpsertAsync(new Passage { Text = "four" });

        Assert.Equal(4, await right.SearchAsync("one", 9).CountAsync());
        await wrong.SearchAsync("one", 9).ThrowsAsync<VectorStoreException>();
    }

    [Fact]
    public async Task Data_property_that_repeats_the_embedded_text_serves_as_the_stored_text()
    {
        await FillAsync();
        var row = new Row { ["Text"] = "four", ["Embedding"] = "four" };

        await Assert.ThrowsAsync<VectorStoreException>(() => Open("qo").UpsertAsync(row));
        await Open("oe").UpsertAsync(row);

        await Open("qo").SearchAsync("one", 9).ThrowsAsync<VectorStoreException>();
    }

    [Fact]
    public async Task No_model_is_adopted_without_a_stored_text()
    {
        await FillAsync();

        await Open("qo").UpsertAsync(new Row { ["Text"] = "4", ["Embedding"] = "four" });

        Assert.Equal("one", (await Open("oe").SearchAsync("one", 1).SingleAsync()).Record["Text"]);
    }

    [Fact]
    public async Task Field_with_only_nulls_counts_as_empty_and_nulls_do_not_hide_its_vectors()
    {
        var old = db.Store.GetDynamicCollection(_name, new() { Properties = Scalars });
        await old.EnsureCollectionExistsAsync();
        await old.UpsertAsync(Enumerable.Range(1, 20).Select(i => new Row { ["Id"] = new Guid(i, 0, 0, new byte[8]), ["Text"] = "old" }));
        await Open("oe").EnsureCollectionExistsAsync();
        await Assert.ThrowsAsync<VectorStoreException>(() => Open("qo").EnsureCollectionExistsAsync());
        await Open("oe").UpsertAsync(new Row { ["Id"] = Guid.AllBitsSet, ["Text"] = "one", ["Embedding"] = "one" });
        await db.Client.GetCollection(_name).AlterAsync(new Dictionary<string, string>
        {
            ["minimilvus.embedding_probe.Embedding"] = "",
            ["minimilvus.embedding_model.Embedding"] = "",
        });

        await Assert.ThrowsAsync<VectorStoreException>(() => Open("qo").UpsertAsync(new Row { ["Text"] = "a", ["Embedding"] = "a" }));
    }

    private MilvusDynamicCollection Open(string letters) => db.Store.GetDynamicCollection(_name, new()
    {
        Properties = [.. Scalars, new VectorStoreVectorProperty<string>("Embedding", 2)],
        EmbeddingGenerator = new LetterCounter(letters, configuredModel: letters),
    });

    private async Task FillAsync()
    {
        var rows = db.Store.GetDynamicCollection(
            _name, new() { Properties = [.. Scalars, new VectorStoreVectorProperty("Embedding", typeof(float[]), 2)] });
        await rows.EnsureCollectionExistsAsync();
        await rows.UpsertAsync([Embedded("one", 1, 1), Embedded("two", 1, 0), Embedded("three", 0, 2)]);

        static Row Embedded(string text, params float[] vector) => new() { ["Text"] = text, ["Embedding"] = vector };
    }
}
