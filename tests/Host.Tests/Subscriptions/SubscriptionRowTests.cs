using System.Text.Json;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Host.Tests.Keys;
using MiniMilvus.Storage.Objects;
using static MiniMilvus.Host.Tests.Subscriptions.EventReader;
using Op = MiniMilvus.Contracts.Subscriptions.Event.Types.Op;

namespace MiniMilvus.Host.Tests.Subscriptions;

/// <summary>Every row that a collection can hold is delivered, in events of limited size.</summary>
public sealed class SubscriptionRowTests : IAsyncDisposable
{
    private readonly SubscriptionServer _server = new();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData(StorageType.Local)]
    [InlineData(StorageType.Remote)]
    [Trait("Speed", "Slow")]
    public async Task Events_stay_within_the_limit_when_rows_grow_and_keys_repeat(StorageType storage)
    {
        const int bytesMax = 8000;
        _server.Hooks = new() { Bucket = new MemoryObjectStore() };
        _server.Configure = options => options with { StorageType = storage, Proxy = options.Proxy with { MessageBytesMax = bytesMax } };
        await _server.InitializeAsync();
        await _server.CreateAsync("c", shards: 1);
        using var live = await _server.FollowAsync("c");
        var start = live.Token;
        var data = Enumerable.Range(0, 400).Select(v => new
        {
            id = v == 0 ? long.MinValue : Math.Min(v, 370), vector = new[] { v / 7f, v / 3f }, v,
            text = new string('x', v is 0 or > 360 ? 1500 : 0),
        }).ToList();
        await _server.Milvus.AddDuplicatesAsync("c", data);
        await _server.PostAsync("collections/flush", new { collectionName = "c" });
        await _server.PostAsync("collections/release", new { collectionName = "c" });
        Assert.Equal("", (await _server.Milvus.LoadCollectionAsync(new() { CollectionName = "c", SkipLoadDynamicField = true })).Reason);
        await _server.LoadedAsync("c");

        var snapshot = await _server.ReadAsync(new() { CollectionName = "c", Snapshot = true });
        foreach (var events in new[] { snapshot[1..], await live.UntilAsync(await _server.NowAsync()) })
        {
            Assert.Equal(data.Select(row => $"insert {row.id}={row.v}"), Lines(events));
            Assert.All(events, change => Assert.InRange(change.CalculateSize(), 0, bytesMax));
            Assert.Equal(Lines(events[^2..]), Lines(await _server.ReadAsync(new() { CollectionName = "c", Token = events[^3].Token })));
        }

        using var response = await _server.SendAsync("subscriptions/subscribe", new { collectionName = "c", from = start });
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        for (var count = 0; count < data.Count;)
        {
            var line = (await lines.ReadLineAsync(limit.Token))!;
            Assert.InRange(line.Length, 0, bytesMax);
            count += JsonElement.Parse(line).TryGetProperty("rows", out var rows) ? rows.GetArrayLength() : 0;
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Events_of_a_random_schema_and_history_add_up_to_its_snapshot()
    {
        await _server.InitializeAsync();
        foreach (var seed in Enumerable.Range(1, Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 100 : 5))
        {
            var source = new RandomCollection((route, body) => _server.PostAsync(route, JsonElement.Parse(body)), _server.Milvus, seed);
            await source.CreateAsync();
            (await _server.FollowAsync(source.Name, "s")).Dispose();
            for (var step = 0; step < 30; step++)
            {
                await source.StepAsync();
            }

            await source.LoadAsync("collections/load");
            await _server.LoadedAsync(source.Name);
            var copy = Apply(await _server.ReadAsync(new() { CollectionName = source.Name, Subscription = "s" }));
            var snapshot = Apply(await _server.ReadAsync(new() { CollectionName = source.Name, Snapshot = true }));
            Assert.Equal(copy.Select(row => (seed, row.Partition, row.Key)), snapshot.Select(row => (seed, row.Partition, row.Key)));

            // A snapshot also has the fields that were added after a row was written.
            Assert.All(copy.Zip(snapshot), pair => Assert.Subset(pair.Second.Fields, pair.First.Fields));
            await _server.PostAsync("collections/drop", new { collectionName = source.Name });
        }
    }

    private static List<Row> Apply(List<Event> events)
    {
        List<Row> rows = [];
        foreach (var change in events)
        {
            var json = Json(change);
            var added = Items("rows").ConvertAll(row => new Row(change.Partition, $"{row.GetProperty("id")}",
                [.. change.Fields.Where(f => !f.IsDynamic).Select(f => $"{f.FieldName}={row.GetProperty(f.FieldName)}")]));
            var keys = change.Op is Op.Insert or Op.Upsert ? added.ConvertAll(row => row.Key) : Items("keys").ConvertAll(key => $"{key}");
            rows.RemoveAll(row => (change.Partition.Length == 0 || change.Partition == row.Partition)
                && (change.Op is Op.Truncate or Op.DropPartition || keys.Contains(row.Key)));
            rows.AddRange(added);

            List<JsonElement> Items(string name) => json.TryGetProperty(name, out var array) ? [.. array.EnumerateArray()] : [];
        }

        return [.. rows.OrderBy(row => (row.Partition, row.Key))];
    }

    private sealed record Row(string Partition, string Key, HashSet<string> Fields);
}
