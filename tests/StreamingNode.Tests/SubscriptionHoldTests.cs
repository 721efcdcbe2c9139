using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.StreamingNode.Append;
using MiniMilvus.StreamingNode.Checkpoint;

namespace MiniMilvus.StreamingNode.Tests;

/// <summary>C5, on a log of 100-byte entries of which subscribers may hold 1,000 bytes.</summary>
public sealed class SubscriptionHoldTests : IAsyncLifetime
{
    private static readonly PChannel s_channel = new("p");

    private readonly ManualTime _time = new();
    private readonly ScriptedLog _log = new();
    private readonly BacklogGauge _backlog = new(3200);
    private readonly CatalogSnapshot _catalog;

    public SubscriptionHoldTests()
    {
        var collection = new CollectionRecord
        {
            Id = new(7), Database = "default", Name = "c", State = DdlState.Created, Channels = [], Partitions = [],
            Schema = new() { Name = "c", Fields = [] }, CreatedAt = default, UpdatedAt = default,
        };
        var positions = ImmutableSortedDictionary<string, LogPosition>.Empty.Add(s_channel.Name, new(0, 5));
        var subscription = new SubscriptionRecord(collection.Id, "s", positions, _time.GetUtcNow().AddHours(1)) { Token = "t" };
        _catalog = CatalogSnapshot.Of(new MetaRange(
            [
                new(CatalogKeys.Collection(collection.Id), CatalogCodec.Encode(collection), 1, 1, 1, 0),
                new(CatalogKeys.Subscription(collection.Id, "s"), CatalogCodec.Encode(subscription), 1, 1, 1, 0),
            ], 1));
    }

    public async ValueTask InitializeAsync()
    {
        var writer = await _log.OpenWriterAsync(s_channel.Name, new Term(1), default);
        var entries = Enumerable.Repeat<ReadOnlyMemory<byte>>(new byte[100], 30).ToArray();
        foreach (var placed in await writer.AppendBatchAsync(entries, false, default))
        {
            _backlog.Add(placed.Position, 100);
        }
    }

    public ValueTask DisposeAsync() => _log.DisposeAsync();

    [Fact]
    public async Task Log_is_held_up_to_the_byte_limit_and_does_not_count_as_backlog()
    {
        var holds = new SubscriptionHolds(s_channel, _log, 1000, _time);
        Assert.Equal(3, await LimitAsync(holds, consumed: 3));
        Assert.Equal(5, await LimitAsync(holds, consumed: 15));
        Assert.Equal(1500, _backlog.Bytes);
        Assert.Equal(6, await LimitAsync(holds, consumed: 16));
        Assert.Equal(20, await LimitAsync(holds, consumed: 30));
    }

    [Theory]
    [InlineData(3, 0), InlineData(11, 0.6), InlineData(30, 1)]
    public async Task Share_of_the_byte_limit_rises_before_the_position_is_truncated(long consumed, double share)
    {
        var holds = new SubscriptionHolds(s_channel, _log, 1000, _time);
        await LimitAsync(holds, consumed: 3);
        await LimitAsync(holds, consumed);
        Assert.Equal(share, holds.ShareUsed(_catalog), precision: 3);
    }

    [Fact]
    public async Task New_owner_counts_what_its_predecessor_held() =>
        Assert.Equal(20, await LimitAsync(new SubscriptionHolds(s_channel, _log, 1000, _time), consumed: 30));

    [Fact]
    public async Task Expired_subscription_holds_nothing()
    {
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(15, await LimitAsync(new SubscriptionHolds(s_channel, _log, 1000, _time), consumed: 15));
    }

    private async Task<long> LimitAsync(SubscriptionHolds holds, long consumed) =>
        (await holds.LimitAsync(_catalog, _backlog, new LogPosition(0, consumed), default)).Entry;
}
