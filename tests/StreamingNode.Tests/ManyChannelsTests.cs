using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.StreamingNode.Tests;

/// <summary>The node under test has id 1.</summary>
public sealed class ManyChannelsTests
{
    [Fact]
    public void Assigned_channels_open_concurrently()
    {
        using var node = new Node();
        node.Log.IsInstant = false;

        for (var i = 0; i < 8; i++)
        {
            node.Assign($"p_{i}", owner: 1);
        }

        node.Steps.RunUntil(() => node.Log.Count == 8); // Each has written its first tick.
        Assert.Empty(node.Role.Channels);
    }

    [Fact]
    public void Channel_without_shards_waits_a_limited_time_for_those_that_have_some()
    {
        using var node = new Node();
        node.Log.IsInstant = false;
        node.AddCollection([OwnerWorld.Channel]);
        node.Assign("p_0", owner: 1);
        node.Steps.RunUntil(() => node.Log.Count == 1);

        node.Assign("p_1", owner: 1);
        node.Steps.Settle();
        Assert.Equal(1, node.Log.Count);

        node.Steps.Advance(TimeSpan.FromSeconds(3));
        node.Steps.RunUntil(() => node.Log.Count == 2);
    }

    [Theory]
    [InlineData(true, 4)]
    [InlineData(false, 1)]
    public void Share_of_a_stopping_node_is_requested_at_once_and_otherwise_one_channel_at_a_time(bool isLeaving, int requested)
    {
        using var node = new Node();
        for (var i = 0; i < 8; i++)
        {
            node.Assign($"p_{i}", owner: 2);
        }

        node.AddSession(2, isLeaving);
        node.AddSession(3);
        node.AddSession(1);

        node.Steps.RunUntil(() => node.Requested.Count >= requested);
        Assert.Equal(requested, node.Requested.Count);
    }

    /// <summary>Node 1 has p_0, and node 2 has p_1 to p_5.</summary>
    [Theory]
    [InlineData(new[] { 0, 1 }, "p_2")]
    [InlineData(new[] { 1 }, "p_2")]
    [InlineData(new[] { 3, 4 }, "p_3")]
    [InlineData(new[] { 1, 1, 1, 2 }, "p_2")]
    public void Returned_node_takes_a_channel_with_shards_only_if_that_spreads_them(int[] channelsOfShards, string expected)
    {
        using var node = new Node();
        node.AddCollection(channelsOfShards.Select((channel, i) => VChannel.Of(new PChannel($"p_{channel}"), OwnerWorld.Collection, i)));
        for (var i = 0; i < 6; i++)
        {
            node.Assign($"p_{i}", owner: i == 0 ? 1 : 2);
        }

        node.AddSession(2);
        node.AddSession(1);

        node.Steps.RunUntil(() => node.Requested.Count > 0);
        Assert.Equal(expected, Assert.Single(node.Requested).Channel.Name);
    }

    [Fact]
    public void Node_reports_the_bytes_appended_per_second_and_requests_the_suggested_channel()
    {
        using var node = new Node();
        node.Assign("p_0", owner: 1);
        node.Append(new CreateCollectionBody(OwnerWorld.Collection, OwnerWorld.Schema));
        node.Steps.Advance(ChannelShares.LoadReportInterval);

        node.Append(OwnerWorld.Rows(0, 10_000));
        node.Steps.Advance(ChannelShares.LoadReportInterval);
        node.Suggested = new ChannelAssignment(new PChannel("p_1"), new Term(1), 2, "other");
        node.Steps.Advance(ChannelShares.LoadReportInterval);

        node.Steps.RunUntil(() => node.Requested.Count > 0);
        Assert.Empty(node.Reports[0]);
        Assert.InRange(node.Reports[1][OwnerWorld.PChannel], 8000, 8100); // 10,000 keys of 8 bytes in 10 s
        Assert.Equal(0, node.Reports[2][OwnerWorld.PChannel]);
        Assert.Equal(node.Suggested, Assert.Single(node.Requested));
    }

