using System.Buffers;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Ivf;

/// <summary>
/// Yields the lists of an IVF index in order of the distance from their centroid to the query. It uses a min-heap, which is cheaper than
/// sorting because a search probes only the first few lists.
/// </summary>
internal struct ListOrder : IDisposable
{
    private readonly ulong[] _heap;
    private int _count;

    private ListOrder(int lists) => (_heap, _count) = (ArrayPool<ulong>.Shared.Rent(lists), lists);

    public static ListOrder Of<TMetric>(ReadOnlySpan<float> centroids, int lists, ref readonly float query, int dimension)
        where TMetric : struct, IMetric
    {
        var order = new ListOrder(lists);
        var scorer = new Scorer<ContiguousRows, TMetric>(new ContiguousRows(centroids, dimension), default, in query, dimension);
        int list = 0;
        for (; list + 4 <= lists; list += 4)
        {
            Vector128<float> distances = scorer.ToRows(list, list + 1, list + 2, list + 3);
            for (int lane = 0; lane < 4; lane++) order._heap[list + lane] = OrderedKey.Pack(distances[lane], list + lane);
        }

        for (; list < lists; list++) order._heap[list] = OrderedKey.Pack(scorer.ToRow(list), list);
        for (int parent = (lists / 2) - 1; parent >= 0; parent--) order.SiftDown(parent, order._heap[parent]);
        return order;
    }

    public bool TryNext(out int list)
    {
        list = _count > 0 ? OrderedKey.Row(_heap[0]) : -1;
        if (_count == 0) return false;
        if (--_count > 0) SiftDown(0, _heap[_count]);
        return true;
    }

    public readonly void Dispose() => ArrayPool<ulong>.Shared.Return(_heap);

    private readonly void SiftDown(int at, ulong key)
    {
        for (int child; (child = (2 * at) + 1) < _count; at = child)
        {
            if (child + 1 < _count && _heap[child + 1] < _heap[child]) child++;
            if (key <= _heap[child]) break;
            _heap[at] = _heap[child];
        }

        _heap[at] = key;
    }
}
