using MiniMilvus.Client;

namespace MiniMilvus.Embedded.Tests;

public sealed class SubscriptionTests
{
    private static readonly EmbeddedMilvusOptions s_options = new() { Settings = AnyDisk.Settings };

    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Named_subscription_delivers_changes_and_reports_errors()
    {
        await using var db = await EmbeddedMilvus.OpenTemporaryAsync(s_options);
        using var deadline = new CancellationTokenSource(s_patience);
        var points = await CreateAsync(db.Client);
        await points.SubscribeAsync(subscription: "reader").FirstAsync(deadline.Token);
        await points.InsertAsync([FieldData.Create<long>("id", [7]), FieldData.CreateFloatVector("vector", new float[2], 2)]);

        var insert = await points.SubscribeAsync(subscription: "reader")
            .FirstAsync(c => c.Operation == ChangeOperation.Insert, deadline.Token);
        await points.AcknowledgeAsync("reader", insert.Token);

        Assert.Equal([7], insert.Fields.Column<long>("id").Data);
        Assert.Equal(insert.Token, Assert.Single(await points.ListSubscriptionsAsync()).Token);
        var unknown = db.Client.GetCollection("unknown").SubscribeAsync();
        Assert.Equal(100, (await Assert.ThrowsAsync<MilvusException>(() => unknown.FirstAsync(deadline.Token).AsTask())).ErrorCode);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Disposal_ends_a_subscription_whose_consumer_is_not_reading()
    {
        var db = await EmbeddedMilvus.OpenTemporaryAsync(s_options);
        await using var changes = (await CreateAsync(db.Client)).SubscribeAsync().GetAsyncEnumerator();
        Assert.True(await changes.MoveNextAsync());

        await db.DisposeAsync().AsTask().WaitAsync(s_patience);

        await Assert.ThrowsAsync<ObjectDisposedException>(async () =>
        {
            while (await changes.MoveNextAsync().AsTask().WaitAsync(s_patience))
            {
                Assert.Equal(ChangeOperation.Watermark, changes.Current.Operation);
            }
        });
    }

    private static Task<MilvusCollection> CreateAsync(MilvusClient client) => client.CreateCollectionAsync(
        "points", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
}
