using System.Text.Json;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Messages;
using static MiniMilvus.Host.Tests.Subscriptions.EventReader;

namespace MiniMilvus.Host.Tests.Subscriptions;

public sealed class SubscriptionTests(SubscriptionServer server) : IClassFixture<SubscriptionServer>
{
    [Fact]
    public async Task Writes_arrive_decoded_and_in_order_across_shards() // (C1)
    {
        await server.CreateAsync("ordered", shards: 3);
        await server.CreateAsync("neighbor");
        await server.WriteAsync("insert", "ordered", 0, [100]);
        using var reader = await server.FollowAsync("ordered");
        var start = reader.Token;
        List<string> expected = [];
        for (var id = 0; id < 12; id++)
        {
            await server.WriteAsync("insert", "ordered", 1, [id]);
            await server.WriteAsync("insert", "neighbor", 9, [id]);
            expected.Add($"insert {id}=1");
        }

        await server.WriteAsync("upsert", "ordered", 2, [1]);
        await server.PostAsync("entities/upsert",
            new { collectionName = "ordered", partialUpdate = true, data = new[] { new { id = 2, w = 5 } } });
        await server.DeleteAsync("ordered", "id in [3]");
        await server.DeleteAsync("ordered", "v == 2");
        expected.AddRange(["upsert 1=2", "upsert 2=1", "delete 3", "delete 1"]);

        var events = await reader.UntilAsync(await server.NowAsync());
        Assert.Equal(expected, Lines(events));
        Assert.Equal("""[{"id":2,"vector":[2,1],"v":1,"w":5}]""", Json(events[13]).GetProperty("rows").GetRawText());
        Assert.Equal(expected, Lines(await server.ReadAsync(new() { CollectionName = "ordered", Token = start })));
        Assert.Equal(expected[5..], Lines(await server.ReadAsync(new() { CollectionName = "ordered", Timestamp = events[4].Timestamp })));
        Assert.Equal(["insert 100=0", .. expected], Lines(await server.ReadAsync(new() { CollectionName = "ordered", Timestamp = 1 })));
    }

