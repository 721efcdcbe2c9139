using System.Runtime.CompilerServices;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Ranking;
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

    [Fact]
    public void Outgrown_memory_is_freed_even_if_an_insert_was_cancelled()
    {
        GrowingIndex graph = GrowingIndex.Create(_source, s_options);
        graph.AddUpTo(100, Rows, default);
        Assert.Throws<OperationCanceledException>(() => graph.AddUpTo(1100, Rows, new CancellationToken(canceled: true)));
        graph.AddUpTo(Rows, Rows, default);
        Assert.Equal(_before + QuantizedLayout.Of(_source.Space, s_options, Rows * 3 / 2).TotalBytes, NativePages.TotalBytes);

        graph.Free();
        Assert.Equal(_before, NativePages.TotalBytes);
        Assert.Throws<InvalidOperationException>(() => graph.AddUpTo(Rows, Rows, default));
    }

    [Fact]
    public async Task Searches_survive_the_growth_and_the_release_of_their_graph()
    {
        for (int round = 0; round < 5; round++)
        {
            GrowingIndex graph = GrowingIndex.Create(_source, s_options);
            graph.AddUpTo(100, Rows, default);
            Task writer = Task.Run(() =>
            {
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
