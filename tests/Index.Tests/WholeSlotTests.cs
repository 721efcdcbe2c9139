using System.Runtime.Intrinsics;
using System.Reflection;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>A search reads a list while a writer changes it, stopped at each point at which that can go wrong.</summary>
public sealed unsafe class WholeSlotTests
{
    private const int Dimension = 64, Before = 1, After = 2;

    /// <summary>Row 0 links to row 1, and then to row 2 in its place.</summary>
    [Theory]
    [InlineData("old", Before), InlineData("new", After), InlineData("half written", 0)]
    [InlineData("taken away while it is read", 0), InlineData("written while it is read", After)]
    public void Slot_is_seen_with_its_old_neighbor_its_new_one_or_none(string when, int expected)
    {
        ContiguousVectors source = Data.Flat(MetricType.L2, Dimension, Data.Uniform(1, 3, Dimension));
        var equal = new EqualRows();
        equal.Add(source, 3);
        QuantizedLayout layout = QuantizedLayout.Of(source.Space, new HnswOptions(), 3);
        var graph = new GraphAssembly<ScalarKernels>(source, layout, RowStatistics.Of(source, 3), equal, null, isGrowing: false);
        LinkingSteps.Run(graph, 3, _ => { }, default);
        byte[] bytes = graph.Seal().ToArray();
        using var pinned = new PinnedBytes(bytes);
        var records = new QuantizedRecords(QuantizedLayout.Parse(bytes), pinned.Pointer, 3, isGrowing: true);
        for (int row = 0; row < 3; row++) new Span<int>(records.Links(row), records.Slots).Fill(-1);
        var linker = new NodeLinker<ScalarKernels>(records, new ulong[3], new ulong[3], 16);
        linker.Write(0, 0, Before);
        int* slot = records.Links(0);
        float* factor = (float*)records.Block(0, 0);
        float far = float.PositiveInfinity;
        if (when == "new") linker.Write(0, 0, After);
        if (when == "half written") (*slot, *factor) = (-1, -1e9f);
        StoppedKernels.WhileReading = when switch
        {
            "taken away while it is read" => () => (*slot, *factor) = (-1, far),
            // The look sees a code that says "far", as a mixture of two may.
            "written while it is read" => () => (*slot, *factor) = (After, far),
            _ => () => { },
        };

        var scratch = new QuantizedScratch();
        scratch.Prepare(records, 8, 0);
        var stats = default(SearchStats);
        var walk = new QuantizedWalk<StoppedKernels>(records, QuantizedQuery.Of(0, records, scratch), scratch);
        walk.Nearest(0, WalkReach.FixedWidth(8), ref stats);
        ulong[] beam = new ReadOnlySpan<ulong>(scratch.Beam, 8).ToArray();
        int[] found = [.. beam.Where(key => key != ulong.MaxValue).Select(BeamKey.Node).Order()];
        Assert.Equal(expected == 0 ? [0] : [0, expected], found);
    }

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

    private readonly struct StoppedKernels : IGraphKernels
    {
        [ThreadStatic]
        public static Action? WhileReading;

        public static Vector128<int> Dot4(byte* a, byte* b, byte* c, byte* d, sbyte* query, int length) =>
            ScalarKernels.Dot4(a, b, c, d, query, length);

        public static int Dot(byte* code, sbyte* query, int length) => ScalarKernels.Dot(code, query, length);

        public static uint EstimateNeighbors(byte* block, ScanTable table, float nodeDistance, float limit, float* estimates)
        {
            WhileReading!();
            return ScalarKernels.EstimateNeighbors(block, table, nodeDistance, limit, estimates);
        }

        public static void EncodeLink(byte* node, byte* neighbor, int padded, int coded, byte* block, int slot) =>
            ScalarKernels.EncodeLink(node, neighbor, padded, coded, block, slot);

        public static int Insert(ulong* keys, int count, ulong key) => ScalarKernels.Insert(keys, count, key);
    }
}
