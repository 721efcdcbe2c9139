using System.Buffers;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.Index;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>
/// Runs on made-up data what a start and its first searches need, while the start itself keeps only one processor busy. Thousands of
/// methods cannot be compiled ahead: .NET's generics over our types, and loops for this very processor.
/// </summary>
internal sealed class WarmUp : IAsyncDisposable
{
    private const int Dimension = 128, Rows = 300, Nearest = 10;

    private readonly ThreadComputePool _thread = new("warm-up", 1);
    private readonly Task _running;

    /// <summary>Starts it. It touches nothing outside itself: no store, no metric, no log.</summary>
    public WarmUp(Roles roles)
    {
        _running = !RuntimeFeature.IsDynamicCodeCompiled ? Task.CompletedTask : Task.WhenAll(
            roles == Roles.LogStore ? Task.CompletedTask : _thread.RunAsync(ReadCatalog, default),
            roles.HasFlag(Roles.QueryNode) ? _thread.RunAsync(() => Search(default), default) : Task.CompletedTask);
    }

    /// <summary>The catalog needs no settings, so a program can begin with it while it reads them.</summary>
    public static void BeginWithCatalog()
    {
        if (RuntimeFeature.IsDynamicCodeCompiled)
        {
            new Thread(() => ReadCatalog()) { IsBackground = true, Name = "warm-up" }.Start();
        }
    }

    public async ValueTask DisposeAsync()
    {
        using (_thread)
        {
            await _running;
        }
    }

    private static CatalogSnapshot ReadCatalog()
    {
        var (log, id, partition) = (new PChannel("warm-up"), new CollectionId(1), new PartitionId(2));
        var shard = VChannel.Of(log, id, 0);
        var vector = new FieldSchema { Id = new FieldId(100), Name = "vector", Type = DataType.FloatVector, Dim = Dimension };
        var collection = new CollectionRecord
        {
            Id = id,
            Database = "default",
            Name = log.Name,
            Schema = new CollectionSchema { Name = log.Name, Fields = [vector] },
            State = DdlState.Created,
            Channels = [shard],
            Partitions = [new PartitionRecord(partition, CollectionRecord.DefaultPartition, DdlState.Created, default)],
            Indexes = [new IndexRecord { Id = 3, Name = vector.Name, Field = vector.Id, IndexType = "HNSW" }],
            CreatedAt = default,
            UpdatedAt = default,
        };
        var segment = new SegmentRecord
        {
            Id = new SegmentId(4), Collection = id, Partition = partition, Channel = shard, State = SegmentState.Growing,
        };
        (string Key, ReadOnlyMemory<byte> Value)[] records =
        [
            (CatalogKeys.Collection(id), CatalogCodec.Encode(collection)),
            (CatalogKeys.CollectionName(collection.Database, collection.Name), CatalogCodec.Encode(id.Value)),
            (CatalogKeys.Segment(id, segment.Id), CatalogCodec.Encode(segment)),
            (CatalogKeys.Checkpoint(shard), CatalogCodec.Encode(new ChannelCheckpoint(shard, default, default, default))),
            (CatalogKeys.Assignment(log), CatalogCodec.Encode(new ChannelAssignment(log, default, 5, ""))),
            (CatalogKeys.Session(5), CatalogCodec.Encode(new NodeSession(5, NodeSession.QueryNode, ""))),
        ];
        return CatalogSnapshot.Of(new MetaRange([.. records.Select(r => new MetaEntry(r.Key, r.Value, 1, 1, 1, 0))], 1));
    }

    /// <summary>As after a restart: rows are scanned, then a graph goes on from a saved one, and is searched.</summary>
    private static int Search(CancellationToken ct)
    {
        var random = new Random(1);
        var values = new float[Rows * Dimension];
        for (var i = 0; i < values.Length; i++)
        {
            values[i] = random.NextSingle();
        }

        var rows = new BatchedVectors(new VectorSpace(MetricType.L2, Dimension));
        rows.Append(values);
        var query = rows.Row(0);
        ExactScan.ScanBatch(rows, 0, Rows, query, null, [new TopKHeap(Nearest)]);

        var (options, saved) = (new HnswOptions(), new ArrayBufferWriter<byte>());
        var first = GrowingIndex.Create(rows, options);
        first.AddUpTo(Rows, Rows, ct);
        first.WriteTo(saved);
        var graph = GrowingIndex.Continue(saved.WrittenSpan, rows, options);
        graph.AddUpTo(Rows, Rows, ct);
        var (search, stats) = (new IndexSearch(Nearest, Nearest) { Path = SearchPath.Walk }, default(SearchStats));
        var found = graph.Search(query, search, new HnswScratchPool(), new Neighbor[Nearest], ref stats);
        first.Free();
        graph.Free();
        return found;
    }
}
