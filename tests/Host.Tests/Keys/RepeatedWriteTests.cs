using System.Text.Json;
using MiniMilvus.Host.Tests.Subscriptions;
using static MiniMilvus.Host.Tests.Keys.KeyedCollection;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>A repeated write or row doubles nothing, also without an idempotency key.</summary>
public sealed class RepeatedWriteTests(SubscriptionServer server) : IClassFixture<SubscriptionServer>
{
    [Theory]
    [InlineData(null)]
    [InlineData("key")]
    public async Task Upsert_with_auto_id_keeps_a_key_that_has_a_row_and_replaces_a_placeholder(string? key)
    {
        var rows = await new KeyedCollection(server, $"generated_{key}") { IsAutoId = true }.CreateAsync(loads: key is null);
        var kept = Assert.Single(IdsOf(await rows.UpsertAsync("0:a:1"), "upsertIds"));
        var request = new { data = rows.Parse($"0:b:2 {kept}:a:2") };

        var ids = IdsOf(await rows.AskAsync("entities/upsert", request, key), "upsertIds");
        AssertOk(await rows.UpsertAsync($"{kept}:a:3"));

        Assert.Equal(kept, ids[1]);
        await rows.LoadAsync();
        Assert.Equal($"{kept}:a:3 {ids[0]}:b:2", await rows.RowsAsync());
    }

    [Theory]
    [InlineData(null)]
    [InlineData("key")]
    public async Task Replacement_generates_the_keys_that_it_lacks(string? key)
    {
        var rows = await new KeyedCollection(server, $"keyless_{key}") { IsAutoId = true }.CreateAsync();
        var data = Enumerable.Range(0, 3).Select(v => new { owner = "faq", v, vector = new[] { v, 1 } });
        var request = new { data, replaceFilter = "owner == 'faq'" };

        AssertOk(await rows.AskAsync("entities/upsert", request, key));
        var ids = IdsOf(await rows.AskAsync("entities/upsert", request, key), "upsertIds");

        Assert.Equal(string.Join(' ', ids.Select((id, v) => $"{id}:faq:{v}").Order(StringComparer.Ordinal)), await rows.RowsAsync());
    }

    [Fact]
    public async Task Rows_of_an_insert_that_repeat_a_key_with_equal_scalars_are_stored_once()
    {
        var rows = await new KeyedCollection(server, "equal").CreateAsync();
        var data = new[] { 1, 2, 1, 3, 1 }.Select((id, row) => new { id, owner = "a", v = id, vector = new[] { row, 1 } });

        Assert.Equal([1, 2, 1, 3, 1], IdsOf(await rows.AskAsync("entities/insert", new { data }), "insertIds"));

        AssertRejected("found 4 twice, with different values of 'owner'", await rows.InsertAsync("4:a:1 4:a:1 4:b:1"));
        AssertRejected("found 4 twice", await rows.UpsertAsync("4:a:1 4:a:1"));
        Assert.Equal("1:a:1 2:a:2 3:a:3", await rows.RowsAsync());
    }

    private static List<long> IdsOf(JsonElement answer, string member)
    {
        AssertOk(answer);
        return [.. answer.GetProperty("data").GetProperty(member).EnumerateArray().Select(id => id.GetInt64())];
    }
}
