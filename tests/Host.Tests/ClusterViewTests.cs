using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Coordinator.History;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Host.Tests;

/// <summary>How a snapshot is put together, with a manual clock and fake peers.</summary>
public sealed class ClusterViewTests
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(60);
    private readonly ManualTime _time = new();

    [Fact]
    public void Lag_is_within_ten_percent_at_every_position_of_an_uneven_log()
    {
        var (random, time) = (new Random(1), _time.GetUtcNow().ToUnixTimeMilliseconds() - 1_000_000);
        var log = Enumerable.Range(0, 5000)
            .Select(i => Entry(i, time += random.Next(100) == 0 ? 5000 : 1, random.Next(100) == 0 ? 1 << 20 : 100)).ToList();
        var channel = new OpenChannel { Marks = { LogLag.Sample(log) } };
        var (now, bytes) = (DateTimeOffset.FromUnixTimeMilliseconds(time + 100), 0L);

        Assert.InRange(channel.Marks.Count, 2, 200);
        Assert.Equal(Lag.None, LogLag.Of(channel, new LogPosition(1, log.Count), null, now));
        foreach (var (message, size) in Enumerable.Reverse(log))
        {
            var seconds = (time + 100 - message.TimeTick.UnixMilliseconds) / 1000.0;
            var lag = LogLag.Of(channel, message.Position, null, now);
            bytes += size;
            Assert.InRange(lag.Bytes, bytes / 1.1, bytes);
            Assert.InRange(lag.Seconds, seconds / 1.1, seconds);
        }
    }

    [Fact]
    public void Lag_beyond_the_sample_is_the_backlog_and_the_age_of_the_checkpoint()
    {
        var channel = new OpenChannel { BacklogBytes = 900, Marks = { LogLag.Sample([Entry(50, 8000, 100)]) } };

        var lag = LogLag.Of(channel, new(1, 7), Timestamp.FromUnixMilliseconds(1000), DateTimeOffset.FromUnixTimeMilliseconds(9000));

        Assert.Equal(new Lag(8, 900), lag);
    }

    [Fact]
    public void Snapshot_distinguishes_silent_recovering_lost_and_older_nodes()
    {
        string[] owners = ["open", "recovering", "silent", "older", "lost"];
        var entries = owners.SelectMany((address, id) => new[]
        {
            Stored(CatalogKeys.Session(id), CatalogCodec.Encode(new NodeSession(id, NodeSession.StreamingNode, address))),
            Stored(CatalogKeys.Assignment(new($"c{id}")), CatalogCodec.Encode(new ChannelAssignment(new($"c{id}"), new(2), id, address))),
        }).Where(e => e.Key != CatalogKeys.Session(4))
            .Append(Stored(CatalogKeys.Session(9), CatalogCodec.Encode(new NodeSession(9, NodeSession.QueryNode, "reader"))));
        var now = _time.GetUtcNow();
        var marks = LogLag.Sample([Entry(0, now.ToUnixTimeMilliseconds() - 3000, 10), Entry(1, now.ToUnixTimeMilliseconds() - 2000, 20)]);
        var reports = new Dictionary<string, ProcessReport?>
        {
            ["open"] = new() { Channels = { new OpenChannel { Name = "c0", Term = 2, Marks = { marks } } } },
            ["recovering"] = new() { Channels = { new OpenChannel { Name = "c1", Term = 1 } } },
            ["reader"] = new() { Reads = { new ReadPosition { Channel = "c0", Segment = 1, Entry = 1 } } },
            ["silent"] = null,
            ["store-2"] = null,
        };
        StoreStatus[] stores = [new("x", "store-1", HasSession: false, false, false), new("y", "store-2", HasSession: true, false, false)];

        var snapshot = new SnapshotBuilder(CatalogSnapshot.Of(new([.. entries], 1)), reports, now).Build("me", stores, new(_time));

        Assert.Equal(["open", "opening", "unreachable", "unknown", "unowned"], snapshot.Channels.Select(c => c.State));
        Assert.Equal(
            "me leader, reader up, open up, recovering up, silent unreachable, older up, store-1 down, store-2 unreachable",
            string.Join(", ", snapshot.Nodes.Select(n => $"{n.Address} {n.State}")));
        Assert.Equal((new Lag(2, 20), new Lag(2, 20)), (snapshot.Nodes[1].Lag, snapshot.Channels[0].QueryLag));
    }

    [Fact]
    public async Task Leader_marks_only_silent_nodes_unreachable_and_stops_answering_without_its_lease()
    {
        using var stop = new CancellationTokenSource(s_deadline);
        var (meta, peers, ownership) = (new MemoryMetaStore(_time), new FakePeers(), new Ownership());
        NodeSession[] nodes = [new(1, "datanode", "silent:1"), new(2, "datanode", "older:1"), new(3, "datanode", "127.0.0.1:1")];
        await meta.TransactAsync(
            [], [.. nodes.Select(n => new MetaOperation.Put(CatalogKeys.Session(n.NodeId), CatalogCodec.Encode(n)))], default);
        peers.ReportErrors["silent:1"] = peers.ReportErrors["127.0.0.1:1"] = MiniMilvusException.Unavailable("no answer");
        peers.ReportErrors["older:1"] = MiniMilvusException.NotFound(ErrorReason.Unspecified, "no cluster service");
        var catalog = new CatalogView(meta, _time);
        _ = catalog.RunAsync(stop.Token);
        await catalog.RefreshAsync(stop.Token);
        var view = new LeaderView("leader:1", ownership, catalog, new(meta, _time, _ => { }), new(_time), peers, () => new(), _time);

        Assert.Equal(["leader", "unreachable", "up", "up"], (await view.TakeAsync()).Nodes.Select(n => n.State));
        ownership.IsHeld = false;
        await Assert.ThrowsAsync<MiniMilvusException>(view.TakeAsync);
        stop.Cancel();
    }

    [Fact]
    public async Task Frozen_node_fails_its_report_after_one_second_and_leaves_no_timer()
    {
        using var frozen = new TcpListener(IPAddress.Loopback, 0);
        frozen.Start();
        using var connections = Connections.ToRoles("");

        var report = new ClusterClient(connections, _time).ReportAsync($"{frozen.LocalEndpoint}");
        _time.Advance(TimeSpan.FromSeconds(1));

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => report.WaitAsync(s_deadline));
        Assert.Equal($"server at {frozen.LocalEndpoint}: no answer within 1 s", error.Message);
        Assert.Equal(0, _time.Armed);
    }

    [Fact]
    public async Task Viewer_keeps_the_last_state_and_the_events_across_a_leader_failover()
    {
        var peers = new FakePeers();
        var view = new RemoteView(() => "a,b", peers, _time);
        peers.Answers["a"] = Task.FromResult(LedBy("a"));
        await view.TakeAsync();
        Assert.Single((await view.TakeAsync()).Events);

        peers.Answers.Clear();
        var leaderless = await view.TakeAsync();
        Assert.Equal((null, "a is down; b is down", "unknown"), (leaderless.Leader, leaderless.Error, leaderless.Nodes[0].State));

        _time.Advance(TimeSpan.FromSeconds(1));
        (peers.Answers["a"], peers.Answers["b"]) = (new TaskCompletionSource<ClusterSnapshot>().Task, Task.FromResult(LedBy("b")));
        Assert.Equal(["a", "b"], (await view.TakeAsync().WaitAsync(s_deadline)).Events.Select(e => e.Node.Address));
    }

    [Fact]
    public async Task Snapshot_is_taken_only_on_request_and_shared_by_concurrent_viewers()
    {
        var (taken, answer) = (0, new TaskCompletionSource<ClusterSnapshot>());
        var shared = new SharedSnapshot(TakeAsync, _time);
        Assert.Equal((0, 0), (taken, _time.Armed));

        var first = shared.GetAsync(default);
        _time.Advance(TimeSpan.FromSeconds(1));
        var second = shared.GetAsync(default);
        answer.SetResult(ClusterSnapshot.Empty);
        await Task.WhenAll(first, second);
        await shared.GetAsync(default);
        Assert.Equal(1, taken);

        _time.Advance(TimeSpan.FromSeconds(1));
        await shared.GetAsync(default);
        Assert.Equal(2, taken);

        Task<ClusterSnapshot> TakeAsync()
        {
            taken++;
            return answer.Task;
        }
    }

    [Fact]
    public async Task Log_store_is_reported_when_its_session_begins_and_ends()
    {
        using var stop = new CancellationTokenSource(s_deadline);
        var meta = new MemoryMetaStore(_time);
        var changes = Channel.CreateUnbounded<StoreStatus>();
        var watch = new StoreWatch(meta, _time, store => changes.Writer.TryWrite(store));
        var record = """{"version":1,"id":"x","address":"host:1","zone":"","epoch":1,"isFull":false,"isDraining":false}""";
        await meta.TransactAsync([], [new MetaOperation.Put("woodpecker/stores/x", Encoding.UTF8.GetBytes(record))], default);
        _ = watch.RunAsync(stop.Token);
        while (watch.Current.Count == 0)
        {
            await Task.Delay(5, stop.Token);
        }

        await meta.TransactAsync([], [new MetaOperation.Put("woodpecker/storesessions/x", "me"u8.ToArray())], default);
        Assert.Equal(new("x", "host:1", HasSession: true, false, false) { Version = 1 }, await changes.Reader.ReadAsync(stop.Token));
        await meta.TransactAsync([], [new MetaOperation.Delete("woodpecker/storesessions/x")], default);
        Assert.False((await changes.Reader.ReadAsync(stop.Token)).HasSession);
        stop.Cancel();
    }

    private static (LogMessage Message, long Bytes) Entry(long entry, long time, long bytes) => (
        new() { Term = new(1), TimeTick = Timestamp.FromUnixMilliseconds(time), Body = new TimeTickBody(), Position = new(1, entry) },
        bytes);

    private static MetaEntry Stored(string key, ReadOnlyMemory<byte> value) => new(key, value, 1, 1, 1, 0);

    private ClusterSnapshot LedBy(string address)
    {
        var history = new ClusterHistory(_time);
        history.LeaderElected(address);
        return new SnapshotBuilder(CatalogSnapshot.Empty, ImmutableDictionary<string, ProcessReport?>.Empty, _time.GetUtcNow())
            .Build(address, [], history);
    }

    private sealed class Ownership : IOwnership
    {
        public bool IsHeld { get; set; } = true;
    }

    internal sealed class FakePeers : IClusterPeers
    {
        public Dictionary<string, Task<ClusterSnapshot>> Answers { get; } = [];

        public Dictionary<string, MiniMilvusException> ReportErrors { get; } = [];

        public Task<ProcessReport> ReportAsync(string address) => throw ReportErrors[address];

        public Task<ClusterSnapshot> DescribeAsync(string address) =>
            Answers.GetValueOrDefault(address) ?? throw MiniMilvusException.Unavailable($"{address} is down");
    }
}
