using System.Runtime.CompilerServices;

namespace MiniMilvus.Index.Ranking;

/// <summary>
/// Keeps the k best items in a bounded heap with the worst on top. It is a mutable struct: pass it by <c>ref</c>. Ties are broken by key,
/// and NaN counts as infinitely far.
/// <para>
/// Indexes push their rows roughly best first, which is the worst case for this heap. The items are therefore kept as a sorted list until
/// one arrives far out of order. The list is then reversed, which turns it into a valid heap.
/// </para>
/// </summary>
public struct TopKHeap
{
    /// <summary>The most items that an insertion into the sorted list may move.</summary>
    private const int MovesMax = 16;

    private readonly Neighbor[] _items;
    private int _count;
    private bool _isHeap;

    /// <summary>Creates an empty heap for k items, k ≥ 1.</summary>
    public TopKHeap(int k)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(k, 1);
        _items = new Neighbor[k];
    }

    /// <summary>The capacity.</summary>
    public readonly int K => _items.Length;

    /// <summary>The number of items, at most <see cref="K"/>.</summary>
    public readonly int Count => _count;

    /// <summary>Items beyond this distance are rejected; at a tie, the key decides. Infinity until the heap is full.</summary>
    public readonly float Threshold
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => _count < _items.Length ? float.PositiveInfinity : Worst.Distance;
    }

    private readonly ref readonly Neighbor Worst => ref _items[_isHeap ? 0 : _count - 1];

    /// <summary>Empties the heap and keeps its memory.</summary>
    public void Clear() => (_count, _isHeap) = (0, false);

    /// <summary>Offers an item and returns whether it was kept.</summary>
    public bool Push(long key, float distance)
    {
        var candidate = new Neighbor(key, float.IsNaN(distance) ? float.PositiveInfinity : distance);
        bool isFull = _count == _items.Length;
        if (isFull && !Neighbor.IsBefore(candidate, Worst)) return false;
        if (!_isHeap && _count > MovesMax && Neighbor.IsBefore(candidate, _items[_count - MovesMax - 1]))
        {
            _items.AsSpan(0, _count).Reverse();
            _isHeap = true;
        }

        if (!_isHeap) InsertSorted(isFull ? _count - 1 : _count++, candidate);
        else if (isFull) SiftDown(_items, 0, _count, candidate);
        else SiftUp(_count++, candidate);
        return true;
    }

    /// <summary>Removes and returns all items, best first.</summary>
    public Neighbor[] DrainSorted()
    {
        var sorted = new Neighbor[_count];
        DrainSorted(sorted);
        return sorted;
    }

    /// <summary>Moves all items into the span, best first, and returns their count.</summary>
    public int DrainSorted(Span<Neighbor> sorted)
    {
        int count = _count;
        if (sorted.Length < count) throw new ArgumentException($"expected capacity for {count}, found {sorted.Length}", nameof(sorted));
        if (_isHeap)
        {
            for (int end = count - 1; end >= 0; end--)
            {
                sorted[end] = _items[0];
                if (end > 0) SiftDown(_items, 0, end, _items[end]);
            }
        }
        else _items.AsSpan(0, count).CopyTo(sorted);

        Clear();
        return count;
    }

    private readonly void InsertSorted(int index, in Neighbor item)
    {
        for (; index > 0 && Neighbor.IsBefore(item, _items[index - 1]); index--) _items[index] = _items[index - 1];
        _items[index] = item;
    }

    private readonly void SiftUp(int index, in Neighbor item)
    {
        while (index > 0)
        {
            int parent = (index - 1) >> 1;
            if (!Neighbor.IsBefore(_items[parent], item)) break;
            _items[index] = _items[parent];
            index = parent;
        }

        _items[index] = item;
    }

    private static void SiftDown(Neighbor[] items, int index, int count, Neighbor item)
    {
        while (true)
        {
            int child = 2 * index + 1;
            if (child >= count) break;
            if (child + 1 < count && Neighbor.IsBefore(items[child], items[child + 1])) child++;
            if (!Neighbor.IsBefore(item, items[child])) break;
            items[index] = items[child];
            index = child;
        }

        items[index] = item;
    }
}
