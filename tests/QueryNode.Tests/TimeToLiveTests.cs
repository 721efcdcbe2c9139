using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Rows that have outlived collection.ttl.seconds are in no answer; how old a row is, timestamps say and no clock.</summary>
public sealed class TimeToLiveTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Expired_rows_disappear_from_every_answer(bool isSealed)
    {
        await using var world = await World.ReadyAsync();
        await world.PutAsync(world.Record with { Properties = world.Record.Properties.SetItem(TimeToLive.Property, "5") });
        world.Insert(10, [1, 2]);
        world.Insert(Seconds(3), [3, 4]);
        world.Delete(Seconds(4), [4]);
        world.Tick(Seconds(9));
        if (isSealed)
        {
            await world.FlushAsync(1);
            await world.Journal.WaitAsync(6003);
        }

        await AssertSeesAsync(Seconds(4), 1, 2, 3);
        await AssertSeesAsync(Seconds(5) + 9, 1, 2, 3);
        await AssertSeesAsync(Seconds(5) + 10, 3);
        await AssertSeesAsync(Seconds(8) - 1, 3);
        await AssertSeesAsync(Seconds(8));

        // Without the property they are there again, as long as no compaction has taken them away.
        await world.PutAsync(world.Record with { Properties = world.Record.Properties.Remove(TimeToLive.Property) });
        await AssertSeesAsync(Seconds(8), 1, 2, 3);

        async Task AssertSeesAsync(ulong at, params long[] keys)
        {
            foreach (var filter in new[] { "", "id in [1, 2, 3, 4]" })
            {
                Assert.Equal(keys, await world.KeysAsync(at, filter, r => r.Exact()));
                Assert.Equal(keys.Length, (await world.RetrieveAsync(at, filter, r => r.Exact() with { CountOnly = true })).Count);
                foreach (var isPage in new[] { false, true })
                {
                    var found = await world.SearchAsync(at, World.VectorOf(1), 9, filter,
                        r => r.Exact() with { Options = new() { IsPage = isPage } });
                    Assert.Equal(keys, World.Keys(found.Keys).Order());
                }
            }
        }
    }

    [Fact]
    public async Task Scan_for_a_subscriber_uses_the_latest_time_to_live() // (C2)
    {
        await using var world = await World.ReadyAsync();
        var unlimited = world.Record;
        await world.PutAsync(unlimited with { Properties = unlimited.Properties.SetItem(TimeToLive.Property, "5") });
        world.Insert(10, [1]);
        world.Tick(Seconds(9));
        Assert.Empty(await world.KeysAsync(Seconds(9)));

        await world.PutUnseenAsync(unlimited);
        Assert.Equal([1], await world.KeysAsync(Seconds(9), "", r => r.Exact() with { PageBytes = 1024 }));
    }

    private static ulong Seconds(ulong seconds) => (seconds * 1000) << Timestamp.LogicalBits;
}