    [Fact]
    public async Task Snapshot_taken_during_writes_has_no_gap_and_no_overlap() // (C2)
    {
        await server.CreateAsync("busy");
        await server.WriteAsync("insert", "busy", 0, Enumerable.Range(0, 200));
        var writing = Task.WhenAll(Enumerable.Range(0, 2).Select(async writer =>
        {
            for (var i = writer; i < 60; i += 2)
            {
                await server.WriteAsync("insert", "busy", 1, [200 + i]);
                await server.WriteAsync("upsert", "busy", 2, [199 - i]);
                await server.DeleteAsync("busy", $"id in [{i}]");
            }
        }));
        using var reader = server.Subscribe(new() { CollectionName = "busy", Snapshot = true });
        Assert.Equal(Event.Types.Op.Schema, (await reader.NextAsync()).Op);
        await writing;

        var lines = Lines(await reader.UntilAsync(await server.NowAsync()));
        var copy = new Dictionary<string, string>();
        foreach (var line in lines.Select(line => line.Split(' ', '=')))
        {
            Assert.True(copy.Remove(line[1], out var old) == (line[0] != "insert"), string.Join(' ', line));
            if (line is [_, var id, var value])
            {
                Assert.NotEqual(old, value);
                copy[id] = value;
            }
        }

        Assert.Equal(
            Enumerable.Range(60, 200).Select(id => $"{id}={(id >= 200 ? 1 : id >= 140 ? 2 : 0)}").Order(),
            copy.Select(row => $"{row.Key}={row.Value}").Order());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Every_token_resumes_exactly_after_its_event() // (C2, C3)
    {
        await server.CreateAsync("resumed");
        await Partition("create", "kept");
        await server.WriteAsync("insert", "resumed", 0, Enumerable.Range(0, 100));
        await server.WriteAsync("insert", "resumed", 0, [100], "kept");
        using var reader = server.Subscribe(new() { CollectionName = "resumed", Snapshot = true });
        var events = await reader.UntilAsync(0);
        Assert.Equal(["schema", .. Enumerable.Range(0, 100).Select(id => $"insert {id}=0"), "create_partition kept", "insert kept 100=0"],
            Lines(events));
        Assert.All(events, change => Assert.Equal(Event.Types.Source.Snapshot, change.Source));
        await Partition("create", "new");
        await server.WriteAsync("upsert", "resumed", 1, [1, 2, 3, 4], "new");
        await server.PostAsync("collections/fields/add",
            new { collectionName = "resumed", schema = new { fieldName = "added", dataType = "Int64", nullable = true } });
        await server.DeleteAsync("resumed", "id in [5, 6, 7]");
        events.AddRange(await reader.UntilAsync(await server.NowAsync()));

        foreach (var (index, change) in events.Index())
        {
            var resumed = await server.ReadAsync(new() { CollectionName = "resumed", Token = change.Token });
            Assert.Equal(Lines(events.Skip(index + 1)), Lines(resumed));
        }

        Task Partition(string verb, string name) =>
            server.PostAsync($"partitions/{verb}", new { collectionName = "resumed", partitionName = name });
    }

    [Fact]
    public async Task Partitions_truncation_schema_and_drop_arrive_once_each_whether_live_or_late() // (C3)
    {
        await server.CreateAsync("changed");
        using var live = await server.FollowAsync("changed");
        var start = live.Token;
        var partition = new { collectionName = "changed", partitionName = "p" };
        await server.PostAsync("partitions/create", partition);
        await server.WriteAsync("insert", "changed", 1, [1], "p");
        await server.PostAsync("partitions/release", new { collectionName = "changed", partitionNames = new[] { "p" } });
        await server.PostAsync("partitions/drop", partition);
        await server.PostAsync("partitions/create", partition);
        await server.WriteAsync("insert", "changed", 2, [2], "p");
        await server.PostAsync("collections/truncate", new { collectionName = "changed" });
        await server.PostAsync("collections/fields/add",
            new { collectionName = "changed", schema = new { fieldName = "added", dataType = "Int64", nullable = true } });
        await server.PostAsync("collections/rename", new { collectionName = "changed", newCollectionName = "renamed" });
        await server.WriteAsync("insert", "renamed", 3, [3]);

        string[] expected =
        [
            "create_partition p", "insert p 1=1", "drop_partition p", "create_partition p", "insert p 2=2", "truncate", "schema",
            "insert 3=3",
        ];
        var events = await live.UntilAsync(await server.NowAsync());
        Assert.Equal(expected, Lines(events));
        Assert.Equal("added", events[^2].Schema.Fields[^1].Name);
        Assert.Equal(expected, Lines(await server.ReadAsync(new() { CollectionName = "renamed", Token = start })));

        await server.PostAsync("collections/drop", new { collectionName = "renamed" });
        Assert.Equal(["drop"], Lines(await live.UntilAsync(ulong.MaxValue)));
        Assert.False(await live.MoveNextAsync());
    }

    [Fact]
    public async Task First_rows_of_a_fork_come_only_from_a_snapshot()
    {
        await server.CreateAsync("source");
        await server.WriteAsync("insert", "source", 1, [1]);
        await server.ForkAsync("source", "fork");

        Assert.True((await server.FailureAsync(new() { CollectionName = "fork", Timestamp = 1 })).TooOld);
        using var reader = server.Subscribe(new() { CollectionName = "fork", Snapshot = true });
        Assert.Equal(["schema", "insert 1=1"], Lines(await reader.UntilAsync(0)));
        await server.WriteAsync("insert", "source", 2, [2]);
        await server.WriteAsync("insert", "fork", 3, [3]);
        Assert.Equal(["insert 3=3"], Lines(await reader.UntilAsync(await server.NowAsync())));
    }

    [Theory]
    [InlineData("moved")]
    [InlineData("dropped")]
    [InlineData("swapped")]
    public async Task Stream_ends_when_its_name_no_longer_refers_to_its_collection(string name) // (C1)
    {
        var (aliasName, next) = ($"{name}_alias", $"{name}_next");
        await server.CreateAsync(name);
        await server.CreateAsync(next);
        await server.PostAsync("aliases/create", new { collectionName = name, aliasName });
        using var reader = await server.FollowAsync(name == "swapped" ? name : aliasName);
        await server.PostAsync("collections/rename", new { collectionName = name, newCollectionName = $"{name}_old" });
        await server.WriteAsync("insert", aliasName, 1, [1]);
        Assert.Equal(["insert 1=1"], Lines(await reader.UntilAsync(await server.NowAsync())));

        await (name switch
        {
            "moved" => server.PostAsync("aliases/alter", new { collectionName = next, aliasName }),
            "dropped" => server.PostAsync("aliases/drop", new { aliasName }),
            _ => server.PostAsync("collections/rename", new { collectionName = next, newCollectionName = name }),
        });
        Assert.True((await reader.FailureAsync(before: await server.NowAsync())).TooOld);
        var resumed = await server.FailureAsync(new() { CollectionName = name == "swapped" ? name : aliasName, Token = reader.Token });
        Assert.Equal(name != "dropped", resumed.TooOld);
    }

    [Fact]
    public async Task Snapshot_fails_if_its_rows_are_truncated_before_they_are_delivered() // (C2)
    {
        await server.CreateAsync("emptied");
        await server.WriteAsync("insert", "emptied", 1, [1]);
        var schema = (await server.ReadAsync(new() { CollectionName = "emptied", Snapshot = true }))[0];
        await server.PostAsync("collections/truncate", new { collectionName = "emptied" });
        Assert.True(await server.IsTooOldAsync(new() { CollectionName = "emptied", Token = schema.Token }));
    }

    [Fact]
    public async Task Rest_streams_json_lines_and_manages_named_subscriptions()
    {
        await server.CreateAsync("lines");
        var named = new { collectionName = "lines", subscriptionName = "audit" };
        using var response = await server.SendAsync("subscriptions/subscribe", named);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.Equal("application/x-ndjson", response.Content.Headers.ContentType?.MediaType);
        Assert.Equal(["no"], response.Headers.GetValues("X-Accel-Buffering"));
        Assert.False((await NextAsync("watermark")).GetProperty("resumed").GetBoolean());
        await server.WriteAsync("insert", "lines", 7, [1]);
        var insert = await NextAsync("insert");
        Assert.Equal("""[{"id":1,"vector":[1,1],"v":7}]""", insert.GetProperty("rows").GetRawText());

        var token = insert.GetProperty("token").GetString();
        await server.PostAsync("subscriptions/acknowledge", new { named.collectionName, named.subscriptionName, token });
        var listed = Assert.Single((await server.PostAsync("subscriptions/list", new { named.collectionName })).EnumerateArray());
        Assert.Equal(("audit", token), (listed.GetProperty("subscriptionName").GetString(), listed.GetProperty("token").GetString()));
        await SubscriptionServer.UntilAsync(async () => (await server.ClusterAsync()).TryGetProperty("subscribers", out var shown)
            && shown.GetRawText().Contains("""{"collection":"lines","subscription":"audit","connected":1""", StringComparison.Ordinal));

        await server.PostAsync("subscriptions/drop", named);
        Assert.Contains("subscription not found", (await NextAsync("error")).GetProperty("message").GetString(), StringComparison.Ordinal);
        Assert.Null(await lines.ReadLineAsync());

        async Task<JsonElement> NextAsync(string op)
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
            while (true)
            {
                var line = JsonElement.Parse((await lines.ReadLineAsync(limit.Token))!);
                if (line.GetProperty("op").GetString() == op)
                {
                    return line;
                }
            }
        }
    }

