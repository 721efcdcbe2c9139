using MiniMilvus.Client;
using Row = System.Collections.Generic.Dictionary<string, object?>;

namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class NameTests(Database db)
{
    [Theory]
    [InlineData("data-app-chunks", "_enc_data_2Dapp_2Dchunks")]
    [InlineData("a_2D-", "_enc_a_5F2D_2D")]
    [InlineData("2025", "_enc_2025")]
    [InlineData("é 文😀\n", "_enc__E9_20_u6587_uD83D_uDE00_0A")]
    [InlineData("true", "true")]
    [InlineData("a_2Db", "a_2Db")]
    [InlineData("_enc_", "_enc_")]
    [InlineData("_enc__20", "_enc__20")]
    [InlineData("_enc_notes", "_enc_notes")]
    [InlineData("_enc_a_2db_u002D", "_enc_a_2db_u002D")]
    [Trait("Speed", "Slow")]
    public async Task Collection_is_found_and_listed_under_the_name_that_the_program_uses(string name, string stored)
    {
        var notes = db.Store.GetCollection<long, Note>(name);
        await notes.EnsureCollectionExistsAsync();

        Assert.Equal((name, stored), (notes.Name, ((MilvusCollection)notes.GetService(typeof(MilvusCollection))!).Name));
        Assert.True(await db.Client.HasCollectionAsync(stored));
        Assert.True(await db.Store.CollectionExistsAsync(name));
        Assert.True(await db.Store.CollectionExistsAsync(stored));
        Assert.Contains(name, await db.Store.ListCollectionNamesAsync().ToListAsync());

        await db.Store.EnsureCollectionDeletedAsync(name);
        Assert.False(await db.Client.HasCollectionAsync(stored));
    }

    [Fact]
    public async Task Name_that_is_too_long_after_encoding_is_rejected()
    {
        var name = new string('文', 42);
        var error = await Assert.ThrowsAsync<VectorStoreException>(
            () => db.Store.GetCollection<long, Note>(name).EnsureCollectionExistsAsync());

        Assert.Equal(name, error.CollectionName);
        Assert.Contains("_u6587': expected 1 to 255", error.Message);
    }

    [Fact]
    public async Task Properties_may_have_any_storage_name()
    {
        var rows = await db.CreateDynamicAsync(
            new VectorStoreKeyProperty("@id", typeof(int)),
            new VectorStoreDataProperty("True", typeof(bool)) { IsIndexed = true },
            new VectorStoreDataProperty("text", typeof(string)) { StorageName = "a or b", IsFullTextIndexed = true },
            new VectorStoreVectorProperty("größe", typeof(float[]), 2));
        await rows.UpsertAsync(Enumerable.Range(0, 3).Select(
            id => new Row { ["@id"] = id, ["True"] = id > 0, ["text"] = "fox", ["größe"] = new float[] { 1, id } }));
        await rows.DeleteAsync(2);

        var hit = await rows.HybridSearchAsync(
            new float[] { 1, 0 }, ["fox"], 5, new() { Filter = r => (bool)r["True"]!, IncludeVectors = true }).SingleAsync();

        Assert.Equal(new Row { ["@id"] = 1, ["True"] = true, ["text"] = "fox", ["größe"] = new float[] { 1, 1 } }, hit.Record);
    }
}
