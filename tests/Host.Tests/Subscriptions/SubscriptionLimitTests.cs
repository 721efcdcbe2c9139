using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Proxy.Subscriptions;
using static MiniMilvus.Host.Tests.Subscriptions.EventReader;

namespace MiniMilvus.Host.Tests.Subscriptions;

/// <summary>Tests that need a server of their own.</summary>
public sealed class SubscriptionLimitTests : IAsyncDisposable, IStationSink
{
    private readonly SubscriptionServer _server;
    private readonly ConcurrentDictionary<string, LogPosition> _truncated = [];
    private Func<LogEvent, Task> _beforeQueryNode = _ => Task.CompletedTask;

    public SubscriptionLimitTests() =>
        _server = new() { Hooks = new() { Stations = this, QueryLog = log => new DelayedLog(log, found => _beforeQueryNode(found)) } };

    bool IStationSink.IsEnabled => true;

    void IStationSink.Emit(in StationEvent value)
    {
        if (value.Station == Station.LogTruncated)
        {
            _truncated[value.Channel] = value.Position;
        }
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("copy", "subscription")]
    [InlineData("", "subscribers")]
    [Trait("Speed", "Slow")]
    public async Task Live_view_shows_that_a_subscriber_holds_the_log(string name, string kind)
    {
        await StartAsync(options => options);
        await _server.CreateAsync("c", shards: 1);
        (await _server.FollowAsync("c", name)).Dispose();
        await _server.WriteAsync("insert", "c", 1, [1]);
        await _server.PostAsync("collections/flush", new { collectionName = "c" });
        await _server.PostAsync("collections/release", new { collectionName = "c" });

        using var events = new StreamReader(await _server.LiveEventsAsync());
        var expected = $"\"held_by\":{{\"kind\":\"{kind}\",\"name\":\"{name}";
        await SubscriptionServer.UntilAsync(async () => (await events.ReadLineAsync())!.Contains(expected, StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Named_subscription_holds_the_log_across_a_restart_and_is_too_old_beyond_the_limit() // (C2, C5)
    {
        await StartAsync(options => Truncating(options, 1 << 20));
        await _server.CreateAsync("c", shards: 1);
        using var reader = await _server.FollowAsync("c", "copy");
        await _server.WriteAsync("insert", "c", 1, [1]);
        var first = reader.Token;
        var token = (await reader.UntilAsync(await _server.NowAsync()))[0].Token;
        foreach (var acknowledged in new[] { token, first }) // The older one changes nothing.
        {
            var request = new AcknowledgeSubscriptionRequest { CollectionName = "c", Subscription = "copy", Token = acknowledged };
            Assert.Equal(0, (await _server.Client.AcknowledgeSubscriptionAsync(request)).Code);
        }

        await _server.WriteAsync("insert", "c", 2, [2]);
        await _server.PostAsync("collections/flush", new { collectionName = "c" });
        await _server.PostAsync("collections/release", new { collectionName = "c" });
        await SubscriptionServer.UntilAsync(() => Task.FromResult(!_truncated.IsEmpty));
        await reader.UntilAsync(await _server.NowAsync());
        await _server.Server.DisposeAsync();
        var ended = await Record.ExceptionAsync(async () => Assert.True((await reader.FailureAsync()).Status.Retriable));
        Assert.True(ended is null or RpcException, $"{ended}"); // A stop that interrupts a write resets the stream.

        await _server.RestartAsync();
        await _server.WriteAsync("insert", "c", 3, [3]);
        var resume = new SubscribeRequest { CollectionName = "c", Subscription = "copy", Snapshot = true };
        Assert.Equal(["insert 2=2", "insert 3=3"], Lines(await _server.ReadAsync(resume)));

        _server.Configure = options => Truncating(options, 0);
        await _server.RestartAsync();
        await _server.PostAsync("collections/flush", new { collectionName = "c" });
        await SubscriptionServer.UntilAsync(() => _server.IsTooOldAsync(new() { CollectionName = "c", Timestamp = 1 }));
        await SubscriptionServer.UntilAsync(() => _server.IsTooOldAsync(resume));

        static HostOptions Truncating(HostOptions options, long holdBytes) => options with
        {
            Proxy = options.Proxy with { SubscriptionResumeWindow = TimeSpan.Zero },
            StreamingNode = new()
            {
                TruncationInterval = TimeSpan.FromMilliseconds(20), TailBufferBytes = 1, SubscriptionHoldBytes = holdBytes,
            },
        };
    }

    [Fact]
    public async Task Log_held_for_a_subscriber_rejects_no_write_after_a_restart() // (C4, C5)
    {
        await StartAsync(options => options);
        await _server.CreateAsync("c", shards: 1);
        (await _server.FollowAsync("c", "copy")).Dispose();
        await _server.WriteAsync("insert", "c", 1, [.. Enumerable.Range(1, 2000)]);
        await _server.PostAsync("collections/flush", new { collectionName = "c" });

        _server.Configure = options => options with
        {
            StreamingNode = new() { BacklogBytesMax = 8 * 1024, TruncationInterval = TimeSpan.FromHours(1) },
        };
        await _server.RestartAsync();
        using var reader = await _server.FollowAsync("c");
        await _server.WriteAsync("insert", "c", 2, [0]);

        Assert.Equal(["insert 0=2"], Lines(await reader.UntilAsync(await _server.NowAsync())));
    }

    [Fact]
    public async Task Compaction_keeps_the_rows_of_an_unfinished_snapshot() // (C2)
    {
        await StartAsync(options => options with { Common = new() { RetentionDuration = TimeSpan.Zero } });
        await _server.CreateAsync("c", shards: 1);
        await _server.WriteAsync("insert", "c", 1, [1, 2]);
        using (var created = _server.Subscribe(new() { CollectionName = "c", Subscription = "s", Snapshot = true }))
        {
            await created.NextAsync();
        }

        await _server.DeleteAsync("c", "id in [1]");
        await _server.CompactAsync("c");
        await _server.RestartAsync();
        await _server.LoadedAsync("c");

        var events = await _server.ReadAsync(new() { CollectionName = "c", Subscription = "s" });
        Assert.Equal(["schema", "insert 1=1", "insert 2=1", "delete 1"], Lines(events));
    }

    [Theory]
    [InlineData("upsert", "upsert 2=2, delete 1, truncate")]
    [InlineData("insert", "insert 2=2, delete 1, truncate")]
    [InlineData("duplicate", "insert 2=2, delete 1, delete 2, insert 2=2, truncate")]
    [Trait("Speed", "Slow")]
    public async Task Delete_by_expression_spares_a_row_that_was_written_after_it_matched(string verb, string expected)
    {
        await StartAsync(options => options);
        await _server.CreateAsync("c", shards: 1);
        await _server.WriteAsync("insert", "c", 1, [1, 2]);
        (await _server.FollowAsync("c", "holds_the_log")).Dispose();
        var start = await DeleteAsync(
            meanwhile: () => verb == "duplicate" ? _server.AddDuplicatesAsync("c", 2, [2]) : _server.WriteAsync(verb, "c", 2, [2]));
        await _server.PostAsync("collections/truncate", new { collectionName = "c" });

        var events = await _server.ReadAsync(new() { CollectionName = "c", Timestamp = start });
        Assert.Equal(expected, string.Join(", ", Lines(events)));
        foreach (var (i, change) in events.Index())
        {
            Assert.Equal(Lines(events.Skip(i + 1)), Lines(await _server.ReadAsync(new() { CollectionName = "c", Token = change.Token })));
        }
    }

    [Theory, InlineData(true), InlineData(false)]
    [Trait("Speed", "Slow")]
    public async Task Subscription_that_stops_or_starts_within_a_delete_keeps_its_position(bool startsBefore) // (C5)
    {
        var truncationInterval = TimeSpan.FromHours(1);
        await StartAsync(options => options with
        {
            Proxy = options.Proxy with { SubscriptionResumeWindow = TimeSpan.Zero },
            StreamingNode = new() { TruncationInterval = truncationInterval, TailBufferBytes = 1 },
        });
        await _server.CreateAsync("c", shards: 1);
        await _server.WriteAsync("insert", "c", 1, [1, 2]);
        (startsBefore ? await _server.FollowAsync("c", "s") : null)?.Dispose();
        await DeleteAsync(meanwhile: async () =>
        {
            await _server.AddDuplicatesAsync("c", 2, [2]);
            await _server.WriteAsync("insert", "c", 2, [3]);
            using var reader = _server.Subscribe(new() { CollectionName = "c", Subscription = "s" });
            await reader.UntilAsync(await _server.NowAsync());
            await _server.PostAsync("subscriptions/acknowledge", new { collectionName = "c", subscriptionName = "s", reader.Token });
        });
        await _server.PostAsync("collections/flush", new { collectionName = "c" });
        await _server.PostAsync("collections/release", new { collectionName = "c" });

        truncationInterval = TimeSpan.FromMilliseconds(20);
        await _server.RestartAsync();
        var log = (await _server.Milvus.DescribeCollectionAsync(new() { CollectionName = "c" })).PhysicalChannelNames[0];
        var stored = (await _server.Client.ListSubscriptionsAsync(new() { CollectionName = "c" })).Subscriptions[0];
        var held = ResumeToken.TryDecode(stored.Token)!.HeldPositions.Single();
        await SubscriptionServer.UntilAsync(() => Task.FromResult(_truncated.GetValueOrDefault(log) >= held));

        var events = await _server.ReadAsync(new() { CollectionName = "c", Subscription = "s" });
        Assert.Equal(["delete 1", "delete 2", "insert 2=2"], Lines(events));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Stream_needs_the_Query_privilege_and_ends_when_it_is_revoked() // (C6)
    {
        const string ann = "ann:ann's password";
        await StartAsync(options => options with { Security = SecuredServer.Login });
        await _server.CreateAsync("c");
        await _server.PostAsync("users/create", new { userName = "ann", password = "ann's password" });
        await _server.PostAsync("roles/create", new { roleName = "reader" });
        await _server.PostAsync("users/grant_role", new { userName = "ann", roleName = "reader" });
        await DeniedAsync(StatusCode.Unauthenticated, () => _server.FailureAsync(new() { CollectionName = "c" }, "ann:wrong"));
        await DeniedAsync(StatusCode.PermissionDenied, () => _server.FailureAsync(new() { CollectionName = "c" }, ann));
        await DeniedAsync(StatusCode.PermissionDenied,
            async () => await _server.Client.ListSubscriptionsAsync(new() { CollectionName = "c" }, SubscriptionServer.Login(ann)));
        using var rest = await _server.SendAsync("subscriptions/subscribe", new { collectionName = "c" }, ann);
        Assert.Equal(System.Net.HttpStatusCode.Forbidden, rest.StatusCode);

        var grant = new { roleName = "reader", privilege = "Query", dbName = "default", collectionName = "c" };
        await _server.PostAsync("roles/grant_privilege_v2", grant);
        using var dump = _server.Milvus.DumpMessages(new DumpMessagesRequest(), SubscriptionServer.Login(ann));
        await DeniedAsync(StatusCode.PermissionDenied, () => dump.ResponseStream.MoveNext());
        using var roots = await _server.FollowAsync("c", "roots");
        var taken = await _server.FailureAsync(new() { CollectionName = "c", Subscription = "roots" }, ann);
        Assert.Equal("subscription name 'roots' is taken by another user", taken.Status.Reason);

        using var reader = await _server.FollowAsync("c", login: ann);
        await _server.PostAsync("roles/revoke_privilege_v2", grant);
        await _server.WriteAsync("insert", "c", 1, [1]);
        await DeniedAsync(StatusCode.PermissionDenied, reader.FailureAsync);

        await _server.PostAsync("databases/alter_properties",
            new { dbName = "default", properties = new Dictionary<string, string> { ["database.force.deny.reading"] = "true" } });
        using var denied = _server.Subscribe(new() { CollectionName = "c" });
        Assert.Contains("database.force.deny.reading", (await denied.FailureAsync()).Status.Reason, StringComparison.Ordinal);

        static async Task DeniedAsync(StatusCode code, Func<Task> call) =>
            Assert.Equal(code, (await Assert.ThrowsAsync<RpcException>(call)).StatusCode);
    }

    [Fact]
    public async Task Subscribers_and_names_are_limited()
    {
        await StartAsync(options => options with { Proxy = options.Proxy with { SubscribersMax = 2, SubscriptionsMax = 1 } });
        await _server.CreateAsync("c");
        using var first = await _server.FollowAsync("c", "first");
        var second = await _server.FailureAsync(new() { CollectionName = "c", Subscription = "second" });
        Assert.Contains("at most 1 named subscriptions", second.Status.Reason, StringComparison.Ordinal);
        using (await _server.FollowAsync("c"))
        {
            Assert.StartsWith("too many subscribers", (await _server.FailureAsync(new() { CollectionName = "c" })).Status.Reason,
                StringComparison.Ordinal);
        }

        await SubscriptionServer.UntilAsync(async () =>
        {
            using var call = _server.Client.Subscribe(new() { CollectionName = "c" });
            return await call.ResponseStream.MoveNext() && call.ResponseStream.Current.Status is null;
        });
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task User_cannot_take_every_stream_or_name_and_lists_only_its_own()
    {
        const string ann = "ann:password", bob = "bob:password";
        await StartAsync(options => options with
        {
            Security = SecuredServer.Login, Proxy = options.Proxy with { SubscribersMax = 4, SubscriptionsMax = 2 },
        });
        await _server.CreateAsync("c");
        await _server.PostAsync("roles/create", new { roleName = "reader" });
        await _server.PostAsync("roles/grant_privilege_v2",
            new { roleName = "reader", privilege = "Query", dbName = "default", collectionName = "c" });
        foreach (var (userName, roleName) in new[] { ("ann", "reader"), ("bob", "admin") })
        {
            await _server.PostAsync("users/create", new { userName, password = "password" });
            await _server.PostAsync("users/grant_role", new { userName, roleName });
        }

        using var first = await _server.FollowAsync("c", "anns", ann);
        await RejectedAsync("more", "SubscriptionsMax");
        using var second = await _server.FollowAsync("c", login: ann);
        await RejectedAsync("", "SubscribersMax");
        using var other = await _server.FollowAsync("c", "bobs", bob);
        var described = await _server.Milvus.DescribeCollectionAsync(new() { CollectionName = "c" }, SubscriptionServer.Login());
        using var dump = _server.Milvus.DumpMessages(new() { Pchannel = described.PhysicalChannelNames[0] }, SubscriptionServer.Login(bob));
        Assert.True(await dump.ResponseStream.MoveNext());
        Assert.Contains("reserved for other users", dump.ResponseStream.Current.Status?.Reason, StringComparison.Ordinal);
        Assert.Equal(["anns"], await NamesAsync(ann));
        Assert.Equal(["anns", "bobs"], await NamesAsync(bob));

        async Task RejectedAsync(string name, string setting)
        {
            using var reader = _server.Subscribe(new() { CollectionName = "c", Subscription = name }, ann);
            Assert.Contains(setting, (await reader.FailureAsync(before: 0)).Status.Reason, StringComparison.Ordinal);
        }

        async Task<IEnumerable<string>> NamesAsync(string login) =>
            (await _server.Client.ListSubscriptionsAsync(new() { CollectionName = "c" }, SubscriptionServer.Login(login)))
            .Subscriptions.Select(s => s.Name);
    }

    /// <summary>Deletes by expression, and writes between its evaluation and its commit.</summary>
    /// <returns>A timestamp before both.</returns>
    private async Task<ulong> DeleteAsync(Func<Task> meanwhile)
    {
        await _server.RestartAsync(); // No stream may request ticks from here on.
        await _server.LoadedAsync("c");
        await _server.PostAsync("entities/query", new { collectionName = "c", filter = "v == 1", consistencyLevel = "Strong" });
        var start = await _server.NowAsync();

        // The query node answers the delete's read at its tick. The write is in the log by then, but not applied.
        var deleted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task? write = null;
        _beforeQueryNode = found => found.Message is { Body: DeleteBody or InsertBody } ? deleted.Task
            : found.Tick.Tick.Value > start ? write ??= meanwhile()
            : Task.CompletedTask;
        await _server.DeleteAsync("c", "v == 1");
        deleted.SetResult();
        return start;
    }

    private ValueTask StartAsync(Func<HostOptions, HostOptions> configure)
    {
        _server.Configure = configure;
        return _server.InitializeAsync();
    }

    private sealed class DelayedLog(ILogReader log, Func<LogEvent, Task> before) : ILogReader
    {
        public async IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, [EnumeratorCancellation] CancellationToken ct)
        {
            await foreach (var found in log.ReadAsync(channel, from, ct))
            {
                await before(found).WaitAsync(ct);
                yield return found;
            }
        }
    }
}
