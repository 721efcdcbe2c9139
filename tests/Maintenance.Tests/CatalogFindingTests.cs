using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Maintenance.Doctor;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>Who holds a channel's term, and what holds a log back, as the catalog tells.</summary>
public sealed class CatalogFindingTests
{
    private const string Log = "by-dev_0";
    private static readonly VChannel Shard = new("by-dev_0_7v0");
    private static readonly Dictionary<string, long?> AtThree = new() { [Log] = 3 };

    [Fact]
    public void A_channel_with_a_living_owner_at_its_term_is_well()
    {
        var finding = Assert.Single(ChannelFindings.Of(Catalog(Assigned(3, 5), Session(5)), isUp: true, AtThree));
        Assert.Equal((HealthLevel.Ok, $"channel {Log}"), (finding.Level, finding.What));
        Assert.Contains(
            "node 5 at host:1 holds term 3, its session is alive; its log is at epoch 3", finding.Found, StringComparison.Ordinal);
    }

    [Fact]
    public void Idle_nodes_are_reported_with_what_they_lack()
    {
        MetaEntry[] working = [Loaded(), On(ReplicaState.Ready), Assigned(3, 5), Session(5, NodeSession.StreamingNode), Session(9)];
        Assert.Empty(IdleNodeFindings.Of(Catalog([.. working, Session(7, NodeSession.DataNode)])));

        var found = IdleNodeFindings.Of(Catalog([.. working, Session(6, NodeSession.StreamingNode), Session(10), Session(11)])).ToList();

        Assert.Equal(
            ["streaming nodes: 1 of 2 are idle; logs: 1", "query nodes: 2 of 3 are idle; loaded shards: 1, replicas: 1"],
            found.Select(finding => $"{finding.What}: {finding.Found}"));
        Assert.Contains("Coordinator:PChannels to 2", found[0].Advice, StringComparison.Ordinal);
        Assert.Contains("restore --shards", found[1].Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Everything_that_delays_erasure_is_listed()
    {
        var (books, now) = (CatalogCodec.Collection(Collection()), DateTimeOffset.UnixEpoch);
        books = books with { Properties = books.Properties.Add(RetentionPeriod.Property, "600") };
        var snapshot = new SnapshotRecord(books.Id, "monday", "", Timestamp.Zero, books with { Id = new CollectionId(8) }, []);
        var positions = ImmutableSortedDictionary<string, LogPosition>.Empty.Add(Log, new LogPosition(0, 1));
        var subscription = new SubscriptionRecord(books.Id, "feed", positions, now.AddHours(1));
        var catalog = Catalog(
            Entry(CatalogKeys.Collection(books.Id), CatalogCodec.Encode(books)),
            Entry(CatalogKeys.Snapshot(books.Id, snapshot.Name), CatalogCodec.Encode(snapshot)),
            Entry(CatalogKeys.Subscription(books.Id, subscription.Name), CatalogCodec.Encode(subscription)),
            Inherited(snapshot.Contents.Id, source: 7), Inherited(books.Id, source: 3));

        Assert.Empty(ErasureFindings.Of(Catalog(Collection()), [], TimeSpan.Zero, now));
        Assert.Equal(
            [
                "erasure in dropped collection 3: fork 'books'",
                $"erasure in 'books': its retention period of 600 s, snapshot 'monday', subscribers of log {Log}",
            ],
            ErasureFindings.Of(catalog, [], TimeSpan.Zero, now).Select(f => $"{f.What}: {f.Found.Split(" kept by ")[1]}"));

        static MetaEntry Inherited(CollectionId owner, int source) => Entry(
            CatalogKeys.Segment(owner, new SegmentId(1)), CatalogCodec.Encode(CatalogCodec.Segment(Growing(1, 0, 0)) with
            {
                Collection = owner, State = SegmentState.Flushed, ManifestPath = $"segments/{source}/1/1/manifest-2.json",
                Inherited = new Inheritance(Shard, 1, Timestamp.Max),
            }));
    }

    [Theory]
    [InlineData(24, "log p", HealthLevel.Ok, "may still be in log p")]
    [InlineData(26, "log p", HealthLevel.Warning, "may still be in log p")]
    [InlineData(26, null, HealthLevel.Ok, "are no longer on disk")]
    public void Erasure_that_is_overdue_is_a_warning(int minutes, string? place, HealthLevel level, string found)
    {
        var erasure = new ErasedRows(new CollectionId(7), Timestamp.FromUnixMilliseconds(1), place is null ? [] : [place]);
        var now = DateTimeOffset.UnixEpoch.AddMinutes(minutes);

        var finding = Assert.Single(ErasureFindings.Of(Catalog(Collection()), [erasure], TimeSpan.FromMinutes(10), now));

        Assert.Equal((level, $"the rows erased at 1970-01-01 00:00:00Z {found}"), (finding.Level, finding.Found));
    }

    [Fact]
    public void Subscribers_are_listed_with_their_lag()
    {
        var (id, now) = (new CollectionId(7), DateTimeOffset.UnixEpoch.AddDays(1));
        var none = ImmutableSortedDictionary<string, LogPosition>.Empty;
        SubscriptionRecord[] records =
        [
            new(id, "current", none, now.AddHours(1)) { Token = "t", Acknowledged = Ago(2) },
            new(id, "expired", none, now) { Token = "t", Acknowledged = Ago(900) },
            new(id, "slow", none, now.AddHours(1)) { Token = "t", Acknowledged = Ago(600) },
            new(id, "~1", none, now.AddHours(1)) { Subscribers = [new("a:1", "current", Ago(0), now), new("b:2", "", Ago(1), now)] },
            new(id, "~2", none, now.AddHours(1)) { Subscribers = [new("of a dead proxy", "", Ago(60), now.AddMinutes(-1))] },
        ];
        var catalog = Catalog([Collection(), .. records.Select(r => Entry(CatalogKeys.Subscription(id, r.Name), CatalogCodec.Encode(r)))]);
        Assert.Equal(
            [
                "Ok subscription 'current' of 'books': lag 2.0 s, connected from a:1",
                "Warning subscription 'expired' of 'books': lag 900.0 s, no subscriber is connected; its position is too old",
                "Warning subscription 'slow' of 'books': lag 600.0 s, no subscriber is connected",
                "Ok subscriber of 'books': lag 1.0 s, connected from b:2",
            ],
            SubscriberFindings.Of(catalog, [], now).Select(f => $"{f.Level} {f.What}: {f.Found}"));

        Timestamp Ago(int seconds) => Timestamp.FromUnixMilliseconds(now.AddSeconds(-seconds).ToUnixTimeMilliseconds());
    }

    [Theory]
    [InlineData(true, false, 3L, "Problem")]  // its session has ended
    [InlineData(false, true, 3L, "Ok")]       // nobody runs: what the session says is old
    [InlineData(true, true, 2L, "Warning")]   // not opened yet
    [InlineData(true, true, 4L, "Problem")]   // the log knows a term that the metadata does not
    [InlineData(false, false, 4L, "Problem")]
    public void A_channel_is_judged_by_session_and_epoch(bool isUp, bool hasSession, long epoch, string expected)
    {
        var entries = new List<MetaEntry> { Assigned(3, 5) };
        entries.AddRange(hasSession ? [Session(5)] : []);
        var finding = Assert.Single(ChannelFindings.Of(Catalog([.. entries]), isUp, new Dictionary<string, long?> { [Log] = epoch }));
        Assert.Equal(expected, finding.Level.ToString());
    }

    [Fact]
    public void A_running_coordinator_without_any_owner_is_a_problem()
    {
        Assert.Equal(HealthLevel.Problem, Assert.Single(ChannelFindings.Of(Catalog(), isUp: true, new Dictionary<string, long?>())).Level);
        Assert.Empty(ChannelFindings.Of(Catalog(), isUp: false, new Dictionary<string, long?>()));
    }

    [Fact]
    public void A_node_is_told_with_what_it_has_and_a_missing_data_node_is_a_problem()
    {
        var nodes = Catalog(Loaded(), Assigned(3, 5), Session(5, NodeSession.StreamingNode), Session(6, NodeSession.DataNode),
            Session(7, NodeSession.DataNode), Session(9), On(ReplicaState.Ready));
        Assert.Equal([$"owns {Log}", $"writes the files of {Log}", "writes the files of no log", "serves 1 loaded shards"],
            nodes.Sessions.Values.OrderBy(s => s.NodeId).Select(s => NodeFindings.WorkOf(nodes, s)));
        Assert.Null(NodeFindings.OfFiles(nodes, isUp: true));
        Assert.Equal(HealthLevel.Problem, NodeFindings.OfFiles(Catalog(Collection(), Session(9)), isUp: true)!.Level);
        Assert.Null(NodeFindings.OfFiles(Catalog(Collection()), isUp: false));
    }

    [Fact]
    public void The_lowest_consumer_holds_the_log_and_is_named_with_what_it_holds()
    {
        var growing = Truncation([Collection(), Checkpoint(1, 40), Growing(11, 1, 30), Reader(6, 2, 0), Session(6)], 10_000);
        Assert.Equal((HealthLevel.Ok, $"truncation of {Log}"), (growing.Level, growing.What));
        Assert.Contains(
            "held at 1/40 of 3/9 by the checkpoint of 'books', shard by-dev_0_7v0, growing segment 11 (from 1/30) is not flushed: "
            + "2 segments and the open one, 700 bytes",
            growing.Found,
            StringComparison.Ordinal);

        var deletes = Truncation([Collection(), Checkpoint(1, 40), Reader(6, 2, 0), Session(6)], 10_000);
        Assert.Contains("later rows or deletes are not flushed yet", deletes.Found, StringComparison.Ordinal);

        var reader = Truncation([Collection(), Checkpoint(2, 50), Reader(6, 2, 5), Session(6)], 10_000);
        Assert.Contains(
            "held at 2/5 of 3/9 by the reader of node 6, a querynode at host:1 that has not read further: "
                + "1 segment and the open one, 500 bytes",
            reader.Found, StringComparison.Ordinal);
    }

    [Fact]
    public void A_reader_of_a_server_that_is_down_is_not_said_to_lag() => Assert.Contains(
        "held at 2/5 of 3/9 by the reader of node 6, a querynode from the previous run",
        Truncation([Collection(), Checkpoint(3, 9), Reader(6, 2, 5), Session(6)], 10_000, isUp: false).Found, StringComparison.Ordinal);

    [Fact]
    public void A_shard_without_a_checkpoint_holds_everything()
    {
        var finding = Truncation([Collection()], 10_000);
        Assert.Contains("held at 0/0", finding.Found, StringComparison.Ordinal);
        Assert.Contains("no checkpoint has been written yet", finding.Found, StringComparison.Ordinal);
    }

    [Fact]
    public void A_reader_whose_node_is_gone_is_a_warning() =>
        Assert.Equal(HealthLevel.Warning, Truncation([Collection(), Checkpoint(3, 9), Reader(6, 2, 5)], 10_000).Level);

    [Theory]
    [InlineData(1402, "Ok")]
    [InlineData(1400, "Warning")]
    [InlineData(700, "Problem")]
    public void What_is_held_is_judged_by_where_appends_are_refused(long limit, string expected) =>
        Assert.Equal(expected, Truncation([Collection(), Checkpoint(1, 40)], limit).Level.ToString());

    [Theory]
    [InlineData(1000, false)]
    [InlineData(900, true)]
    public void What_is_held_is_judged_by_where_appends_are_slowed(long limit, bool isSlowed)
    {
        var finding = Truncation([Collection(), Checkpoint(1, 40)], limit);
        Assert.Equal(HealthLevel.Warning, finding.Level);
        Assert.Equal(isSlowed, finding.Expected!.Contains("above which appends are slowed", StringComparison.Ordinal));
    }

    [Fact]
    public void Consumers_that_have_come_to_the_end_hold_nothing()
    {
        Assert.Contains("not blocked", Truncation([Collection(), Checkpoint(3, 9)], 1).Found, StringComparison.Ordinal);
        Assert.Contains("no consumers", Truncation([], 1).Found, StringComparison.Ordinal);
    }

    [Fact]
    public void Checkpoints_of_a_log_say_how_far_it_was_confirmed()
    {
        var known = new MetaRange([Checkpoint(2, 7), Entry("checkpoints/other_9v0", "{ damaged"u8.ToArray())], 1);
        Assert.Equal(new LogPosition(2, 7), LogConsumers.ConsumedOf(known, Log));
        Assert.Equal(LogPosition.Beginning, LogConsumers.ConsumedOf(known, "other"));
    }

    [Fact]
    public void Loaded_shard_without_a_query_node_that_is_ready_is_named()
    {
        var shard = Loaded();
        Assert.Null(ReplicaFindings.Of(Catalog(shard), isUp: false));
        Assert.Null(ReplicaFindings.Of(Catalog(Collection(), Session(9)), isUp: true));
        var none = ReplicaFindings.Of(Catalog(shard), isUp: true)!;
        Assert.Equal((HealthLevel.Warning, "start a query node"), (none.Level, none.Advice));
        var own = CatalogCodec.Encode(ResourceGroups.Initial.With(new ResourceGroup("own", 1, 1) { Nodes = [9] }));
        var apart = ReplicaFindings.Of(Catalog(shard, Session(9), Entry(CatalogKeys.ResourceGroups, own)), isUp: true)!;
        Assert.Contains($"for resource group {ResourceGroup.Default}", apart.Advice, StringComparison.Ordinal);
        var loading = ReplicaFindings.Of(Catalog(shard, Session(9), On(ReplicaState.Loading)), isUp: true)!;
        Assert.Contains($"{Shard} (node 9 Loading)", loading.Found, StringComparison.Ordinal);
        var ready = ReplicaFindings.Of(Catalog(shard, Session(9), On(ReplicaState.Ready)), isUp: true)!;
        Assert.Equal((HealthLevel.Ok, "1 on 1 query nodes"), (ready.Level, ready.Found));
    }

    /// <summary>Segments 0 to 3 of 100, 200, 300 and 200 bytes, the first truncated and gone, the last open.</summary>
    private static HealthFinding Truncation(MetaEntry[] entries, long limit, bool isUp = true)
    {
        SegmentInspection[] segments =
        [
            new(1, "Completed", new LogPosition(1, 60), 200), new(2, "Completed", new LogPosition(2, 60), 300), new(3, "Active", null, 200),
        ];
        var log = new LogInspection(Log, 3, "w", false, new LogPosition(1, 0), new LogPosition(3, 9), segments, []);
        return TruncationFindings.Of(log, Catalog(entries), new MetaRange([.. entries], 1), isUp, Watermarks.Of(limit, 0.75));
    }

    private static CatalogSnapshot Catalog(params MetaEntry[] entries) => CatalogSnapshot.Of(new MetaRange([.. entries], 1));

    private static MetaEntry Assigned(long term, long node) =>
        Entry(CatalogKeys.Assignment(new PChannel(Log)),
            CatalogCodec.Encode(new ChannelAssignment(new PChannel(Log), new Term(term), node, "host:1")));

    private static MetaEntry Session(long node, string role = NodeSession.QueryNode) =>
        Entry(CatalogKeys.Session(node), CatalogCodec.Encode(new NodeSession(node, role, "host:1")));

    private static MetaEntry On(ReplicaState state) =>
        Entry(CatalogKeys.Replicas(Shard), CatalogCodec.Encode(new ShardReplicas(Shard, [new ShardReplica(9, state)])));

    private static MetaEntry Checkpoint(long segment, long entry) =>
        Entry(CatalogKeys.Checkpoint(Shard),
            CatalogCodec.Encode(new ChannelCheckpoint(Shard, new LogPosition(segment, entry), Timestamp.Zero, new Term(2))));

    private static MetaEntry Reader(long node, long segment, long entry) =>
        Entry(CatalogKeys.Reader(new PChannel(Log), node), Encoding.ASCII.GetBytes($"{segment}/{entry}"));

    private static MetaEntry Growing(long id, long segment, long entry) =>
        Entry(CatalogKeys.Segment(new CollectionId(7), new SegmentId(id)), CatalogCodec.Encode(new SegmentRecord
        {
            Id = new SegmentId(id), Collection = new CollectionId(7), Partition = new PartitionId(1), Channel = Shard,
                State = SegmentState.Growing, Start = new LogPosition(segment, entry),
        }));

    private static MetaEntry Collection() => Entry(CatalogKeys.Collection(new CollectionId(7)), CatalogCodec.Encode(new CollectionRecord
    {
        Id = new CollectionId(7), Database = "default", Name = "books", State = DdlState.Created, Channels = [Shard], Partitions = [],
        Schema = new CollectionSchema { Name = "books", Fields = [] }, CreatedAt = Timestamp.Zero, UpdatedAt = Timestamp.Zero,
    }));

    private static MetaEntry Loaded()
    {
        var loaded = CatalogCodec.Collection(Collection()) with { IsLoaded = true };
        return Entry(CatalogKeys.Collection(loaded.Id), CatalogCodec.Encode(loaded));
    }

    private static MetaEntry Entry(string key, ReadOnlyMemory<byte> value) => new(key, value, 1, 1, 1, 0);
}