    [Fact]
    public async Task Bad_start_is_rejected_and_creates_no_subscription()
    {
        await server.CreateAsync("own");
        await server.CreateAsync("other");
        using var other = await server.FollowAsync("other");
        await server.PostAsync("collections/release", new { collectionName = "own" });
        (SubscribeRequest Request, string Error)[] cases =
        [
            (new() { Token = other.Token }, "another collection or deployment"),
            (new() { Token = other.Token[..^4] }, "expected the unchanged token"),
            (new() { Token = "" }, "expected the unchanged token"),
            (new() { Timestamp = ulong.MaxValue }, "expected at most the present"),
            (new() { Snapshot = true }, "collection not loaded"),
            (new() { Subscription = "a/b" }, "subscription name: expected"),
            (new() { CollectionName = "absent" }, "collection not found"),
        ];
        foreach (var (request, error) in cases)
        {
            var sent = new SubscribeRequest { CollectionName = "own", Subscription = "s" };
            sent.MergeFrom(request);
            var failure = (await server.FailureAsync(sent)).Status;
            Assert.Contains(error, failure.Reason, StringComparison.Ordinal);
            Assert.False(failure.Retriable);
        }

        Assert.Empty((await server.Client.ListSubscriptionsAsync(new() { CollectionName = "own" })).Subscriptions);
        using var response = await server.SendAsync("subscriptions/subscribe", new { collectionName = "own", from = "yesterday" });
        Assert.Contains("from: expected now, snapshot", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task DumpMessages_returns_a_range_and_resumes_inside_a_transaction()
    {
        await server.CreateAsync("dumped", shards: 1);
        var shard = (await server.Milvus.DescribeCollectionAsync(new() { CollectionName = "dumped" })).VirtualChannelNames[0];
        var start = await server.NowAsync();
        await server.WriteAsync("insert", "dumped", 1, [1]);
        await server.WriteAsync("upsert", "dumped", 2, [1]);
        var range = new DumpMessagesRequest
        {
            Pchannel = shard[..shard.LastIndexOf('_')], StartTimetick = start, EndTimetick = await server.NowAsync(),
        };
        await server.DeleteAsync("dumped", "id in [1]");

        var all = await DumpAsync(range);
        Assert.Equal(["CreateSegment", "Insert", "Delete", "Insert"], all.Select(m => m.Properties["type"]));
        Assert.Equal(1, Assert.IsType<InsertBody>(MessageCodec.Decode(all[1].Payload.Memory, default).Body).Rows.Count);
        Assert.Equal(all[3..], await DumpAsync(new(range) { StartMessageId = all[2].Id }));
        Assert.Equal(all[3..], await DumpAsync(new(range) { StartMessageId = all[3].Id, IncludeStartMessage = true }));

        async Task<List<ImmutableMessage>> DumpAsync(DumpMessagesRequest request)
        {
            using var call = server.Milvus.DumpMessages(request, deadline: DateTime.UtcNow.AddMinutes(2));
            var messages = await call.ResponseStream.ReadAllAsync().Select(response => response.Message).ToListAsync();
            return messages.FindAll(message => message.Properties["vchannel"] == shard);
        }
    }
}
