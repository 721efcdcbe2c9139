using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Storage.Tests.Cache;

public sealed class CacheFetchTests
{
    private const int Chunk = BucketReader.ChunkBytes;

    public static TheoryData<string> Reads => ["get", "view", "range"];

    [Theory]
    [InlineData(0, 1)]
    [InlineData(Chunk - 1, 1)]
    [InlineData(Chunk, 2)]
    [InlineData(Chunk + 1, 3)]
    public void Object_is_downloaded_once_and_open_views_share_its_mapping(int bytes, int requests)
    {
        using var world = new CacheWorld();
        var content = world.Put("a", bytes);
        using var view = world.Map("a")!;
        var steps = world.Disk.Steps;
        Assert.Equal(0, world.Read("a", "view"));
        Assert.Equal(steps, world.Disk.Steps);
        Assert.Equal(Crc32C.Of(content), view.Checksum);
        var found = world.Cache.Statistics;
        Assert.Equal((1L, 1L, requests, bytes), (found.Hits, found.Misses, found.Requests, found.FetchedBytes));
        Assert.True(world.Steps.Run(world.Cache.GetRangeAsync("a", bytes + 1, 10, default)).IsEmpty);
    }

    [Theory]
    [MemberData(nameof(Reads))]
    public void Concurrent_misses_share_a_fetch_that_outlives_its_first_caller(string how)
    {
        using var world = new CacheWorld();
        using var first = new CancellationTokenSource();
        world.Put("a");
        var held = world.Hold();
        Task[] reads = [world.ReadAsync("a", how, first.Token), world.ReadAsync("a", how), world.ReadAsync("a", how)];
        first.Cancel();
        Assert.ThrowsAny<OperationCanceledException>(() => world.Steps.Run(reads[0]));
        held.SetResult();
        world.Steps.Run(Task.WhenAll(reads[1..]));
        Assert.Single(world.Requests);
    }

    [Fact]
    public void Whole_read_and_mapping_share_a_request()
    {
        using var world = new CacheWorld();
        world.Put("a");
        var held = world.Hold();
        var reads = Task.WhenAll(world.ReadAsync("a", "get"), world.ReadAsync("a", "view"));
        held.SetResult();
        world.Steps.Run(reads);
        Assert.Single(world.Requests);
    }

    [Fact]
    public void Fetch_is_canceled_when_its_last_caller_leaves_or_the_cache_closes()
    {
        using var world = new CacheWorld();
        using var caller = new CancellationTokenSource();
        world.Put("a");
        world.Hold();
        _ = world.ReadAsync("a", "view", caller.Token);
        var other = world.ReadAsync("a", "range");
        caller.Cancel();
        world.Steps.Settle();
        Assert.Equal(1, world.InFlight);
        world.Cache.Dispose();
        Assert.Equal(ErrorKind.Unavailable, Assert.Throws<MiniMilvusException>(() => world.Steps.Run(other)).Kind);
    }

    [Theory]
    [MemberData(nameof(Reads))]
    public void Invalidation_covers_both_tiers_and_fetches_in_flight(string how)
    {
        using var world = new CacheWorld(memoryBytes: 1 << 20);
        string[] keys = ["1/cached", "1/fetching", "2/other"];
        Array.ForEach(keys, key => world.Put(key));
        Assert.Equal(2, world.Read(keys[0], how) + world.Read(keys[2], how));
        var held = world.Hold();
        var fetching = world.ReadAsync(keys[1], how);
        Array.ForEach(keys[..2], key => world.Put(key));
        world.Cache.Invalidate("1/");
        held.SetResult();
        world.Steps.Run(fetching);
        Assert.Equal([1, 0, 0], keys.Select(key => world.Read(key, how)));
    }

    [Fact]
    public void Download_buffers_four_chunks_and_does_not_block_range_reads()
    {
        using var world = new CacheWorld();
        world.Put("a", (5 * Chunk) + 1);
        var held = world.Hold(request => request == $"range a {Chunk}");
        var download = world.ReadAsync("a", "view");
        world.Steps.Settle();
        Assert.Equal(2 + 4, world.Requests.Count);
        Assert.Equal(1, world.Read("a", "range"));
        held.SetResult();
        world.Steps.Run(download);
        Assert.Equal(0, world.Read("a", "range"));
    }

    [Fact]
    public void Requests_are_bounded_and_whole_reads_leave_half_to_ranges()
    {
        using var world = new CacheWorld(diskBytes: 0);
        var keys = Enumerable.Range(0, 300).Select(i => $"{i}").ToList();
        keys.ForEach(key => world.Put(key));
        var held = world.Hold();
        var whole = Task.WhenAll(keys.Select(key => world.ReadAsync(key, "view")));
        Assert.Equal(128, world.InFlight);
        var ranges = Task.WhenAll(keys.Select(key => world.ReadAsync(key, "range")));
        Assert.Equal(256, world.InFlight);
        held.SetResult();
        world.Steps.Run(Task.WhenAll(whole, ranges));
    }

    [Fact]
    public void Bucket_failure_during_a_download_is_reported_and_leaks_nothing()
    {
        using var world = new CacheWorld(diskBytes: 3 * Chunk);
        world.Put("a", (2 * Chunk) + 1);
        for (var attempt = 0; attempt < 4; attempt++)
        {
            var held = world.Hold(request => request == $"range a {Chunk}");
            var read = world.ReadAsync("a", "view");
            held.SetException(MiniMilvusException.Unavailable("outage"));
            Assert.Equal(ErrorKind.Unavailable, Assert.Throws<MiniMilvusException>(() => world.Steps.Run(read)).Kind);
            Assert.Equal(ErrorKind.NotFound, Assert.Throws<MiniMilvusException>(() => world.Map("absent")).Kind);
        }

        world.Hold().SetResult();
        Assert.NotNull(world.Map("a"));
        Assert.Single(world.Files);
    }

    [Fact]
    public void Memory_tier_evicts_the_least_recently_used_and_empties_when_idle()
    {
        using var world = new CacheWorld(diskBytes: 0, memoryBytes: 9 * CacheWorld.Block);
        "012345678".ToList().ForEach(key => world.Put($"{key}"));
        world.Put("L", 2 * CacheWorld.Block);
        Assert.Equal("11111111" + "0101" + "11", string.Concat(("01234567" + "0801" + "LL").Select(key => world.Read($"{key}"))));
        for (var i = 0; i < 3; i++)
        {
            world.Steps.Advance(TimeSpan.FromSeconds(40));
            Assert.Equal(0, world.Read("0"));
        }

        world.Steps.Advance(TimeSpan.FromSeconds(65));
        world.Steps.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(0, world.Cache.Statistics.MemoryBytes);
    }
}
