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

    [Theory]
    [InlineData("collections/compact")]
    [InlineData("collections/drop")]
    public async Task Erasure_ends_while_another_collection_writes_to_the_log(string route)
    {
        await using var site = new Site();
        await site.StartAsync();
        await site.CreateAsync("busy");
        await site.CreateAsync("secret");
        await site.InsertAsync("busy", 1);
        await site.InsertAsync("secret", 1, 2);
        await site.PostAsync("entities/delete", new { collectionName = "secret", filter = "id == 1" });

        await site.PostAsync(route, new { collectionName = "secret" });

        var key = 1;
        await site.UntilAsync("[]", async () =>
        {
            await site.InsertAsync("busy", ++key);
            return $"[{string.Join(' ', site.FilesWith("secret-row-1"))}]";
        });
        Assert.Equal(string.Join(' ', Enumerable.Range(1, key)), await site.KeysAsync("busy"));
        if (route == "collections/compact")
        {
            await site.UntilAsync("are no longer on disk", async () => (await site.RunAsync("doctor")).Output);
        }
    }

    [Fact]
    public async Task Doctor_names_the_places_that_hold_erased_rows()
    {
        await using var site = new Site { IsHurried = false };
        await site.StartAsync();
        await site.CreateAsync("secret");
        await site.InsertAsync("secret", 1, 2);
        await site.PostAsync("entities/delete", new { collectionName = "secret", filter = "id == 1" });

        await site.PostAsync("collections/compact", new { collectionName = "secret" });

        await site.UntilAsync("may still be in replaced segments that await their deletion, log by-dev-rootcoord-dml_0",
            async () => (await site.RunAsync("doctor")).Output);
        Assert.NotEmpty(site.FilesWith("secret-row-1", "logs"));
    }
}
