using Microsoft.Extensions.AI;
using Microsoft.Extensions.DependencyInjection;
using Row = System.Collections.Generic.Dictionary<string, object?>;

namespace MiniMilvus.VectorData.Tests;

/// <summary>The calls that .NET's AI chat template and Microsoft.Extensions.DataIngestion make to a store.</summary>
[Collection(nameof(Database))]
public sealed class ChatTemplateTests(Database db)
{
    private const string Name = "data-Chat.Web-chunks";
    private const int PageSize = 1000;

    [Fact]
    public async Task Documents_are_ingested_as_dictionaries_replaced_and_searched_as_objects()
    {
        await using var services = new ServiceCollection().AddSingleton(db.Client)
            .AddSingleton<IEmbeddingGenerator>(new LetterCounter("ab"))
            .AddMilvusVectorStore().AddMilvusCollection<Guid, Chunk>(Name).BuildServiceProvider();
        var chunks = services.GetRequiredService<VectorStoreCollection<Guid, Chunk>>();

        await IngestAsync(services, @"docs\one.md", Enumerable.Repeat("a", PageSize + 50), []);
        await IngestAsync(services, "two.md", ["ab"], []);
        await IngestAsync(services, @"docs\one.md", ["b", "aab"], new() { ["key-words"] = new[] { "letters" } });

        Assert.Equal(["aab", "ab", "b"], await chunks.SearchAsync("a", 5).Select(h => h.Record.Text).ToListAsync());
        Assert.Equal("ab", (await chunks.SearchAsync("a", 5, new() { Filter = c => c.Document == "two.md" }).SingleAsync()).Record.Text);
    }

    /// <summary>Older versions of the template store each document's version in such a record.</summary>
    [Fact]
    public async Task Zero_vector_is_accepted_with_cosine_similarity()
    {
        var rows = await db.CreateDynamicAsync(
            new VectorStoreKeyProperty("id", typeof(string)), new VectorStoreVectorProperty("v", typeof(float[]), 2));
        await rows.UpsertAsync(new Row { ["id"] = "a", ["v"] = Note.Origin });

        Assert.Single(await rows.GetAsync(r => true, int.MaxValue).ToListAsync());
    }

    private static async Task IngestAsync(IServiceProvider services, string document, IEnumerable<string> texts, Row metadata)
    {
        // The ingestion library disposes the container's store after each run.
        using var store = services.GetRequiredService<VectorStore>();
        using var rows = store.GetDynamicCollection(Name, new()
        {
            Properties =
            [
                new VectorStoreKeyProperty("key", typeof(Guid)),
                new VectorStoreDataProperty("documentid", typeof(string)) { IsIndexed = true },
                new VectorStoreDataProperty("content", typeof(string)),
                new VectorStoreVectorProperty("embedding", typeof(string), 2) { DistanceFunction = DistanceFunction.CosineDistance },
                .. metadata.Select(m => new VectorStoreDataProperty(m.Key, m.Value!.GetType())),
            ],
        });
        await rows.EnsureCollectionExistsAsync();

        List<Row> outdated = [];
        for (var skip = 0; skip == outdated.Count; skip += PageSize)
        {
            var page = rows.GetAsync(r => (string)r["documentid"]! == document, PageSize, new() { Skip = skip });
            outdated.AddRange(await page.ToListAsync());
        }

        await rows.UpsertAsync(texts.Select(
            text => new Row(metadata) { ["key"] = Guid.NewGuid(), ["documentid"] = document, ["content"] = text, ["embedding"] = text }));
        await rows.DeleteAsync(outdated.Select(r => r["key"]!));
    }

    public sealed class Chunk
    {
        [VectorStoreKey(StorageName = "key")] public required Guid Id { get; set; }
        [VectorStoreData(StorageName = "documentid")] public required string Document { get; set; }
        [VectorStoreData(StorageName = "content")] public required string Text { get; set; }

        [VectorStoreVector(2, StorageName = "embedding", DistanceFunction = DistanceFunction.CosineDistance)]
        public string? Embedding => Text;
    }
}
