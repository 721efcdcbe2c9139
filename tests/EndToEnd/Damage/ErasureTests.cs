namespace MiniMilvus.EndToEnd.Damage;

public sealed class ErasureTests
{
    [Fact]
    public async Task Upserted_keys_are_erased_with_their_partition()
    {
        await using var site = new Site();
        var (collectionName, partitionName, vector) = ("c", "p", new[] { 1, 0 });
        await site.StartAsync();
        await site.PostAsync(
            "collections/create", new { collectionName, dimension = 2, idType = "VarChar", @params = new { max_length = 20 } });
        await site.PostAsync("partitions/create", new { collectionName, partitionName });
        await site.PostAsync("entities/insert", new { collectionName, data = new[] { new { id = "kept-key", vector } } });
        await site.PostAsync("entities/upsert", new { collectionName, partitionName, data = new[] { new { id = "secret-key", vector } } });
        await site.FlushAsync(collectionName);
        Assert.NotEmpty(site.FilesWith("secret-key", "objects/deletes"));

        await site.PostAsync("collections/release", new { collectionName });
        await site.PostAsync("partitions/drop", new { collectionName, partitionName });

        await site.UntilErasedAsync("secret-key", "objects");
        Assert.NotEmpty(site.FilesWith("kept-key", "objects"));
    }
}
