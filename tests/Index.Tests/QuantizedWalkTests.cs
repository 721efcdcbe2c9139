using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

public sealed unsafe class QuantizedWalkTests
{
    private const int Dimension = 64, Entry = 0, Near = 1, Far = 2;

    /// <summary>The entry alone leads to both others. One of them is nearer to the query than the entry, the other one farther.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public void Neighbors_that_are_passed_by_on_the_way_are_measured_only_where_they_are_near_enough_in_the_end(bool isGrowing)
    {
        float[] values = new float[3 * Dimension];
        values.AsSpan(Near * Dimension, Dimension).Fill(1);
        values.AsSpan(Far * Dimension, Dimension).Fill(-1);
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, values);
        var equal = new EqualRows();
        equal.Add(source, 3);
        QuantizedLayout layout = QuantizedLayout.Of(source.Space, new HnswOptions(), 3);
        var graph = new GraphAssembly<ScalarKernels>(source, layout, RowStatistics.Of(source, 3), equal, null, isGrowing: false);
        LinkingSteps.Run(graph, 3, _ => { }, default);
        byte[] bytes = graph.Seal().ToArray();
        using var pinned = new PinnedBytes(bytes);
        var records = new QuantizedRecords(QuantizedLayout.Parse(bytes), pinned.Pointer, 3, isGrowing);
        for (int row = 0; row < 3; row++) new Span<int>(records.Links(row), records.Slots).Fill(-1);
        var linker = new NodeLinker<ScalarKernels>(records, new ulong[3], new ulong[3], 16);
        linker.Write(Entry, 0, Near);
        linker.Write(Entry, 1, Far);

        Walk(new WalkReach(1, 8, 1), 2, Near);
        Walk(WalkReach.FixedWidth(8), 3, Near, Entry, Far);

        void Walk(WalkReach reach, int measured, params int[] found)
        {
            var scratch = new QuantizedScratch();
            scratch.Prepare(records, reach.Width, 0);
            var stats = default(SearchStats);
            var walk = new QuantizedWalk<ScalarKernels>(records, QuantizedQuery.Of(Near, records, scratch), scratch);
            walk.Nearest(Entry, reach, ref stats);
            ulong[] beam = new ReadOnlySpan<ulong>(scratch.Beam, reach.K).ToArray();
            Assert.Equal(found, beam.Where(key => key != ulong.MaxValue).Select(BeamKey.Node));
            Assert.Equal(measured, stats.DistanceComputations);
        }
    }

    [Theory, InlineData(16, 16), InlineData(16, 32), InlineData(65, 32)]
    [Trait("Speed", "Slow")]
    public void All_rows_are_found_where_as_many_are_asked_for(int dimension, int m)
    {
        foreach (int rows in (int[])[1, 2, 7, 8, 9, 64, 65, 300])
        {
            foreach (int copies in (int[])[0, rows / 2, rows - 1])
            {
                float[] values = Data.Uniform(1, rows, dimension);
                float[] last = values[^dimension..];
                for (int row = 0; row < copies; row++) last.CopyTo(values, row * dimension);
                ContiguousVectors source = Data.Flat(MetricType.L2, dimension, values);
                GrowingIndex graph = GrowingIndex.Create(source, new HnswOptions { M = m });
                graph.AddUpTo(rows, 8, default);
                var (found, stats) = (new Neighbor[rows], default(SearchStats));
                var search = new IndexSearch(rows, rows) { Path = SearchPath.Walk };
                Assert.Equal(rows, graph.Search(source.Row(rows / 2), search, new HnswScratchPool(1), found, ref stats));
                Assert.Equal(Enumerable.Range(0, rows).Select(row => (long)row), found.Select(n => n.Key).Order());
                Assert.Equal(0, stats.ExactScans);
            }
        }
    }
}
