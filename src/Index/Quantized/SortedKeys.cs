using System.Runtime.CompilerServices;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>Candidates, nearest first. An insert shifts only those within the search's shrinking distance limit.</summary>
/// <param name="keys">The buffer, with <see cref="BeamKey.None"/> in free slots.</param>
/// <param name="capacity">The buffer's length in keys, a multiple of 8.</param>
internal unsafe struct SortedKeys(ulong* keys, int capacity)
{
    private const int Step = 8;

    /// <summary>The minimum length of the active prefix. Tracking a shorter prefix would not make inserts faster.</summary>
    private const int UsedMin = 32;

    private int _used = Math.Min(capacity, UsedMin);

    // All keys before this index have been expanded.
    private int _next;

    /// <summary>Takes the nearest unexpanded key below the limit, or None. The limit must never increase.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong Take(ulong limit)
    {
        while (_used > UsedMin && keys[_used - Step] > limit) _used -= Step;
        while (_next < _used && (keys[_next] & BeamKey.Visited) != 0) _next++;
        if (_next == _used || keys[_next] >= limit) return BeamKey.None;
        ulong found = keys[_next];
        keys[_next++] |= BeamKey.Visited;
        return found;
    }

    /// <summary>Inserts a key, which must be below the limit.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Insert<TKernels>(ulong key, ulong limit)
        where TKernels : struct, IGraphKernels
    {
        if (keys[_used - 1] < limit && _used < capacity) _used += Step;
        if (key < keys[_used - 1]) _next = Math.Min(_next, TKernels.Insert(keys, _used, key));
    }
}