    [Fact]
    public void Fully_truncated_log_causes_no_metadata_reads_until_it_grows()
    {
        using var node = new Node();
        var interval = new StreamingNodeOptions().TruncationInterval;
        node.Assign("p_0", owner: 1);
        node.Steps.RunUntil(() => node.Role.Channels.Any());
        node.Steps.Advance(interval);
        var reads = node.Meta.Reads;

        node.Steps.Advance(interval);
        Assert.Equal(reads, node.Meta.Reads);

        node.Append(new CreateCollectionBody(OwnerWorld.Collection, OwnerWorld.Schema));
        node.Steps.Advance(interval);
        Assert.Equal(new LogPosition(0, node.Log.Count), node.Log.TruncatedUntil);
    }

    /// <summary>A running node, and a coordinator that never answers its requests for channels.</summary>
    private sealed class Node : IChannelAssigner, IDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly MemoryMetaStore _store;

        public Node()
        {
            Meta = new LateMetaStore(_store = new MemoryMetaStore(Steps.Time));
            var catalog = new CatalogView(Meta, Steps.Time);
            Role = new StreamingNodeRole("here", Log, new FakeCoordinator(), this, catalog, Meta, new StreamingNodeOptions(),
                MemoryBudget.Unbounded, Steps.Time, NoStations.Instance, NullLogger<StreamingNodeRole>.Instance);
            _ = catalog.RunAsync(_stop.Token);
            _ = Role.RunAsync(_stop.Token);
        }

        public Stepper Steps { get; } = new();

        public StreamingNodeRole Role { get; }

        public ScriptedLog Log { get; } = new();

        public LateMetaStore Meta { get; }

        public List<ChannelAssignment> Requested { get; } = [];

        public List<IReadOnlyDictionary<PChannel, long>> Reports { get; } = [];

        public ChannelAssignment? Suggested { get; set; }

        public void Assign(string channel, long owner) => Put(CatalogKeys.Assignment(new PChannel(channel)),
            CatalogCodec.Encode(new ChannelAssignment(new PChannel(channel), new Term(1), owner, $"{owner}")));

        public void AddCollection(IEnumerable<VChannel> shards) =>
            Put(CatalogKeys.Collection(OwnerWorld.Collection), CatalogCodec.Encode(new CollectionRecord
            {
                Id = OwnerWorld.Collection, Database = "default", Name = "c", Schema = OwnerWorld.Schema, State = DdlState.Created,
                Channels = [.. shards], Partitions = [], CreatedAt = default, UpdatedAt = default,
            }));

        public void AddSession(long id, bool isLeaving = false) => Put(
            CatalogKeys.Session(id),
            CatalogCodec.Encode(new NodeSession(id, NodeSession.StreamingNode, $"{id}") { IsLeaving = isLeaving }));

        public void Append(MessageBody body) =>
            Steps.Run(Role.Handler.AppendAsync(OwnerWorld.PChannel, new Term(1), OwnerWorld.Channel, [body], default, _stop.Token));

        public async ValueTask<ChannelAssignment> TakeOverAsync(ChannelAssignment assignment, long nodeId, CancellationToken ct)
        {
            Requested.Add(assignment);
            await Task.Delay(Timeout.InfiniteTimeSpan, Steps.Time, ct);
            return assignment;
        }

        public ValueTask<ChannelAssignment?> ReportLoadAsync(long nodeId, IReadOnlyDictionary<PChannel, long> rates, CancellationToken ct)
        {
            Reports.Add(rates);
            return new(Suggested);
        }

        public ValueTask<ChannelAssignment> ReportErrorAsync(ChannelAssignment assignment, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask LeaveAsync(long nodeId, CancellationToken ct) => throw new NotSupportedException();

        public void Dispose()
        {
            _stop.Cancel();
            Steps.Settle();
            Steps.Dispose();
            _store.Dispose();
            _stop.Dispose();
        }

        public void Put(string key, ReadOnlyMemory<byte> value) =>
            Steps.Run(Meta.TransactAsync([], [new MetaOperation.Put(key, value)], default));
    }
}
