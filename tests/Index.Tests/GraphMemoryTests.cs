using System.Buffers;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

[CollectionDefinition(nameof(GraphMemoryTests), DisableParallelization = true)] // The byte count is global to the process.
[Collection(nameof(GraphMemoryTests))]
public sealed class GraphMemoryTests
{
    private const int Rows = 2000, Dimension = 32;
    private static readonly HnswOptions s_options = new() { EfConstruction = 16 };
    private readonly ContiguousVectors _source = Data.Flat(MetricType.L2, Dimension, Data.Clustered(1, Rows, Dimension));
    private readonly long _before = BytesAfterCollection();

    [Theory, InlineData(false), InlineData(true)]
    public void Growth_needs_a_second_copy_only_after_drift_and_frees_it_despite_cancellation(bool drifts)
    {
        float[] values = [.. Data.Uniform(1, Rows, Dimension).Select((value, i) => drifts ? value + (i / Dimension / 500) : value)];
        GrowingIndex graph = GrowingIndex.Create(Data.Flat(MetricType.L2, Dimension, values), s_options);
        int rowBytes = QuantizedLayout.Of(_source.Space, s_options, Rows).RowBytes;
        graph.AddUpTo(100, Rows, default);
        long copyBytes = drifts ? NativePages.TotalBytes - _before : 0;

        // Cancellation stops the insert at its peak: after it has raised the capacity, and before it publishes a snapshot.
        Assert.Throws<OperationCanceledException>(() => graph.AddUpTo(1100, Rows, new CancellationToken(canceled: true)));
        Assert.Equal(_before + (1100 * 3 / 2 * rowBytes) + copyBytes, NativePages.TotalBytes);
        graph.AddUpTo(Rows, Rows, default);
        Assert.Equal(_before + (Rows * 3 / 2 * rowBytes), NativePages.TotalBytes);

        graph.Free();
        Assert.Equal(_before, NativePages.TotalBytes);
        Assert.Throws<InvalidOperationException>(() => graph.AddUpTo(Rows, Rows, default));
    }

    [Theory, InlineData(false), InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task Searches_survive_the_growth_and_the_release_of_their_graph(bool isQuantized)
    {
        for (int round = 0; round < 5; round++)
        {
            var source = new BatchedVectors(_source.Space);
            source.Append(_source.Values[..(100 * Dimension)]);
            GrowingIndex graph = isQuantized ? GrowingIndex.Create(source, s_options) : new HnswGraph(source, s_options);
            graph.AddUpTo(100, Rows, default);
            Task writer = Task.Run(() =>
            {
                source.Append(_source.Values[(100 * Dimension)..]);
                graph.AddUpTo(1100, Rows, default);
                graph.Free();
            });
            var (found, pool, stats) = (new Neighbor[1], new HnswScratchPool(), default(SearchStats));
            for (bool isLast = false; !isLast;)
            {
                isLast = writer.IsCompleted;
                Assert.Equal(1, graph.Search(_source.Row(7), new IndexSearch(1, 512) { Path = SearchPath.Walk }, pool, found, ref stats));
            }

            await writer;
            Assert.Equal((0f, _before), (found[0].Distance, NativePages.TotalBytes));
        }
    }

    [Fact]
    public async Task Scans_survive_the_release_of_their_sign_blocks()
    {
        for (int round = 0; round < 20; round++)
        {
            var source = new BatchedVectors(_source.Space);
            source.Append(_source.Values);
            Assert.Equal(_before + source.Signs.BlockOf(0)!.Groups.Bytes, NativePages.TotalBytes);
            Task release = Task.Run(source.Signs.Free);
            for (bool isLast = false; !isLast;)
            {
                isLast = release.IsCompleted;
                TopKHeap[] heaps = [new(1)];
                SignScan.ScanBatch(source, 0, Rows, source.Row(7), null, heaps, keyBase: 0, ef: 64, InstructionSets.Chosen);
                Assert.Equal(0, heaps[0].Threshold);
            }

            await release;
            Assert.Equal(_before, NativePages.TotalBytes);
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Sealing_yields_the_same_file_repeatedly_without_holding_a_copy(bool isQuantized)
    {
        var kind = new IndexKind(IndexStructure.Graph, EfConstruction: 16);
        var vectors = Data.Flat(MetricType.Cosine, 4096, Data.Uniform(1, 301, 4096));
        HnswGraph? fullPrecision = null;
        var build = new IndexBuild(null!, kind, new CancellingPool(long.MaxValue), 1)
        {
            Vectors = vectors,
            FindLinksAsync = _ => new(new ReusableLinks(fullPrecision = isQuantized ? null : new HnswGraph(vectors, HnswOptions.Of(kind)))),
        };
        ReadOnlyMemory<byte> expected = (await IndexBuild.GraphAsync(build, default)).Content;
        fullPrecision?.Free();
        long heap = GC.GetTotalMemory(forceFullCollection: true);

        BuiltIndex built = await IndexBuild.GraphAsync(build with { DisposesResult = true }, default);
        ReadOnlyMemory<byte>[] pieces = built.Pieces ?? [built.Content];
        for (int attempt = 0; attempt < 2; attempt++)
        {
            int at = 0;
            Assert.All(pieces, piece => Assert.True(piece.Span.SequenceEqual(expected.Span[at..(at += piece.Length)])));
            Assert.Equal(expected.Length, at);
        }

        // A quantized graph is built in the layout of its file.
        long held = GC.GetTotalMemory(forceFullCollection: true) - heap + NativePages.TotalBytes - _before;
        Assert.InRange(held - (isQuantized ? expected.Length : 0), long.MinValue, expected.Length * 3 / 4);
        built.Owner!.Dispose();
        Assert.Equal(_before, NativePages.TotalBytes);
        Assert.Throws<ObjectDisposedException>(() => pieces[pieces.Length / 2].ToArray());
    }

    [Fact]
    public void Rejected_graph_frees_its_links()
    {
        var (graph, saved) = (new HnswGraph(_source, s_options), new ArrayBufferWriter<byte>());
        graph.AddUpTo(100, default);
        graph.WriteTo(saved);
        graph.Free();

        Assert.Throws<InvalidDataException>(() => HnswGraph.ReadBegun(saved.WrittenSpan[..^1], _source));
        Assert.Equal(_before, NativePages.TotalBytes);
    }

    [Fact]
    public void Graph_that_is_never_freed_is_collected()
    {
        Abandon();
        Assert.Equal(_before, BytesAfterCollection());

        [MethodImpl(MethodImplOptions.NoInlining)]
        void Abandon() => GrowingIndex.Create(_source, s_options).AddUpTo(100, Rows, default);
    }

    [Fact]
    public async Task Cancelled_build_frees_its_graph()
    {
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => QuantizedGraphBuilder.BuildAsync(_source, s_options, null, new CancellingPool(_before), 1, default));
        Assert.Equal(_before, NativePages.TotalBytes);
    }

    private static long BytesAfterCollection()
    {
        GC.GetTotalMemory(forceFullCollection: true);
        GC.WaitForPendingFinalizers();
        return NativePages.TotalBytes;
    }

    private sealed class CancellingPool(long bytesMax) : IComputePool
    {
        public Task<T> RunAsync<T>(Func<T> work, CancellationToken ct) =>
            NativePages.TotalBytes > bytesMax ? throw new OperationCanceledException() : Task.FromResult(work());
    }
}
