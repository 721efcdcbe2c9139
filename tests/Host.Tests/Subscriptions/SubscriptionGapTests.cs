using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Storage.Meta;
using static MiniMilvus.Host.Tests.Subscriptions.EventReader;

namespace MiniMilvus.Host.Tests.Subscriptions;

/// <summary>Changes that are in no log of the collection, and that a subscriber must therefore receive as an error (C1, C2).</summary>
public sealed class SubscriptionGapTests : IAsyncLifetime
{
    // Without periodic watermarks, a stream looks at the catalog only when a test writes, and misses the states in between.
    private readonly SubscriptionServer _server = new()
    {
        Configure = options => options with
        {
            Proxy = options.Proxy with
            {
                WatermarkInterval = TimeSpan.FromHours(1), SubscriberReportInterval = TimeSpan.FromMilliseconds(20),
            },
        },
    };

    public async ValueTask InitializeAsync()
    {
        await _server.InitializeAsync();
        await _server.CreateAsync("a", shards: 1);
        await _server.PostAsync("aliases/create", new { collectionName = "a", aliasName = "live" });
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Recreated_subscription_ends_the_old_stream_and_rejects_its_acknowledgment()
    {
        using var old = await _server.FollowAsync("a", "s");
        var start = old.Token;
        await WriteAndReceiveAsync(old, "a", 1);
        await DropAsync("a");
        using var rewound = _server.Subscribe(new() { CollectionName = "a", Subscription = "s", Token = start });
        await ReceiveAsync(rewound, 1);

        await WriteAndReceiveAsync(rewound, "a", 2);
        Assert.Contains("subscription not found", (await old.FailureAsync()).Status.Reason, StringComparison.Ordinal);
        Assert.Contains("before its creation", await AcknowledgeAsync("a", old.Token), StringComparison.Ordinal);
        Assert.Equal("", await AcknowledgeAsync("a", rewound.Token));
    }

    [Fact]
    public async Task Tokens_keep_their_meaning_when_the_metadata_moves()
    {
        using var dropped = await _server.FollowAsync("a", "s");
        var start = dropped.Token;
        await WriteAndReceiveAsync(dropped, "a", 1);
        await WriteAndReceiveAsync(dropped, "a", 2);
        await DropAsync("a");
        using var before = _server.Subscribe(new() { CollectionName = "a", Subscription = "s", Token = start });
        await ReceiveAsync(before, 1);

        await _server.Server.DisposeAsync();
        var (options, hooks) = (TestHost.In(_server.Folder), new ServerHooks { SharedMeta = new MemoryMetaStore(TimeProvider.System) });
        await MoveVerb.RunAsync(new(options, TextWriter.Null) { Hooks = hooks }, MetaType.Etcd, default);
        Directory.Delete(Path.Combine(_server.Folder, "meta"), recursive: true);
        await MoveVerb.RunAsync(
            new(options with { MetaType = MetaType.Etcd }, TextWriter.Null) { Hooks = hooks }, MetaType.Embedded, default);
        await _server.RestartAsync();

        Assert.Equal("", await AcknowledgeAsync("a", before.Token));
        Assert.Contains("before its creation", await AcknowledgeAsync("a", dropped.Token), StringComparison.Ordinal);
        using var after = _server.Subscribe(new() { CollectionName = "a", Subscription = "s" });
        await ReceiveAsync(after, 2);
        Assert.Equal("", await AcknowledgeAsync("a", after.Token));
    }

    [Theory]
    [InlineData("live", false)]
    [InlineData("live", true)]
    [InlineData("a", false)]
    [InlineData("a", true)]
    [Trait("Speed", "Slow")]
    public async Task Subscription_does_not_resume_through_a_moved_name_until_it_is_dropped(string name, bool isOldCollectionDropped)
    {
        using var reader = await _server.FollowAsync(name, "s");
        await WriteAndReceiveAsync(reader, name, 1);
        Assert.Equal("", await AcknowledgeAsync(name, reader.Token));
        await _server.CreateAsync("b", shards: 1);
        await MoveAliasAsync("b");
        await (isOldCollectionDropped
            ? _server.PostAsync("collections/drop", new { collectionName = "a" })
            : _server.PostAsync("collections/rename", new { collectionName = "a", newCollectionName = "damaged" }));
        await _server.PostAsync("collections/rename", new { collectionName = "b", newCollectionName = "a" });

        // A closed stream leaves the cluster view in the pass that also deletes obsolete records.
        reader.Dispose();
        (await _server.FollowAsync(name)).Dispose();
        await SubscriptionServer.UntilAsync(async () =>
            !(await _server.ClusterAsync()).TryGetProperty("subscribers", out var all)
            || all.GetArrayLength() == (isOldCollectionDropped ? 0 : 1));

        Assert.True(await _server.IsTooOldAsync(new() { CollectionName = name, Subscription = "s" }));
        Assert.True(await _server.IsTooOldAsync(new() { CollectionName = name, Subscription = "s", Timestamp = 1 }));
        await DropAsync(name);
        (await _server.FollowAsync(name, "s")).Dispose();
    }

    [Fact]
    public async Task Subscription_name_is_free_in_other_collections_and_in_one_that_is_created_again()
    {
        (await _server.FollowAsync("a", "s")).Dispose();
        await _server.CreateAsync("b", shards: 1);
        await MoveAliasAsync("b");
        (await _server.FollowAsync("live", "s")).Dispose();
        await _server.PostAsync("collections/drop", new { collectionName = "a" });
        await _server.CreateAsync("a", shards: 1);
        (await _server.FollowAsync("a", "s")).Dispose();
    }

    [Fact]
    public async Task Alias_that_moved_and_returned_is_noticed_from_every_kind_of_position()
    {
        await _server.CreateAsync("b", shards: 1);
        using var open = await _server.FollowAsync("live", "s");
        await MoveAliasAsync("a");
        await WriteAndReceiveAsync(open, "live", 1);
        var before = await _server.NowAsync();

        await MoveAliasAsync("b");
        await _server.WriteAsync("insert", "live", 2, [2]);
        Assert.True(await _server.IsTooOldAsync(new() { CollectionName = "live", Timestamp = before }));
        var copy = new SubscribeRequest { CollectionName = "live", Subscription = "s", Snapshot = true };
        Assert.False(await _server.IsTooOldAsync(copy));
        Assert.False(await _server.IsTooOldAsync(copy)); // This call resumes.

        await MoveAliasAsync("a");
        await _server.WriteAsync("insert", "live", 3, [3]);
        Assert.True((await open.FailureAsync()).TooOld);
        Assert.True(await _server.IsTooOldAsync(new() { CollectionName = "live", Token = open.Token }));
        Assert.True(await _server.IsTooOldAsync(copy));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Stream_continues_after_a_longer_time_to_live_because_no_row_comes_back()
    {
        using var open = await _server.FollowAsync("a");
        var start = open.Token;
        await SetTimeToLiveAsync(1);
        await WriteAndReceiveAsync(open, "a", 1);
        var query = new { collectionName = "a", filter = "id > 0", consistencyLevel = "Strong" };
        await SubscriptionServer.UntilAsync(async () => (await _server.PostAsync("entities/query", query)).GetArrayLength() == 0);
        await SetTimeToLiveAsync(3600);
        await WriteAndReceiveAsync(open, "a", 2);

        using var late = _server.Subscribe(new() { CollectionName = "a", Token = start });
        await ReceiveAsync(late, 1);
        await ReceiveAsync(late, 2);
        using var again = _server.Subscribe(new() { CollectionName = "a", Snapshot = true });
        Assert.Equal(["schema", "insert 2=2"], Lines(await again.UntilAsync(0)));

        Task SetTimeToLiveAsync(int seconds) => _server.PostAsync("collections/alter_properties",
            new { collectionName = "a", properties = new Dictionary<string, int> { ["collection.ttl.seconds"] = seconds } });
    }

    private static async Task ReceiveAsync(EventReader reader, int id)
    {
        var next = await reader.NextAsync();
        next = next.Op == Event.Types.Op.Watermark ? await reader.NextAsync() : next;
        Assert.Equal([$"insert {id}={id}"], Lines([next]));
    }

    private async Task WriteAndReceiveAsync(EventReader reader, string name, int id)
    {
        await _server.WriteAsync("insert", name, id, [id]);
        await ReceiveAsync(reader, id);
    }

    private async Task MoveAliasAsync(string to) =>
        await _server.PostAsync("aliases/alter", new { collectionName = to, aliasName = "live" });

    private async Task DropAsync(string name) =>
        await _server.PostAsync("subscriptions/drop", new { collectionName = name, subscriptionName = "s" });

    private async Task<string> AcknowledgeAsync(string name, string token) =>
        (await _server.Client.AcknowledgeSubscriptionAsync(new() { CollectionName = name, Subscription = "s", Token = token })).Reason;
}
