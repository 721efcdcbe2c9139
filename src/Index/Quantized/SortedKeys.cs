using System.Runtime.CompilerServices;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// The nodes that a walk has found, nearest first. Fewer and fewer of them are near enough to be walked to, and only those are moved when
/// another one comes between them.
/// </summary>
/// <param name="keys">Room for them, with <see cref="BeamKey.None"/> where it is free.</param>
/// <param name="room">A multiple of 8.</param>
internal unsafe struct SortedKeys(ulong* keys, int room)
{
    private const int Step = 8;

    /// <summary>Below, it takes no longer to move them all than to look where they end.</summary>
    private const int UsedMin = 32;

    private int _used = Math.Min(room, UsedMin);

    // All before it were walked to.
    private int _next;

    /// <summary>The nearest that was not walked to; none where it is beyond the limit, which only ever falls.</summary>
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

    /// <summary>Puts one in its place that is within the limit.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Insert<TKernels>(ulong key, ulong limit)
        where TKernels : struct, IGraphKernels
    {
        if (keys[_used - 1] < limit && _used < room) _used += Step;
        if (key < keys[_used - 1]) _next = Math.Min(_next, TKernels.Insert(keys, _used, key));
    }
}
