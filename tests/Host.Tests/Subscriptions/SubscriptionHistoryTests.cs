using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Proxy.Subscriptions;
using static MiniMilvus.Host.Tests.Subscriptions.EventReader;

namespace MiniMilvus.Host.Tests.Subscriptions;

/// <summary>Streams across imports and restored data folders.</summary>
[Trait("Speed", "Slow")]
public sealed class SubscriptionHistoryTests : IAsyncDisposable, IStationSink
{
    private static readonly object s_collection = new { collectionName = "c" };

    private readonly SubscriptionServer _server = new();
    private volatile LogMessage? _imported;
    private volatile bool _isImportTruncated;

    bool IStationSink.IsEnabled => true;

    void IStationSink.Emit(in StationEvent value)
    {
        if (value is { Station: Station.LogReader, Message.Body: InsertBody { Partition.IsPart: true } })
        {
            _imported = value.Message;
        }
        else if (value.Station == Station.LogTruncated && value.Channel == _imported?.Channel?.PChannel.Name)
        {
            _isImportTruncated = value.Position > _imported?.Position;
        }
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Tokens_of_a_lost_history_are_rejected_and_earlier_ones_continue(bool isCopiedWhileStopped) // (C2)
    {
        // The metadata stays unchanged after the copy of a running server, so that only the log reveals the loss.
        await StartAsync(options => options with { Proxy = options.Proxy with { SubscriberReportInterval = TimeSpan.FromHours(1) } });
        await _server.WriteAsync("insert", "c", 0, [0]);
        using var reader = await _server.FollowAsync("c", "s");
        var kept = reader.Token;
        await (isCopiedWhileStopped ? _server.Server.DisposeAsync() : default);
        var copy = await _server.CopyAsync();
        await (isCopiedWhileStopped ? _server.RestartAsync() : Task.CompletedTask);
        using var losing = isCopiedWhileStopped ? _server.Subscribe(After(kept)) : reader;
        await _server.WriteAsync("insert", "c", 1, [1]);
        string[] lost = [(await losing.UntilAsync(await _server.NowAsync()))[0].Token, losing.Token];
        var lostUntil = await _server.NowAsync();

        await _server.RestartAsync(copy);
        foreach (var id in Enumerable.Range(2, 4))
        {
            await _server.WriteAsync("insert", "c", 2, [id]);
        }

        await SubscriptionServer.UntilAsync(async () => await _server.NowAsync() > lostUntil);
        foreach (var token in lost)
        {
            Assert.True(await _server.IsTooOldAsync(After(token)));
            Assert.True(await _server.IsTooOldAsync(new(After(token)) { Subscription = "s" }));
            var status = await _server.Client.AcknowledgeSubscriptionAsync(
                new() { CollectionName = "c", Subscription = "s", Token = token });
            Assert.Contains("not in this deployment's history", status.Reason, StringComparison.Ordinal);
        }

        foreach (var request in new[] { After(kept), After(Version1(kept)), new() { CollectionName = "c", Subscription = "s" } })
        {
            Assert.Equal(["insert 2=2", "insert 3=2", "insert 4=2", "insert 5=2"], Lines(await _server.ReadAsync(request)));
        }
    }

    [Fact]
    public async Task Import_arrives_as_it_became_visible_whatever_happened_since() // (C3, S12)
    {
        await StartAsync(options => options);
        await _server.WriteAsync("insert", "c", 0, [0]);
        using var live = await _server.FollowAsync("c", "s");
        var (before, during) = (live.Token, "");
        await _server.ImportAsync("c", 9, [9], fails: true);
        await _server.ImportAsync("c", 1, [1, 2, 3], meanwhile: async () =>
        {
            using var started = await _server.FollowAsync("c");
            during = started.Token;
            await _server.DeleteAsync("c", "id in [3]");
        });
        await _server.WriteAsync("upsert", "c", 2, [1]);
        await _server.CompactAsync("c");
        await _server.PostAsync("collections/truncate", s_collection);
        await _server.PostAsync("collections/release", s_collection);

        string[] expected = ["delete 3", "insert 1=1", "insert 2=1", "upsert 1=2", "truncate"];
        var events = await live.UntilAsync(await _server.NowAsync());
        Assert.Equal(expected, Lines(events));
        Assert.Equal(Event.Types.Source.Import, events[1].Source);
        foreach (var token in new[] { before, during, Version1(before), Version1(during) })
        {
            Assert.Equal(expected, Lines(await _server.ReadAsync(After(token))));
        }
    }

    [Fact]
    public async Task Import_that_the_log_has_lost_is_read_from_its_segments_until_they_are_merged() // (C3)
    {
        await StartAsync(options => options with
        {
            StreamingNode = new() { TruncationInterval = TimeSpan.FromMilliseconds(20), TailBufferBytes = 1 },
            Proxy = options.Proxy with { SubscriptionResumeWindow = TimeSpan.Zero },
        });
        var token = "";
        await _server.ImportAsync("c", 1, [2, 1, 3], meanwhile: async () =>
        {
            await _server.WriteAsync("insert", "c", 0, [0]);
            await _server.PostAsync("collections/flush", s_collection);
            await SubscriptionServer.UntilAsync(() => Task.FromResult(_isImportTruncated));
            using var reader = await _server.FollowAsync("c", "s");
            token = reader.Token;
        });

        // The query nodes return the rows in key order.
        var events = await _server.ReadAsync(After(token));
        Assert.Equal(["insert 1=1", "insert 2=1", "insert 3=1"], Lines(events));
        await SubscriptionServer.UntilAsync(async () =>
        {
            await _server.CompactAsync("c"); // The scan holds it back for a moment.
            return (await _server.Milvus.GetPersistentSegmentInfoAsync(new() { CollectionName = "c" })).Infos.Count == 1;
        });
        await _server.RestartAsync();
        await _server.LoadedAsync("c");
        using var late = _server.Subscribe(After(token));
        Assert.True((await late.FailureAsync(before: events[0].Timestamp)).TooOld);
    }

    [Fact]
    public async Task Imports_without_a_record_arrive_unless_their_partition_is_gone() // (C3)
    {
        await StartAsync(options => options);
        (await _server.FollowAsync("c", "s")).Dispose();
        await _server.ImportAsync("c", 1, [1]);
        string[][] files = [["missing.json"]];
        for (var i = 0; i < 2; i++) // Each new import evicts the records of ended ones.
        {
            var jobs = await Task.WhenAll(Enumerable.Range(0, i == 0 ? ImportRecord.EndedKept : 1)
                .Select(_ => _server.PostAsync("jobs/import/create", new { collectionName = "c", files })));
            foreach (var job in jobs)
            {
                await SubscriptionServer.UntilAsync(async () =>
                    (await _server.PostAsync("jobs/import/describe", job)).GetProperty("state").GetString() == "Failed");
            }
        }

        var resume = new SubscribeRequest { CollectionName = "c", Subscription = "s" };
        var import = Assert.Single(await _server.ReadAsync(resume));
        await _server.PostAsync("collections/truncate", s_collection);
        using var reader = _server.Subscribe(resume);
        Assert.True((await reader.FailureAsync(before: import.Timestamp)).TooOld);
    }

    private static SubscribeRequest After(string token) => new() { CollectionName = "c", Token = token };

    private static string Version1(string token) => (ResumeToken.TryDecode(token)! with { Imports = default }).Encode();

    private async Task StartAsync(Func<HostOptions, HostOptions> configure)
    {
        _server.Configure = options => configure(options with
        {
            Common = new() { RetentionDuration = TimeSpan.Zero }, DataCoord = new() { ImportedAge = TimeSpan.Zero, IsAutomatic = false },
        });
        _server.Hooks = new() { Stations = this };
        await _server.InitializeAsync();
        await _server.CreateAsync("c", shards: 1);
    }
}
