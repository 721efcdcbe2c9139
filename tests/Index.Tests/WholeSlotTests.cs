using System.Reflection;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>A search reads a list while a writer changes it, stopped at each point at which that can go wrong.</summary>
public sealed unsafe class WholeSlotTests
{
    private const int Dimension = 64;

    /// <summary>As Arm may show it: a link to a copy is there, what the copy itself leads to is not yet.</summary>
    [Fact]
    public void Copy_that_is_being_linked_is_not_followed()
    {
        const int seen = 30, copy = seen;
        float[] values = Data.Uniform(1, seen + 1, Dimension);
        values.AsSpan(0, Dimension).CopyTo(values.AsSpan(copy * Dimension));
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, values);
        var equal = new EqualRows();
        equal.Add(source, source.Count);
        QuantizedLayout layout = QuantizedLayout.Of(source.Space, new HnswOptions(), source.Count);
        var graph = new GraphAssembly<ScalarKernels>(
            source, layout, RowStatistics.Of(source, source.Count), equal, null, isGrowing: true);
        LinkingSteps.Run(graph, seen, _ => { }, default);
        QuantizedSnapshot shown = graph.CreateSnapshot(seen);
        FieldInfo field = typeof(GraphAssembly<ScalarKernels>).GetField("_nextDuplicate", BindingFlags.NonPublic | BindingFlags.Instance)!;
        int* twins = (int*)Pointer.Unbox(field.GetValue(graph)!);
        (twins[0], twins[copy]) = (copy, 1);
        var others = new BitSet(seen, value: true);
        others[0] = false;
        foreach (BitSet? allowed in (BitSet?[])[null, others])
        {
            var (found, stats, heap) = (new Neighbor[5], default(SearchStats), new TopKHeap(5));
            var search = new IndexSearch(5, 64) { Path = SearchPath.Walk, Allowed = allowed };
            int count = allowed?.Count() ?? seen;
            shown.Search<ScalarKernels>(source.Row(0), search, 5, seen, count, new HnswScratchPool(1), found, ref stats);
            ExactScan.Scan(source, 0, seen, source.Row(0), allowed, ref heap);
            Assert.Equal(heap.DrainSorted(), found);
        }
    }
}
