using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Conformance.Meta;

public sealed class BucketJournalTests
{
    private readonly ManualTime _time = new();
    private readonly MemoryObjectStore _bucket = new();

    [Fact]
    public async Task Ten_times_the_history_takes_no_more_requests_to_read_and_leaves_no_more_objects()
    {
        var first = await WriteAndMeasureAsync(transactions: 4 * 31);
        Assert.Equal((first.Requests, first.Objects + 1), await WriteAndMeasureAsync(transactions: 40 * 31));
        Assert.NotNull(await _bucket.HeadAsync("meta/start", default)); // The additional one.

        async Task<(long Requests, int Objects)> WriteAndMeasureAsync(int transactions)
        {
            await WriteAsync(transactions);
            using var counting = new CountingObjectStore(_bucket);
            Assert.Equal(transactions, (await Journal(counting).RangeAsync("", default)).Entries.Length);
            return (counting.Totals.Requests, (await ListAsync()).Count);
        }
    }

    [Theory]
    [InlineData(1, "delete")]
    [InlineData(3, "delete")]
    [InlineData(1, "flip")]
    [InlineData(6, "flip")]
    [InlineData(6, "empty")]
    [InlineData(3, "copy")]
    [InlineData(3, "other journal")]
    public async Task Missing_or_damaged_object_is_named_and_nothing_changes(int number, string damage)
    {
        await WriteAsync(transactions: 4);
        var key = $"meta/00000000000{number}";
        var intact = (await _bucket.GetAsync(key, default)).ToArray();
        byte[]? damaged = damage switch
        {
            "flip" => [.. intact[..20], (byte)~intact[20], .. intact[21..]],
            "empty" => [],
            "copy" => (await _bucket.GetAsync("meta/000000000002", default)).ToArray(),
            "other journal" => (JournalObject.Decode(number, intact, key) with { Owner = "other" }).Encode(),
            _ => null,
        };
        await _bucket.DeleteAsync(key, default);
        await (damaged is null ? Task.CompletedTask : _bucket.PutAsync(key, new(damaged), PutCondition.Always, default).AsTask());

        var before = await ListAsync();
        Assert.Contains(key, (await Expect.KindAsync(ErrorKind.Corrupted, OpenAsync)).Message, StringComparison.Ordinal);
        Assert.Equal(before, await ListAsync());

        await _bucket.PutAsync(key, new(intact), PutCondition.Always, default);
        await using var store = await OpenAsync();
        Assert.Equal(4, (await store.RangeAsync("", default)).Entries.Length);
    }

    [Fact]
    public async Task Reader_catches_up_after_cleanup_has_deleted_its_position()
    {
        await WriteAsync(transactions: 1);
        var reader = new BucketJournal(_bucket, BucketJournal.ServerPrefix, _time) { ListingInterval = TimeSpan.FromHours(1) };
        Assert.Null(await reader.GetAsync("k99", default));
        await WriteAsync(transactions: 100);
        Assert.Null(await reader.Objects.HeadAsync(reader.Number + 1, default));
        Assert.NotNull(await reader.GetAsync("k99", default));
    }

    [Fact]
    public void Format_is_stable()
    {
        var fence = new JournalObject(JournalObjectKind.Fence, Number: 43, Base: 40, Previous: 0x01020304, Owner: "", Payload: []).Encode();
        Assert.Equal(JournalObject.FenceBytes, fence.Length);
        Assert.Equal("4d4d4d4554414f01042b0000000000000028000000000000000403020100000000000000004fc30460", Convert.ToHexStringLower(fence));
    }

    private BucketJournal Journal(IObjectStore objects) => new(objects, BucketJournal.ServerPrefix, _time);

    private Task<BucketMetaStore> OpenAsync() => BucketMetaStore.OpenAsync(Journal(_bucket), new("host/1/a", "a"), _time, default);

    private ValueTask<List<ObjectInfo>> ListAsync() => _bucket.ListAsync("", default).ToListAsync();

    /// <summary>The clock stands still, so a second call also shows that no lease is waited for after a clean stop.</summary>
    private async Task WriteAsync(int transactions)
    {
        await using var store = await OpenAsync();
        for (var i = 0; i < transactions; i++)
        {
            await store.TransactAsync([], [new MetaOperation.Put($"k{i}", new byte[1])], default);
        }
    }
}
