using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Conformance.S3;

/// <summary>Buckets that are healthy, but slow or particular.</summary>
public sealed class OrdinaryBucketTests
{
    private readonly ManualTime _time = new();

    [Fact]
    public async Task Slow_upload_outlasts_its_timeout_while_it_makes_progress()
    {
        const int Bytes = 64 << 20; // Far more than the sockets buffer.
        await using var fake = await FakeS3.StartAsync();
        using var store = await OpenAsync(fake);
        fake.Received = bytes => _time.Advance(TimeSpan.FromSeconds(bytes / 600_000.0));

        await store.PutAsync("a", new(new byte[Bytes]), PutCondition.Always, default);

        Assert.True(_time.GetElapsedTime(0) > store.Options.TimeoutOf(Bytes));
        Assert.Equal(Bytes, fake.StoredBytes);
    }

    [Theory]
    [InlineData(100), InlineData(BucketReader.ChunkBytes), InlineData(BucketReader.ChunkBytes + 100)]
    public async Task Cache_reads_from_a_store_that_ignores_ranges_past_the_end(int bytes)
    {
        await using var fake = await FakeS3.StartAsync();
        using var store = await OpenAsync(fake);
        var (content, disk) = (new byte[bytes], new SimulatedDisk(_time, 1, 1L << 40).Mount());
        new Random(1).NextBytes(content);
        await store.PutAsync("a", new(content), PutCondition.Always, default);
        fake.IgnoresLongRanges = true;
        using var cache = await CachingObjectStore.OpenAsync(store, "", disk, new(), TimeProvider.System, NullLogger.Instance, default);

        using var found = await cache.ViewAsync("a", default);

        Assert.True(found.Bytes.Span.SequenceEqual(content));
    }

    [Fact]
    public async Task Digest_is_sent_from_the_first_put_that_needs_it()
    {
        await using var fake = await FakeS3.StartAsync();
        using var store = await OpenAsync(fake);
        fake.RequiresDigest = true;

        await store.PutAsync("a", new([1]), PutCondition.Absent, default);
        await store.PutAsync("b", new([2]), PutCondition.Absent, default);

        Assert.Equal((3, 2L), (fake.Requests.Count(r => r.Method == "PUT"), fake.StoredBytes));
    }

    private async Task<S3ObjectStore> OpenAsync(FakeS3 fake) =>
        await S3ObjectStore.OpenAsync(fake.As(S3Profile.Generic).Options(S3Profile.Generic), _time, default);
}
