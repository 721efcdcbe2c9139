using Row = System.Collections.Generic.Dictionary<string, object?>;

namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class MissingVectorTests(Database db)
{
    [Fact]
    public async Task Record_type_without_a_vector_supports_everything_but_search()
    {
        var settings = await db.CreateAsync<string, Setting>([new() { Name = "a", Value = "1" }, new() { Name = "b", Value = "1" }]);
        await settings.DeleteAsync("b");

        Assert.Equal("1", (await settings.GetAsync("a", new() { IncludeVectors = true }))!.Value);
        Assert.Equal("a", (await settings.GetAsync(s => s.Value == "1", 5).SingleAsync()).Name);
        await settings.SearchAsync(Note.Origin, 1).ThrowsAsync<InvalidOperationException>();
    }

    [Fact]
    public async Task Null_vector_is_read_as_null_and_is_never_a_hit()
    {
        float[] vector = [1, 0];
        var drafts = await db.CreateAsync<int, Draft>(
            [new() { Id = 1 }, new() { Id = 2, Floats = vector }, new() { Id = 3, Floats = vector, Halves = [Half.One, Half.One] }]);
        await drafts.UpsertAsync(new Draft { Id = 2 });

        await CheckAsync();
        await db.Client.GetCollection(drafts.Name).FlushAsync();
        await db.Client.GetCollection(drafts.Name).ReleaseAsync();
        await CheckAsync();

        async Task CheckAsync()
        {
            Assert.Equal(3, (await drafts.SearchAsync(vector, 5, new() { VectorProperty = d => d.Floats }).SingleAsync()).Record.Id);
            Assert.Equal(3, (await drafts.SearchAsync(vector, 5, new() { VectorProperty = d => d.Halves }).SingleAsync()).Record.Id);
            var all = await drafts.GetAsync([1, 2, 3], new() { IncludeVectors = true }).ToListAsync();
            Assert.Equal([(null, null), (null, null), (2, 2)], all.Select(d => (d.Floats?.Length, d.Halves?.Length)));
            Assert.True(await drafts.GetAsync(1, new() { IncludeVectors = true }) is { Floats: null, Halves: null });
        }
    }

    [Fact]
    public async Task Null_text_is_not_embedded_and_its_record_is_found_only_by_keywords()
    {
        var generator = new LetterCounter("ab");
        var rows = await db.CreateDynamicAsync(
            new VectorStoreKeyProperty("id", typeof(int)),
            new VectorStoreDataProperty("title", typeof(string)) { IsFullTextIndexed = true },
            new VectorStoreVectorProperty("v", typeof(string), 2) { EmbeddingGenerator = generator });
        await rows.UpsertAsync([new Row { ["id"] = 1, ["title"] = "fox" }, new Row { ["id"] = 2, ["v"] = "a" }]);
        await rows.UpsertAsync(new Row { ["id"] = 3 });

        Assert.Equal([1, 1, 1], generator.BatchSizes); // One text, and the first probe twice.
        Assert.Equal(2, (await rows.SearchAsync("a", 5).SingleAsync()).Record["id"]);
        Assert.Equal([1, 2], await rows.HybridSearchAsync("a", ["fox"], 5).Select(h => (int)h.Record["id"]!).Order().ToListAsync());
    }

    public sealed class Setting
    {
        [VectorStoreKey] public string Name { get; set; } = "";
        [VectorStoreData(IsIndexed = true)] public string? Value { get; set; }
    }

    public sealed class Draft
    {
        [VectorStoreKey] public int Id { get; set; }
        [VectorStoreVector(2)] public ReadOnlyMemory<float>? Floats { get; set; }
        [VectorStoreVector(2)] public Half[]? Halves { get; set; }
    }
}
