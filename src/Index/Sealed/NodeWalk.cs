using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;

namespace MiniMilvus.Index.Sealed;

/// <summary>Traverses a sealed graph for one query. A node's vector and its level-0 links are stored in one record.</summary>
internal readonly unsafe ref struct NodeWalk<TScorer>(TScorer scorer, in GraphView graph, HnswScratch scratch) : IGraphLevel
    where TScorer : struct, INodeScorer
{
    private readonly TScorer _scorer = scorer;
    private readonly GraphView _graph = graph;

    /// <summary>Greedy descent through the upper levels. Returns the key of the nearest node found.</summary>
    public ulong Descend(ref SearchStats stats)
    {
        int index = _graph.Entry, level = _graph.Levels;
        int node = level == 0 ? index : _graph.Upper(level, index)[0];
        ulong best = OrderedKey.Pack(DistanceTo(node), node);
        stats.DistanceComputations++;
        for (; level > 0; level--)
        {
            for (int from = -1; from != index;)
            {
                from = index;
                stats.Hops++;
                int* links = _graph.Upper(level, from) + 2;
                int count = 0;
                for (; count < _graph.M && links[count] >= 0; count++) _scorer.Prefetch(_graph.Upper(level, links[count])[0]);
                stats.DistanceComputations += count;
                for (int i = 0; i < count; i++)
                {
                    int neighbor = _graph.Upper(level, links[i])[0];
                    ulong key = OrderedKey.Pack(DistanceTo(neighbor), neighbor);
                    if (key >= best) continue;
                    best = key;
                    index = links[i];
                }
            }

            index = _graph.Upper(level, index)[1];
        }

        return best;
    }

    public bool HasDuplicates => _graph.Duplicates != null;

    public int NextDuplicate(int node) => _graph.Duplicates[node];

    public int RowOf(int node) => _graph.RowOf[node];

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public float DistanceTo(int node) => _scorer.DistanceTo(_graph.Verified(node));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Vector128<float> DistancesTo(int a, int b, int c, int d) =>
        _scorer.DistancesTo(_graph.Verified(a), _graph.Verified(b), _graph.Verified(c), _graph.Verified(d));

    public void PrefetchLinks(int node)
    {
        if (!Sse.IsSupported) return;
        byte* links = (byte*)_graph.Links(node);
        for (int offset = 0; offset < 2 * _graph.M * sizeof(int); offset += 64) Sse.Prefetch0(links + offset);
    }

    /// <summary>Marks the node's unvisited neighbors as visited, writes them to scratch.Pending, and returns their count.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int CollectUnvisited(int node)
    {
        int count = 0;
        int* links = _graph.Links(_graph.Verified(node));
        int slots = 2 * _graph.M;
        Span<ulong> seen = scratch.Seen;
        Span<int> pending = scratch.Pending;
        for (int i = 0; i < slots; i++)
        {
            int neighbor = links[i];
            if (neighbor < 0) break;
            ref ulong word = ref seen[neighbor >> 6];
            ulong bit = 1UL << neighbor;
            if ((word & bit) != 0) continue;
            word |= bit;
            pending[count++] = neighbor;
            _scorer.Prefetch(neighbor);
        }

        return count;
    }
}

/// <summary>Pointers to the sections of an opened graph. The holder must keep the graph's bytes pinned.</summary>
internal readonly unsafe struct GraphView
{
    public required byte* Records { get; init; }
    public required nint RecordBytes { get; init; }
    public required nint LinksOffset { get; init; }
    public required int* RowOf { get; init; }
    public required float* Norms { get; init; }

    /// <summary>Each node's next duplicate, or −1. Null if the graph has no duplicates.</summary>
    public required int* Duplicates { get; init; }

    public required int** UpperLevels { get; init; }
    public required int Levels { get; init; }
    public required int Entry { get; init; }
    public required int M { get; init; }

    /// <summary>Null if all records were verified when the graph was opened.</summary>
    public RowVerifier? Verifier { get; init; }

    /// <summary>Returns the node once its record may be read (Q19).</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Verified(int node)
    {
        Verifier?.Verify(node);
        return node;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int* Links(int node) => (int*)(Records + (node * RecordBytes) + LinksOffset);

    /// <summary>An upper-level record: [0] is the node number, [1] the node's index in the level below, and the rest are M links.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int* Upper(int level, int index) => UpperLevels[level - 1] + ((nint)index * (2 + M));
}
