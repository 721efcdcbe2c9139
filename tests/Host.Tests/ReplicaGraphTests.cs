using System.Collections.Immutable;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

/// <summary>How a data node gets the graph of a growing segment from a query node in another process.</summary>
public sealed class ReplicaGraphTests
{
    private static readonly VChannel s_shard = new("p_0_7v0");
    private static readonly IndexRecord s_index = new()
    {
        Id = 3, Name = "v", Field = new FieldId(101), IndexType = "HNSW", Metric = MetricType.L2,
        Params = ImmutableSortedDictionary<string, string>.Empty,
    };

    private static readonly SegmentRecord s_segment = new()
    {
        Id = new SegmentId(9), Collection = new CollectionId(7), Partition = new PartitionId(1), Channel = s_shard,
        State = SegmentState.Flushed,
    };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Graph_comes_from_the_node_that_has_the_shard_unless_the_call_fails(bool isKnown)
    {
        using var meta = new MemoryMetaStore(TimeProvider.System);
        var catalog = new CatalogView(meta, TimeProvider.System);
        using var stop = new CancellationTokenSource();
        var view = catalog.RunAsync(stop.Token);
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = HttpProtocols.Http2));
        builder.Services.AddGrpc();
        builder.Services.AddSingleton(_ => new QueryNodeGrpcService(null!, new OneGraph(), catalog, null!, null!, null!));
        await using var node = builder.Build();
        if (isKnown)
        {
            node.MapGrpcService<QueryNodeGrpcService>();
        }

        await node.StartAsync();
        await PutAsync(CatalogKeys.Session(5), CatalogCodec.Encode(new NodeSession(5, NodeSession.QueryNode, node.Urls.Single())));
        await PutAsync(CatalogKeys.Replicas(s_shard), CatalogCodec.Encode(
            new ShardReplicas(s_shard, [new ShardReplica(4, ReplicaState.Ready), new ShardReplica(5, ReplicaState.Ready)])));
        await PutAsync(CatalogKeys.Segment(s_segment.Collection, s_segment.Id), CatalogCodec.Encode(s_segment));
        await PutAsync(CatalogKeys.Collection(s_segment.Collection), CatalogCodec.Encode(new CollectionRecord
        {
            Id = s_segment.Collection, Database = "default", Name = "books", State = DdlState.Created, Channels = [s_shard],
            Partitions = [], Schema = new CollectionSchema { Name = "books", Fields = [] }, CreatedAt = Timestamp.Zero,
            UpdatedAt = Timestamp.Zero, Indexes = [s_index],
        }));
        await catalog.RefreshAsync(default);
        using var connections = new Connections(shown: null);
        var graphs = new ReplicaGraphs(catalog, a => new RemoteQueryNode(connections.Connect(a)), TimeProvider.System);

        var found = await graphs.ExportAsync(s_segment, s_index, default);
        Assert.Equal(isKnown ? "2 17 links" : null, found is null ? null : $"{found.Rows} {found.Checksum} {Text(found.Links)}");
        Assert.Null(await graphs.ExportAsync(s_segment, s_index with { Id = 4 }, default)); // dropped
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => view);

        async Task PutAsync(string key, ReadOnlyMemory<byte> value) =>
            await meta.TransactAsync([], [new MetaOperation.Put(key, value)], default);
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => System.Text.Encoding.ASCII.GetString(bytes.Span);

    private sealed class OneGraph : IGrowingGraphs
    {
        public ValueTask<GrowingGraph?> ExportAsync(SegmentRecord segment, IndexRecord index, CancellationToken ct) =>
            new(new GrowingGraph(2, 17, "links"u8.ToArray()));
    }
}
