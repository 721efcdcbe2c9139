using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Writes and prunes neighbor lists. It selects diverse neighbors by int8 distance (Malkov and Yashunin 2016, algorithm 4). It then fills
/// the spare slots with the nearest remaining candidates (fillers), which lets the build use a narrower beam. Not thread-safe.
/// </summary>
/// <param name="selected">Per node, a mask of the slots with selected neighbors. The other slots may be overwritten.</param>
/// <param name="permanent">
/// Per node, a mask of the selected slots that are never pruned. Every row except the first has a permanent link from an earlier row,
/// called its parent. This keeps all rows reachable from the first row.
/// </param>
internal sealed unsafe class NodeLinker<TKernels>(
    QuantizedRecords records, ulong[] selected, ulong[] permanent, int m, LinkOrder order = default)
    where TKernels : struct, IGraphKernels
{
    private const int Alignment = 64;
    private readonly byte[] _memory = GC.AllocateUninitializedArray<byte>((records.Slots * records.Padded) + Alignment, pinned: true);
    private readonly NodeMetadata[] _chosenMetadata = new NodeMetadata[records.Slots];
    private readonly int[] _chosen = new int[records.Slots];
    private readonly int[] _fillers = new int[records.Slots];
    private readonly ulong[] _slotsByDistance = new ulong[records.Slots];

    public QuantizedScratch Scratch { get; } = new();

    /// <summary>The most recently selected neighbors, which need reverse links.</summary>
    public ReadOnlySpan<int> Chosen => _chosen.AsSpan(0, ChosenCount);

    private int ChosenCount { get; set; }

    private sbyte* ChosenCodes =>
        (sbyte*)(((nuint)Marshal.UnsafeAddrOfPinnedArrayElement(_memory, 0) + Alignment - 1) & ~(nuint)(Alignment - 1));

    /// <summary>Writes the list of a new node.</summary>
    /// <param name="sorted">The candidates as beam keys, nearest first. <see cref="BeamKey.None"/> ends the list.</param>
    public void LinkFrom(int node, ReadOnlySpan<ulong> sorted)
    {
        int fillerCount = 0, wanted = m;
        ChosenCount = 0;
        foreach (ulong key in sorted)
        {
            if (key == BeamKey.None || (ChosenCount == wanted && ChosenCount + fillerCount >= records.Slots)) break;
            // Continue even with enough fillers: a farther candidate may add a new direction.
            if (ChosenCount < wanted && IsDiverse(node, BeamKey.Node(key), BeamKey.Distance(key)))
            {
                Choose(BeamKey.Node(key));
                if (wanted < records.Slots - 1 && LongVectors.IsHub(_chosenMetadata[ChosenCount - 1], *records.Metadata(node))) wanted++;
            }
            else if (fillerCount < records.Slots) _fillers[fillerCount++] = BeamKey.Node(key);
        }

        fillerCount = Math.Min(fillerCount, records.Slots - ChosenCount);
        for (int i = 0; i < ChosenCount; i++) Write(node, i, _chosen[i]);
        for (int i = 0; i < fillerCount; i++) Write(node, ChosenCount + i, _fillers[i]);
        selected[node] = (1UL << ChosenCount) - 1;
    }

    /// <summary>Writes a list that a merge reuses, and replaces each deleted neighbor by the nearest of its bypasses.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Repair(int node, MergedLinks merged)
    {
        ChosenCount = 0;
        Choose(node); // DistanceToChosen now returns distances to the node.
        ReadOnlySpan<int> survivors = merged.Of(node);
        int count = 0;
        for (int slot = 0; slot < records.Slots; slot++)
        {
            ReadOnlySpan<int> candidates = slot < survivors.Length ? survivors.Slice(slot, 1) : merged.BypassesOf(node, slot);
            foreach (int other in slot == 0 ? survivors : candidates) records.PrefetchCode(other);
            ulong nearest = BeamKey.None;
            foreach (int other in candidates)
            {
                if (other != node && order.PositionOf(other) < order.FirstRows && SlotOf(node, other) < 0)
                    nearest = Math.Min(nearest, BeamKey.Of(Math.Max(0, DistanceToChosen(other, 0)), other));
            }

            if (nearest == BeamKey.None) continue;
            Write(node, count, BeamKey.Node(nearest));
            _slotsByDistance[count++] = nearest;
        }

        // Files do not record which neighbors were selected for diversity, so select them again.
        _slotsByDistance.AsSpan(0, count).Sort();
        LinkFrom(node, _slotsByDistance.AsSpan(0, count));
    }

    /// <summary>Links a repaired node's selected neighbors back to it, because deletions also took the links that led to it.</summary>
    public void RestoreReverseLinks(int node)
    {
        for (ulong slots = selected[node]; slots != 0; slots &= slots - 1)
        {
            int neighbor = records.Links(node)[BitOperations.TrailingZeroCount(slots)];
            if (SlotOf(neighbor, node) is >= 0 and var slot) selected[neighbor] |= 1UL << slot;
            else LinkTo(neighbor, node, asParent: false);
        }
    }

    /// <summary>Adds a reverse link from the target to the node.</summary>
    /// <param name="asParent">Whether to request a permanent link.</param>
    /// <returns>Whether the link is permanent. At most half of a list's slots may hold permanent links.</returns>
    public bool LinkTo(int target, int node, bool asParent)
    {
        ulong allSlots = records.Slots == 64 ? ulong.MaxValue : (1UL << records.Slots) - 1;
        if (selected[target] == allSlots) Prune(target, allSlots);
        int slot = FindReplaceableSlot(target, ~selected[target] & allSlots);
        Write(target, slot, node);
        selected[target] |= 1UL << slot;
        if (!asParent || !CanAddChild(target)) return false;
        permanent[target] |= 1UL << slot;
        return true;
    }

    /// <summary>Assigns a fallback parent: a neighbor if possible, or else the last preceding row that can accept another child.</summary>
    /// <param name="nodeOfRow">Maps each row to its graph node.</param>
    public void AssignParent(int row, int[] nodeOfRow)
    {
        if (TryNeighborAsParent(row, mayLink: true)) return;
        for (int position = order.PositionOf(row) - 1; position >= 0; position--)
        {
            int parent = order.RowAt(position);
            if (nodeOfRow[parent] == parent && TryAdopt(parent, row, mayLink: true)) return;
        }
    }

    /// <summary>Tries to make an earlier neighbor, usually the nearest, the row's parent.</summary>
    /// <param name="mayLink">Whether a missing link to the row may be added.</param>
    public bool TryNeighborAsParent(int row, bool mayLink)
    {
        foreach (int neighbor in new ReadOnlySpan<int>(records.Links(row), records.Slots))
        {
            if (neighbor >= 0 && order.PositionOf(neighbor) < order.PositionOf(row) && TryAdopt(neighbor, row, mayLink)) return true;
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

    // Picks a free slot, or else the mask's last slot, because fillers are written nearest first.
    private int FindReplaceableSlot(int node, ulong slots) => SlotOf(node, -1) is >= 0 and var free ? free : BitOperations.Log2(slots);

    /// <summary>A concurrent search sees the old neighbor or the new one.</summary>
    public void Write(int node, int slot, int neighbor) => records.Links(node)[slot] = neighbor;

    // Repeats the neighbor selection when all slots are selected. Only the mask changes: rejected neighbors remain as fillers.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Prune(int target, ulong allSlots)
    {
        int* links = records.Links(target);
        ChosenCount = 0;
        Choose(target); // Temporarily store the target in _chosen[0], so that DistanceToChosen returns distances to it.
        for (int i = 0; i < records.Slots; i++) records.PrefetchCode(links[i]);
        for (int i = 0; i < records.Slots; i++) _slotsByDistance[i] = BeamKey.Of(Math.Max(0, DistanceToChosen(links[i], 0)), i);
        Array.Sort(_slotsByDistance);
        ChosenCount = 0;
        ulong slots = 0;
        foreach (ulong key in _slotsByDistance)
        {
            int slot = BeamKey.Node(key);
            if (!IsDiverse(target, links[slot], BeamKey.Distance(key))) continue;
            Choose(links[slot]);
            slots |= 1UL << slot;
        }

        slots |= permanent[target];
        // If all slots are still selected, deselect the farthest neighbor that is not permanent.
        for (int i = records.Slots - 1; slots == allSlots; i--) slots &= ~(1UL << BeamKey.Node(_slotsByDistance[i])) | permanent[target];
        selected[target] = slots;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Choose(int node)
    {
        records.CopySigned(node, ChosenCodes + (ChosenCount * records.Padded));
        _chosenMetadata[ChosenCount] = *records.Metadata(node);
        _chosen[ChosenCount++] = node;
    }

    /// <summary>Whether a candidate is at least as close to the list's owner as to every neighbor chosen so far.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool IsDiverse(int owner, int node, float distanceToOwner)
    {
        for (int i = 0; i < ChosenCount; i++)
        {
            // A hub is close to every row, but has too few links to lead to them.
            if (DistanceToChosen(node, i) < distanceToOwner && !LongVectors.IsHub(_chosenMetadata[i], *records.Metadata(owner)))
                return false;
        }

        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private float DistanceToChosen(int node, int chosen) =>
        records.Distance<TKernels>(node, ChosenCodes + (chosen * records.Padded), _chosenMetadata[chosen]);
}
