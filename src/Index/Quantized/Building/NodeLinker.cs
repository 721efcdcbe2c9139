using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Selects diverse neighbors by int8 distance (Malkov and Yashunin 2016, algorithm 4). The nearest remaining candidates fill the spare
/// slots, because an empty slot costs as much to scan. Holds working memory, so it is not thread-safe.
/// </summary>
/// <param name="selected">Per node, a mask of the selected slots. The others are replaceable fillers.</param>
/// <param name="permanent">The subset that is never pruned. Every row but the first has such a link from an earlier row, its parent, so
/// all are reachable from the first.</param>
internal sealed unsafe class NodeLinker<TKernels>(
    QuantizedRecords records, ulong[] selected, ulong[] permanent, int m, LinkOrder order = default)
    where TKernels : struct, IGraphKernels
{
    private const int Alignment = 64;
    private readonly byte[] _memory = GC.AllocateUninitializedArray<byte>((records.Slots * records.Padded) + Alignment, pinned: true);
    private readonly NodeNumbers[] _numbers = new NodeNumbers[records.Slots];
    private readonly int[] _chosen = new int[records.Slots];
    private readonly int[] _others = new int[records.Slots];
    private readonly ulong[] _nearest = new ulong[records.Slots];

    public QuantizedScratch Scratch { get; } = new();

    /// <summary>The most recently selected neighbors, which need reverse links.</summary>
    public ReadOnlySpan<int> Chosen => _chosen.AsSpan(0, ChosenCount);

    private int ChosenCount { get; set; }

    private sbyte* Codes => (sbyte*)(((nuint)Marshal.UnsafeAddrOfPinnedArrayElement(_memory, 0) + Alignment - 1) & ~(nuint)(Alignment - 1));

    /// <summary>Writes the list of a new node.</summary>
    /// <param name="sorted">Candidate keys, nearest first, up to the first empty slot.</param>
    public void LinkFrom(int node, ReadOnlySpan<ulong> sorted)
    {
        int others = 0;
        ChosenCount = 0;
        foreach (ulong key in sorted)
        {
            if (key == ulong.MaxValue || (ChosenCount == m && ChosenCount + others >= records.Slots)) break;
            // Continue even with enough fillers: a farther candidate may add a new direction.
            if (ChosenCount < m && IsDiverse(BeamKey.Node(key), BeamKey.Distance(key))) Choose(BeamKey.Node(key));
            else if (others < records.Slots) _others[others++] = BeamKey.Node(key);
        }

        others = Math.Min(others, records.Slots - ChosenCount);
        for (int i = 0; i < ChosenCount; i++) Write(node, i, _chosen[i]);
        for (int i = 0; i < others; i++) Write(node, ChosenCount + i, _others[i]);
        selected[node] = (1UL << ChosenCount) - 1;
    }

    /// <summary>Adds a reverse link from the target to the node.</summary>
    /// <param name="asParent">Whether to request a permanent link.</param>
    /// <returns>Whether the link is permanent. At most half of a list's slots may hold permanent links.</returns>
    public bool LinkTo(int target, int node, bool asParent)
    {
        ulong all = records.Slots == 64 ? ulong.MaxValue : (1UL << records.Slots) - 1;
        if (selected[target] == all) Prune(target, all);
        int slot = FindReplaceableSlot(target, ~selected[target] & all);
        Write(target, slot, node);
        selected[target] |= 1UL << slot;
        if (!asParent || !CanAddChild(target)) return false;
        permanent[target] |= 1UL << slot;
        return true;
    }

    /// <summary>Assigns a fallback parent: a neighbor if possible, or else the latest earlier row that can take a child.</summary>
    /// <param name="first">Maps each row to its graph node.</param>
    public void FindParent(int row, int[] first)
    {
        if (TryNeighbors(row, mayLink: true)) return;
        for (int place = order.PlaceOf(row) - 1; place >= 0; place--)
        {
            int parent = order.RowAt(place);
            if (first[parent] == parent && TryAdopt(parent, row, mayLink: true)) return;
        }
    }

    /// <summary>Tries to make an earlier neighbor, usually the nearest, the row's parent.</summary>
    /// <param name="mayLink">Whether a missing link to the row may be added.</param>
    public bool TryNeighbors(int row, bool mayLink)
    {
        foreach (int neighbor in new ReadOnlySpan<int>(records.Links(row), records.Slots))
        {
            if (neighbor >= 0 && order.PlaceOf(neighbor) < order.PlaceOf(row) && TryAdopt(neighbor, row, mayLink)) return true;
        }

        return false;
    }

    public int SlotOf(int node, int neighbor) => new ReadOnlySpan<int>(records.Links(node), records.Slots).IndexOf(neighbor);

    private bool TryAdopt(int parent, int row, bool mayLink)
    {
        if (!CanAddChild(parent)) return false;
        int slot = SlotOf(parent, row);
        if (slot < 0) return mayLink && LinkTo(parent, row, asParent: true);
        selected[parent] |= 1UL << slot;
        permanent[parent] |= 1UL << slot;
        return true;
    }

    private bool CanAddChild(int parent) => BitOperations.PopCount(permanent[parent]) < records.Slots / 2;

    // Picks a free slot from the mask, or else the farthest neighbor's slot.
    private int FindReplaceableSlot(int node, ulong slots)
    {
        int* links = records.Links(node);
        int found = -1;
        float farthest = -1;
        for (; slots != 0; slots &= slots - 1)
        {
            int slot = BitOperations.TrailingZeroCount(slots);
            if (links[slot] < 0) return slot;
            // The second factor's magnitude grows with the link's length.
            float* lengths = (float*)records.Block(node, slot / QuantizedRecords.BlockSlots) + QuantizedRecords.BlockSlots;
            float length = -lengths[slot % QuantizedRecords.BlockSlots];
            if (length > farthest) (farthest, found) = (length, slot);
        }

        return found;
    }

    /// <summary>Writes a neighbor's ID and code. A concurrent search sees the old neighbor, none, or the new one.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Write(int node, int slot, int neighbor)
    {
        records.Links(node)[slot] = -1;
        Volatile.WriteBarrier();
        byte* block = records.Block(node, slot / QuantizedRecords.BlockSlots);
        TKernels.Link(
            records.Code(node), records.Code(neighbor), records.Padded, records.Coded, block, slot % QuantizedRecords.BlockSlots);
        Volatile.WriteBarrier();
        records.Links(node)[slot] = neighbor;
    }

    // Prunes a full list by updating its mask; no codes are rewritten.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Prune(int target, ulong all)
    {
        int* links = records.Links(target);
        ChosenCount = 0;
        Choose(target); // Loads the target's vector for Between(…, 0).
        for (int i = 0; i < records.Slots; i++) records.PrefetchCode(links[i]);
        for (int i = 0; i < records.Slots; i++) _nearest[i] = BeamKey.Of(Math.Max(0, Between(links[i], 0)), i);
        Array.Sort(_nearest);
        ChosenCount = 0;
        ulong slots = 0;
        foreach (ulong key in _nearest)
        {
            int slot = BeamKey.Node(key);
            if (!IsDiverse(links[slot], BeamKey.Distance(key))) continue;
            Choose(links[slot]);
            slots |= 1UL << slot;
        }

        slots |= permanent[target];
        for (int i = records.Slots - 1; slots == all; i--) slots &= ~(1UL << BeamKey.Node(_nearest[i])) | permanent[target];
        selected[target] = slots;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Choose(int node)
    {
        records.CopySigned(node, Codes + (ChosenCount * records.Padded));
        _numbers[ChosenCount] = *records.Numbers(node);
        _chosen[ChosenCount++] = node;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool IsDiverse(int node, float toBase)
    {
        for (int i = 0; i < ChosenCount; i++)
        {
            if (Between(node, i) < toBase) return false;
        }

        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private float Between(int node, int chosen) => records.Distance<TKernels>(node, Codes + (chosen * records.Padded), _numbers[chosen]);
}
