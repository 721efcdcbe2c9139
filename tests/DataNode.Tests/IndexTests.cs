using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Index;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Tests;

public sealed class IndexTests
{
    private static readonly IndexRecord Hnsw = new()
    {
        Id = 500,
        Name = "v",
        Field = FakeLog.Vector,
        IndexType = "HNSW",
        Metric = MetricType.L2,
        Params = ImmutableSortedDictionary<string, string>.Empty.Add("params", """{"M": 8, "efConstruction": "64"}"""),
    };

    [Fact]
    public async Task Flushed_segment_is_indexed_and_its_graph_finds_the_nearest()
    {
        await using var world = new World();
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10, Hnsw);
        var segment = await world.CreateSegmentAsync(shard);
        for (var i = 0; i < 20; i++)
        {
            world.Log.Append(shard, World.Insert(shard, segment, [.. Enumerable.Range((i * 50) + 1, 50).Select(k => (long)k)]));
        }

        await world.ManualFlushAsync(shard, segment);
        var record = (await world.UntilAsync(s => s.FindSegment(new CollectionId(10), segment)?.Indexes.IsEmpty == false))
            .FindSegment(new CollectionId(10), segment)!;

        var index = Assert.Single(record.Indexes);
        var reader = await SegmentReader.OpenAsync(world.Objects, record.ManifestPath, CancellationToken.None);
        var vectors = (FloatVectorColumn)await reader.ReadColumnAsync(FakeLog.Vector, CancellationToken.None);
        var (content, view) = await IndexFile.ViewAsync(
            world.Objects, index.Path, index.IndexId, reader.Indexed(FakeLog.Vector), CancellationToken.None);
        using var graph = SealedGraph.Open(content, new ContiguousVectors(new VectorSpace(MetricType.L2, 8), vectors.Values));
        Assert.Equal(8, graph.M);
        Assert.Equal(64, graph.EfConstruction);
        Assert.Equal(1000, graph.Count);
        Assert.InRange(Recall(graph, vectors), 0.95, 1.0);
        view.Dispose();
        Assert.Contains(world.Events, e => e.Station == Station.IndexBuilt && e.Count == 1000);
    }

    /// <summary>A row is linked once in its life, by a query node while its segment grows, and not again for the index.</summary>
    [Theory]
    [InlineData(600, "", 600)]
    [InlineData(1000, "", 1000)]
    [InlineData(600, "of other rows", 0)]
    [InlineData(600, "damaged", 0)]
    [InlineData(600, "", 600, true)]
    [InlineData(600, "built otherwise", 0, true)]
    [Trait("Speed", "Slow")]
    public async Task Index_build_continues_the_growing_graph(int begun, string flaw, int expected, bool isSaved = false)
    {
        var options = new HnswOptions { M = 8, EfConstruction = 70 };
        var rows = (FloatVectorColumn)FakeLog.Rows(8, [.. Enumerable.Range(1, 1000).Select(k => (long)k)]).Find(FakeLog.Vector)!;
        var source = new ContiguousVectors(new VectorSpace(MetricType.L2, 8), rows.Values);
        var graph = new HnswGraph(source, options);
        graph.AddUpTo(begun, default);
        var links = new ArrayBufferWriter<byte>();
        graph.WriteTo(links);
        graph.Finish();
        var vectors = MemoryMarshal.AsBytes(rows.Values.Span[..(begun * 8)]);
        var given = new GrowingGraph(begun, Crc32C.Of(vectors) + (flaw == "of other rows" ? 1u : 0),
            flaw == "damaged" ? links.WrittenMemory[..^1] : links.WrittenMemory);

        await using var world = new World { Graphs = isSaved ? NoGrowingGraphs.Instance : new Given(given) };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10, Hnsw);
        var segment = await world.CreateSegmentAsync(shard);
        if (isSaved)
        {
            var kind = new GraphKind(MetricType.L2, 8, flaw == "built otherwise" ? 63 : 70);
            await world.Objects.PutAsync(ObjectPaths.GrowingGraph(new CollectionId(10), new PartitionId(1), segment, FakeLog.Vector),
                GrowingGraphFile.Encode(segment, kind, given), PutCondition.Always, default);
        }

        world.Log.Append(shard, World.Insert(shard, segment, [.. Enumerable.Range(1, 1000).Select(k => (long)k)]));
        await world.ManualFlushAsync(shard, segment);
        var record = (await world.UntilAsync(s => s.FindSegment(new CollectionId(10), segment)?.Indexes.IsEmpty == false))
            .FindSegment(new CollectionId(10), segment)!;

        if (expected == 0) graph = new HnswGraph(source, options with { EfConstruction = 64 });
        await graph.AddUpToAsync(1000, world, 1, default);
        var index = Assert.Single(record.Indexes);
        var (content, view) = await IndexFile.ViewAsync(world.Objects, index.Path, index.IndexId, null, default);
        Assert.True(content.Span.SequenceEqual(graph.Seal()));
        view.Dispose();
    }

    [Theory, InlineData("HNSW", 0), InlineData("AUTOINDEX", 0), InlineData("HNSW", 400)]
    [Trait("Speed", "Slow")]
    public async Task Where_codes_serve_the_vectors_the_index_is_searched_by_codes(string type, int begun)
    {
        const int dim = 64;
        long[] keys = [.. Enumerable.Range(1, 1000).Select(k => (long)k)];
        var rows = (FloatVectorColumn)FakeLog.Rows(dim, keys).Find(FakeLog.Vector)!;
        var source = new ContiguousVectors(new VectorSpace(MetricType.L2, dim), rows.Values);
        var options = new HnswOptions { M = 8, EfConstruction = 64 };
        var graph = GrowingIndex.Create(source, options);
        graph.AddUpTo(begun, 8, default);
        var links = new ArrayBufferWriter<byte>();
        graph.WriteTo(links);
        var given = new GrowingGraph(begun, Crc32C.Of(MemoryMarshal.AsBytes(rows.Values.Span[..(begun * dim)])), links.WrittenMemory);

        await using var world = new World { Dim = dim, Graphs = new Given(given) };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10, Hnsw with { IndexType = type });
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, new InsertBody(new CollectionId(10), new PartitionId(1), segment, 1, FakeLog.Rows(dim, keys)));
        await world.ManualFlushAsync(shard, segment);
        var record = (await world.UntilAsync(s => s.FindSegment(new CollectionId(10), segment)?.Indexes.IsEmpty == false))
            .FindSegment(new CollectionId(10), segment)!;

        var (content, view) = await IndexFile.ViewAsync(world.Objects, Assert.Single(record.Indexes).Path, Hnsw.Id, null, default);
        using (view)
        {
            using var index = QuantizedGraph.Open(content, source);
            Assert.InRange(Recall(index, rows), 0.9, 1.0);
            var linked = begun > 0 ? LinkedRows.Read(links.WrittenSpan, source, options) : null;
            var expected = await QuantizedGraphBuilder.BuildAsync(source, options, linked, world, 1, default);
            Assert.Equal(type == "HNSW", content.Span.SequenceEqual(expected!.Value.Span)); // AUTOINDEX has another M.
            var anew = await QuantizedGraphBuilder.BuildAsync(source, options, null, world, 1, default);
            Assert.Equal(begun > 0, !anew!.Value.Span.SequenceEqual(expected.Value.Span));
        }
    }

    /// <summary>Asked when an index is about to be built.</summary>
    private sealed class Hooked(Action<SegmentId> asked) : IGrowingGraphs
    {
        public ValueTask<GrowingGraph?> ExportAsync(SegmentRecord segment, IndexRecord index, CancellationToken ct)
        {
            asked(segment.Id);
            return ValueTask.FromResult<GrowingGraph?>(null);
        }
    }

    private sealed class Given(GrowingGraph graph) : IGrowingGraphs
    {
        public ValueTask<GrowingGraph?> ExportAsync(SegmentRecord segment, IndexRecord index, CancellationToken ct) =>
            ValueTask.FromResult<GrowingGraph?>(index.Id == Hnsw.Id ? graph : null);
    }

    [Fact]
    public async Task Index_created_after_the_flush_is_built_too()
    {
        await using var world = new World();
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        SegmentId[] segments = [await world.CreateSegmentAsync(shard), await world.CreateSegmentAsync(shard)];
        world.Log.Append(shard, World.Insert(shard, segments[0], 1, 2, 3));
        world.Log.Append(shard, World.Insert(shard, segments[1], 4, 5, 6));
        await world.ManualFlushAsync(shard, segments);
        Assert.All(segments, s => Assert.Empty(world.View.Current.FindSegment(new CollectionId(10), s)!.Indexes));

        var collection = world.View.Current.FindCollection(new CollectionId(10))!;
        await world.Coordinator.PutAsync(CatalogKeys.Collection(collection.Id), CatalogCodec.Encode(collection with { Indexes = [Hnsw] }));

        await world.UntilAsync(s => segments.All(id => s.FindSegment(collection.Id, id)!.Indexes.Length == 1));
    }

    [Fact]
    public async Task Discarded_index_file_is_rebuilt_under_a_new_name()
    {
        await using var world = new World();
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10, Hnsw);
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, 1, 2, 3));
        await world.ManualFlushAsync(shard, segment);
        var record = (await world.UntilAsync(s => s.FindSegment(new CollectionId(10), segment)?.Indexes.IsEmpty == false))
            .FindSegment(new CollectionId(10), segment)!;

        await world.Coordinator.PutAsync(
            CatalogKeys.Segment(record.Collection, record.Id), CatalogCodec.Encode(record with { Indexes = [] }));

        var again = await world.UntilAsync(
            s => s.FindSegment(record.Collection, segment)!.Indexes is [{ } built] && built.Path != record.Indexes[0].Path);
        var (content, view) = await IndexFile.ViewAsync(
            world.Objects, again.FindSegment(record.Collection, segment)!.Indexes[0].Path, Hnsw.Id, null, CancellationToken.None);
        using (view)
        {
            Assert.False(content.IsEmpty);
        }
    }

    [Theory, InlineData("flipped"), InlineData("lost"), InlineData("manifest lost")]
    public async Task Segment_with_damaged_files_gets_no_index_and_does_not_block_others(string damage)
    {
        await using var world = new World();
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10);
        SegmentId[] segments = [await world.CreateSegmentAsync(shard), await world.CreateSegmentAsync(shard)];
        world.Log.Append(shard, World.Insert(shard, segments[0], 1, 2, 3));
        world.Log.Append(shard, World.Insert(shard, segments[1], 4, 5, 6));
        await world.ManualFlushAsync(shard, segments);
        var collection = world.View.Current.FindCollection(new CollectionId(10))!;
        var manifest = world.View.Current.FindSegment(collection.Id, segments[0])!.ManifestPath;
        var column = (await SegmentReader.OpenAsync(world.Objects, manifest, default)).Manifest.Files
            .First(f => f.Field == FakeLog.Vector).Path;
        var whole = await world.Objects.GetAsync(column, default);
        await world.Objects.DeleteAsync(damage == "manifest lost" ? manifest : column, default);
        if (damage == "flipped")
        {
            var bytes = whole.ToArray();
            bytes[100] ^= 1;
            await world.Objects.PutAsync(column, new(bytes), PutCondition.Always, default);
        }

        world.Log.TruncatedUntil = world.Log.End;
        var partition = new PartitionRecord(new PartitionId(1), "_default", DdlState.Created, default);
        await world.Coordinator.PutAsync(
            CatalogKeys.Collection(collection.Id), CatalogCodec.Encode(collection with { Indexes = [Hnsw], Partitions = [partition] }));
        await world.UntilAsync(s => s.FindSegment(collection.Id, segments[1])!.Indexes.Length == 1);
        await world.UntilAsync(s => s.FindSegment(collection.Id, segments[0])!.IsDamaged);

        // Segments that come later are flushed and indexed as ever.
        var later = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, later, 7, 8, 9));
        await world.ManualFlushAsync(shard, later);
        await world.UntilAsync(s => s.FindSegment(collection.Id, later)!.Indexes.Length == 1);
        Assert.Empty(world.View.Current.FindSegment(collection.Id, segments[0])!.Indexes);
        Assert.False(node.Ended.IsCompleted);
    }

    [Fact]
    public async Task Failing_index_build_does_not_block_other_segments()
    {
        await using var world = new World();
        var tried = new TaskCompletionSource();
        world.Graphs = new Hooked(segment => world.OnCompute = segment != new SegmentId(1) ? () => { } : () =>
        {
            world.OnCompute = () => { };
            tried.SetResult(); // a second try fails here
            throw new InvalidOperationException("expected a graph of at most 2147483591 bytes, found more");
        });
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10, Hnsw);
        var refused = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, refused, 1, 2, 3));
        await world.ManualFlushAsync(shard, refused);
        await tried.Task.WaitAsync(TimeSpan.FromSeconds(30));
        var next = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, next, 4, 5, 6));
        await world.ManualFlushAsync(shard, next);
        await world.UntilAsync(s => s.FindSegment(new CollectionId(10), next)!.Indexes.Length == 1);
        Assert.Empty(world.View.Current.FindSegment(new CollectionId(10), refused)!.Indexes);
        Assert.False(node.Ended.IsCompleted);
    }

    /// <summary>It is missing before the channel comes, and nothing changes afterwards that would tell of it.</summary>
    [Fact]
    public async Task Index_that_a_data_node_did_not_finish_is_built_by_the_next_one_of_its_channel()
    {
        await using var world = new World();
        var tried = new TaskCompletionSource();
        SegmentId segment;
        await using (world.Start(Refuse))
        {
            var shard = await world.CreateCollectionAsync(10, Hnsw);
            segment = await world.CreateSegmentAsync(shard);
            world.Log.Append(shard, World.Insert(shard, segment, 1, 2, 3));
            await world.ManualFlushAsync(shard, segment);
            await tried.Task.WaitAsync(TimeSpan.FromSeconds(30));
        }

        await using var next = world.Start();
        await world.UntilAsync(s => s.FindSegment(new CollectionId(10), segment)!.Indexes.Length == 1);

        Fault Refuse(string what, int number)
        {
            if (what != $"commit {nameof(CommitIndex)}")
            {
                return Fault.None;
            }

            tried.TrySetResult();
            return Fault.Refused;
        }
    }

    [Fact]
    public void Flat_and_scalar_indexes_need_no_file_and_neither_do_segments_that_are_older_than_the_field()
    {
        var segment = new SegmentRecord
        {
            Id = default, Collection = default, Partition = default, Channel = default, State = SegmentState.Flushed, SchemaVersion = 2,
        };
        bool IsMissing(IndexRecord index, int since = 0) => MissingIndex.IsMissing(
            World.Schema with { Fields = [.. World.Schema.Fields.Select(f => f with { Since = since })] }, segment, index);
        Assert.True(IsMissing(Hnsw));
        Assert.True(IsMissing(Hnsw with { IndexType = "AUTOINDEX" }, since: 2));
        Assert.False(IsMissing(Hnsw, since: 3));
        Assert.False(IsMissing(Hnsw with { IndexType = "FLAT" }));
        Assert.False(IsMissing(Hnsw with { Field = FakeLog.Key, IndexType = "INVERTED" }));
        segment = segment with { Indexes = [new SegmentIndexRecord(Hnsw.Id, Hnsw.Field, "there", 1)] };
        Assert.False(IsMissing(Hnsw));
    }

    [Theory]
    [InlineData("HNSW", """{"M": 8, "efConstruction": "64"}""", "graph 8 64")]
    [InlineData("HNSW", """{"efConstruction": 99999}""", "graph 16 32768")]
    [InlineData("HNSW", """{"M": 2048}""", "graph 256 200")]
    [InlineData("HNSW_SQ", """{"M": 4}""", "graph 4 200")]
    [InlineData("HNSW_SQ", """{"sq_type": "SQ8"}""", "graph 16 200")]
    [InlineData("HNSW_SQ", """{"sq_type": "FP16"}""", "graph 16 200")]
    [InlineData("IVF_FLAT", """{"nlist": 1024}""", "lists 1024")]
    [InlineData("IVF_SQ8", "", "lists 128")]
    [InlineData("IVF_RABITQ", "", "lists 128")]
    [InlineData("AUTOINDEX", "", "graph 16 200")]
    public void Index_type_and_parameters_decide_what_is_built(string type, string json, string expected)
    {
        var index = Hnsw with { IndexType = type, Params = ImmutableSortedDictionary<string, string>.Empty.Add("params", json) };
        var field = World.Schema.Find(index.Field)!;
        var kind = IndexKind.Of(field, index);
        var graph = HnswOptions.Of(kind);
        Assert.Equal(expected, IndexFormat.Of(field, index) switch
        {
            var format when format == IndexFormat.Graph => $"graph {graph.M} {graph.EfConstruction}",
            var format when format == IndexFormat.Lists => $"lists {IvfOptions.Of(kind).Lists}",
            _ => "",
        });
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task IVF_index_is_built_from_the_rows_not_from_a_growing_graph()
    {
        await using var world = new World { Graphs = new Given(new GrowingGraph(1, 0, default)) };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(
            10, Hnsw with { IndexType = "IVF_FLAT", Params = ImmutableSortedDictionary<string, string>.Empty.Add("nlist", "20") });
        var segment = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, segment, [.. Enumerable.Range(1, 1000).Select(k => (long)k)]));
        await world.ManualFlushAsync(shard, segment);
        var record = (await world.UntilAsync(s => s.FindSegment(new CollectionId(10), segment)?.Indexes.IsEmpty == false))
            .FindSegment(new CollectionId(10), segment)!;

        var reader = await SegmentReader.OpenAsync(world.Objects, record.ManifestPath, default);
        var vectors = (FloatVectorColumn)await reader.ReadColumnAsync(FakeLog.Vector, default);
        var (content, view) = await IndexFile.ViewAsync(
            world.Objects, record.Indexes[0].Path, Hnsw.Id, reader.Indexed(FakeLog.Vector), default);
        using (view)
        {
            var lists = InvertedLists.Open(content, new ContiguousVectors(new VectorSpace(MetricType.L2, 8), vectors.Values));
            Assert.Equal((20, 1000), (lists.Lists, lists.Count));
            Assert.InRange(Recall(lists, vectors), 0.95, 1.0);
        }
    }

    private static double Recall(VectorIndex index, FloatVectorColumn vectors)
    {
        var random = new Random(5);
        var (found, wanted) = (0, 0);
        for (var n = 0; n < 50; n++)
        {
            var query = Enumerable.Range(0, vectors.Dim).Select(_ => (float)random.NextDouble()).ToArray();
            var stats = default(SearchStats);
            var neighbors = new Neighbor[10];
            index.Search(
                query, new IndexSearch(10, 64) { Path = SearchPath.Walk, Options = new() { Probes = 10 } },
                new HnswScratchPool(), neighbors, ref stats);
            var near = neighbors.Select(x => (int)x.Key).ToHashSet();
            var truth = Enumerable.Range(0, vectors.Count).OrderBy(r => L2(query, vectors.Row(r))).Take(10);
            found += truth.Count(near.Contains);
            wanted += 10;
        }

        return (double)found / wanted;
    }

    private static float L2(float[] a, ReadOnlySpan<float> b)
    {
        var sum = 0f;
        for (var i = 0; i < a.Length; i++)
        {
            sum += (a[i] - b[i]) * (a[i] - b[i]);
        }

        return sum;
    }
}
