using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Host.Tests.Subscriptions;
using static MiniMilvus.Host.Tests.Keys.KeyedCollection;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>S23: a longer time to live revives no row.</summary>
[Trait("Speed", "Slow")]
public sealed class FinalExpiryTests(SubscriptionServer server) : IClassFixture<SubscriptionServer>
{
    [Theory]
    [InlineData("3600")]
    [InlineData("0")]
    public async Task Rows_of_a_mistyped_time_to_live_come_back_only_in_a_fork_at_an_earlier_time(string corrected)
    {
        var rows = await new KeyedCollection(server, $"mistyped_{corrected}").CreateAsync();
        await rows.SetAsync(RetentionPeriod.Property, "3600");
        await rows.SetAsync(TimeToLive.Property, "3600");
        AssertOk(await rows.InsertAsync("1:a:1 2:a:1"));
        var before = await server.NowAsync();

        await rows.SetAsync(TimeToLive.Property, "1");
        await SubscriptionServer.UntilAsync(async () => await rows.CountAsync() == 0);
        await rows.SetAsync(TimeToLive.Property, corrected);
        Assert.Null(await rows.ImportAsync("", "2:a:2"));

        Assert.Equal("2:a:2", await rows.RowsAsync());
        Assert.Equal("2:a:2", await ForkAsync("late", "now"));
        await server.CompactAsync(rows.Name);
        await server.RestartAsync();
        Assert.Equal("2:a:2", await rows.RowsAsync());
        Assert.Equal("1:a:1 2:a:1", await ForkAsync("early", $"{before}"));

        async Task<string> ForkAsync(string name, string at)
        {
            var fork = new KeyedCollection(server, $"{name}_{corrected}");
            var request = new RestoreSnapshotRequest { CollectionName = rows.Name, TargetCollectionName = fork.Name, Base = new() };
            request.Base.Properties["minimilvus.at"] = at;
            Assert.Equal("", (await server.Milvus.RestoreSnapshotAsync(request)).Status.Reason);
            await fork.LoadAsync();
            return await fork.RowsAsync();
        }
    }
}
