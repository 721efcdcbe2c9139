using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Growing;

/// <summary>
/// The primary key index of a growing segment. Each key has a linked list of its rows, newest first. String keys are indexed by their hash,
/// so the caller must compare them.
/// </summary>
internal sealed class GrowingKeys
{
    public const int None = -1;
    private readonly NumberRows _newestByNumber = new();
    private int[] _previous = new int[256];
    private ImmutableDictionary<int, int[]> _orderByBlock = ImmutableDictionary<int, int[]>.Empty;

    /// <summary>Rows must be added in order, before they are published.</summary>
    public void Add(EncodedKey key, int row)
    {
        if (row == _previous.Length)
        {
            var larger = new int[_previous.Length * 2];
            _previous.CopyTo(larger, 0);
            Volatile.Write(ref _previous, larger);
        }

        var number = NumberOf(key);
        _previous[row] = _newestByNumber.Find(number); // Set first, because concurrent readers follow this link.
        _newestByNumber.Replace(number, row);
    }

    /// <summary>The newest row of a key, or <see cref="None"/>.</summary>
    public int Newest(EncodedKey key) => _newestByNumber.Find(NumberOf(key));

    /// <summary>The previous row with the same key.</summary>
    public int PreviousRow(int row) => Volatile.Read(ref _previous)[row];

    /// <summary>The rows of a block in key order. Queries sort a block on first use and after it has grown; inserts never do.</summary>
    public int[] OrderOf(int firstRow, Column keys)
    {
        if (Volatile.Read(ref _orderByBlock).TryGetValue(firstRow, out var known) && known.Length == keys.Count)
        {
            return known;
        }

        var order = Enumerable.Range(0, keys.Count).ToArray();
        KeySort.Sort(keys, order);
        ImmutableInterlocked.Update(ref _orderByBlock, orders => orders.SetItem(firstRow, order));
        return order;
    }

    private static long NumberOf(EncodedKey key)
    {
        if (!key.IsText)
        {
            return key.Number;
        }

        // The runtime's hash of text is randomized, so clients cannot choose keys that collide. It omits an odd last byte.
        var randomized = string.GetHashCode(MemoryMarshal.Cast<byte, char>(key.Utf8));
        return ((long)KeyBloomFilter.HashOf(key.Utf8) << 32) | (uint)randomized;
    }
}
