using MiniMilvus.Storage.S3;

namespace MiniMilvus.EndToEnd.Damage;

public sealed class BucketFaultTests
{
    [Theory]
    [InlineData(true), InlineData(false, Explicit = true)]
    public async Task Full_bucket_serves_reads_until_repair_frees_space(bool duringWrite)
    {
        await using var bucket = (await FakeS3.StartAsync()).As(S3Profile.Generic);
        await using var site = await StartAsync(bucket, hasOwnProcess: true);
        await site.CreateAsync("large");
        await site.InsertAsync("large", [.. Enumerable.Range(1, 10_000)]);
        await site.FlushAsync("large");

        bucket.QuotaBytes = bucket.StoredBytes - 100_000;
        var pending = duringWrite ? site.TryInsertAsync("large", 0) : Task.CompletedTask;
        await site.UntilAsync("the bucket is full", () => site.PageAsync("/healthz"));
        for (var second = 0; second < 15; second++) // Outlasts the timestamp window, the lease and the bound of staleness.
        {
            string[] levels = ["Strong", "Bounded", "Session", "Eventually"];
            Assert.All(await Task.WhenAll(levels.Select(level => site.KeysAsync("c", level))), keys => Assert.Equal("1", keys));
            await Task.Delay(1000);
        }

        Assert.Contains("minimilvus repair space", await site.TryInsertAsync("c", 9), StringComparison.Ordinal);
        await site.ExpectAsync(1, "writes are rejected: the bucket is full", "doctor");
        await site.UntilAsync("kind=\"rejected_writes\"} 1", () => site.PageAsync("/metrics"));
        await site.ExpectAsync(1, "DESTROYS", "repair", "space", "--destroy", "large");
        await site.ExpectAsync(0, "repaired", "repair", "space", "--destroy", "large", "--accept-data-loss");
        await site.UntilAsync("{}", () => site.AskAsync("collections/drop", new { collectionName = "large" }));
        await pending;
        await AssertKeepsNewRowAsync(site);
    }

    [Fact]
    public async Task Damaged_log_in_a_bucket_is_cut_at_its_first_lost_entry()
    {
        await using var bucket = (await FakeS3.StartAsync()).As(S3Profile.Generic);
        await using var site = await StartAsync(bucket);
        bucket.Requests.Clear();
        await site.InsertAsync("c", 8);
        await site.InsertAsync("c", 9);
        await site.StopAsync();
        bucket.Place(bucket.Requests.First(r => r.Method == "PUT" && r.Key.Contains("/logs/", StringComparison.Ordinal)).Key, new byte[99]);

        await site.ExpectAsync(1, "1 entries lost", "repair", "log");
        await site.ExpectAsync(1, "rows or deletes of 'c'", "repair", "log", "--cut");
        await site.ExpectAsync(0, "repaired", "repair", "log", "--cut", "--accept-data-loss");

        await site.StartAsync();
        await AssertKeepsNewRowAsync(site);
    }

    [Fact]
    public async Task Start_skips_the_delete_markers_of_a_versioned_bucket_and_doctor_warns_of_them()
    {
        await using var bucket = (await FakeS3.StartAsync()).As(S3Profile.Generic);
        bucket.IsVersioned = true;
        await using var site = await StartAsync(bucket);

        // Listings pass over the journal's deletions since `start` was written, so the load ends right after such a write.
        for (var i = 0; bucket.Requests.Count(r => r is { Method: "PUT", Key: "files/meta/start" }) < 2; i++)
        {
            Assert.True(i < 2000, "the journal's start object was not written twice");
            await site.PostAsync(i % 2 == 0 ? "aliases/create" : "aliases/drop", new { collectionName = "c", aliasName = "a" });
        }

        await site.StopAsync();
        bucket.MarkersScanned = 0;
        await site.StartAsync();

        // Two listings pass over the last 256 to 265 progress marks. Listing all marks would cost 1,000, and the whole journal 2,000.
        Assert.InRange(bucket.MarkersScanned, 0, 800);
        Assert.Equal("1", await site.KeysAsync("c"));
        await site.ExpectAsync(0, "the bucket is versioned", "doctor");
    }

    private static async Task<Site> StartAsync(FakeS3 bucket, bool hasOwnProcess = false)
    {
        var site = new Site(bucket) { IsHurried = false, HasOwnProcess = hasOwnProcess };
        await site.StartAsync();
        await site.CreateAsync("c");
        await site.InsertAsync("c", 1);
        Assert.Equal("1", await site.KeysAsync("c"));
        return site;
    }

    private static async Task AssertKeepsNewRowAsync(Site site)
    {
        await site.InsertAsync("c", 2);
        await site.StopAsync();
        await site.StartAsync();
        Assert.Equal("1 2", await site.KeysAsync("c"));
    }
}
