using System.Runtime.CompilerServices;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// A search's candidates, sorted nearest first. To keep inserts cheap, only an active prefix of the buffer is maintained. Keys beyond the
/// search's distance limit are no longer needed, so the prefix shrinks as that limit decreases.
/// </summary>
/// <param name="keys">The buffer, with <see cref="BeamKey.None"/> in free slots.</param>
/// <param name="capacity">The buffer's length in keys, a multiple of 8.</param>
internal unsafe struct SortedKeys(ulong* keys, int capacity)
{
    private const int LengthStep = 8;

    /// <summary>The minimum length of the active prefix. Tracking a shorter prefix would not make inserts faster.</summary>
    private const int ActiveLengthMin = 32;

    private int _activeLength = Math.Min(capacity, ActiveLengthMin);

    // All keys before this index have been expanded.
    private int _next;

    /// <summary>
    /// Returns the nearest unexpanded key below the limit and marks it as expanded; <see cref="BeamKey.None"/> if there is no such key. The
    /// limit must not increase between calls.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong Take(ulong limit)
    {
        while (_activeLength > ActiveLengthMin && keys[_activeLength - LengthStep] > limit) _activeLength -= LengthStep;
        while (_next < _activeLength && (keys[_next] & BeamKey.Expanded) != 0) _next++;
        if (_next == _activeLength || keys[_next] >= limit) return BeamKey.None;
        ulong found = keys[_next];
        keys[_next++] |= BeamKey.Expanded;
        return found;
    }

    /// <summary>Inserts a key, which must be below the limit.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Insert<TKernels>(ulong key, ulong limit)
        where TKernels : struct, IGraphKernels
    {
        if (keys[_activeLength - 1] < limit && _activeLength < capacity) _activeLength += LengthStep;
        if (key < keys[_activeLength - 1]) _next = Math.Min(_next, TKernels.Insert(keys, _activeLength, key));
    }
}
