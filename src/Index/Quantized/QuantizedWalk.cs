using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Best-first search. A node's sign codes select promising neighbors, whose int8 distances then order the beam. The loop is a three-stage
/// pipeline that hides memory latency:
/// <code>
/// iteration i:     choose a node, prefetch its list
/// iteration i + 1: screen its neighbors, prefetch their int8 vectors
/// iteration i + 2: compute their distances, update the beam
/// </code>
/// </summary>
internal readonly unsafe struct QuantizedWalk<TKernels>(in QuantizedRecords records, in QuantizedQuery query, QuantizedScratch scratch)
    where TKernels : struct, IGraphKernels
{
    private const ulong None = BeamKey.None;

    /// <summary>Distances computed at once.</summary>
    private const int BatchSize = 4;
    private readonly QuantizedRecords _records = records;
    private readonly QuantizedQuery _query = query;

    /// <summary>Leaves the nearest nodes in the scratch's beam, nearest first.</summary>
    /// <param name="entry">A node near the query.</param>
    /// <param name="root">The node that reaches all others.</param>
    /// <param name="waiting">The number of extra start nodes, already marked and in scratch.Pending.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Nearest(int entry, in WalkReach reach, ref SearchStats stats, int root = 0, int waiting = 0)
    {
        ulong* beam = scratch.Beam;
        var near = new SortedKeys(beam, reach.Width);
        int* fresh = scratch.Fresh, pending = scratch.Pending;
        ulong* keys = stackalloc ulong[BatchSize];
        long hops = 0, distanceCount = 0;
        Descend(entry, ref near, fresh, ref hops, ref distanceCount);
        for (ulong current = None; ;)
        {
            ulong limit = reach.Limit(beam, _query.Rounding), chosen = near.Take(limit);
            if (chosen != None) _records.PrefetchLinks(BeamKey.Node(chosen));
            int found = 0;
            if (current != None)
            {
                hops++;
                found = Neighbors(current, limit, fresh);
            }

            distanceCount += waiting;
            for (int first = 0; first < waiting; first += BatchSize)
            {
                int batchCount = ComputeDistances(pending, first, waiting, keys);
                for (int i = 0; i < batchCount; i++)
                {
                    if (keys[i] < limit) near.Insert<TKernels>(keys[i], limit);
                }
            }

            if (chosen == None && found == 0 && waiting == 0)
            {
                // If short of results, continue from the root, which reaches every node.
                if (beam[reach.K - 1] != None || !scratch.TryMark(root)) break;
                fresh[found++] = root;
            }

            current = chosen;
            waiting = found;
            int* read = fresh;
            fresh = pending;
            pending = read;
        }

        stats.Hops += hops;
        stats.DistanceComputations += distanceCount;
    }

    /// <summary>
    /// As <see cref="Nearest"/>, but only allowed nodes enter the beam. The frontier holds the nearest nodes, allowed or not, and
    /// bounds the walk. If it fills up with excluded nodes, as for a query about a deleted topic, the walk gives up early.
    /// </summary>
    /// <param name="entry">A node near the query.</param>
    /// <param name="capacity">The frontier's capacity.</param>
    /// <param name="budget">The maximum number of hops.</param>
    /// <returns>False if the budget or frontier was too small, so results may be missing.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool Allowed<TFilter>(
        int entry, in WalkReach reach, int capacity, TFilter filter, int* duplicates, long budget, ref SearchStats stats)
        where TFilter : struct, IRowFilter
    {
        ulong* beam = scratch.Beam, frontier = scratch.Frontier;
        SortedKeys near = new(beam, reach.Width), passed = new(frontier, capacity);
        int* fresh = scratch.Fresh, pending = scratch.Pending;
        ulong* keys = stackalloc ulong[BatchSize];
        int waiting = 0, allowedMin = Math.Max(reach.K, reach.Width / 4);
        long hops = 0, distanceCount = 0;
        scratch.TryMark(entry);
        pending[waiting++] = entry;
        for (ulong current = None; ;)
        {
            ulong limit = Math.Min(reach.Limit(beam, _query.Rounding), frontier[capacity - 1]), chosen = passed.Take(limit);
            if (chosen != None) _records.PrefetchLinks(BeamKey.Node(chosen));
            int found = 0;
            if (current != None)
            {
                hops++;
                found = Neighbors(current, limit, fresh);
            }

            distanceCount += waiting;
            for (int first = 0; first < waiting; first += BatchSize)
            {
                int batchCount = ComputeDistances(pending, first, waiting, keys);
                for (int i = 0; i < batchCount; i++)
                {
                    if (keys[i] >= limit) continue;
                    passed.Insert<TKernels>(keys[i], limit);
                    if (IsAllowed(BeamKey.Node(keys[i]), filter, duplicates)) near.Insert<TKernels>(keys[i], limit);
                }
            }

            // Do not check the frontier during the first hops: the search has not reached the query's neighborhood yet.
            if (hops > budget || (hops >= allowedMin && IsCrowdedOut(reach, allowedMin, frontier[capacity - 1]))) break;
            if (chosen == None && found == 0 && waiting == 0)
            {
                if (beam[reach.K - 1] != None || !scratch.TryMark(0)) break;
                fresh[found++] = 0;
            }

            current = chosen;
            waiting = found;
            int* read = fresh;
            fresh = pending;
            pending = read;
        }

        stats.Hops += hops;
        stats.DistanceComputations += distanceCount;
        return hops <= budget && !IsCrowdedOut(reach, allowedMin, frontier[capacity - 1]);
    }

    /// <summary>
    /// Whether the frontier is full, ends before the stopping distance, and holds too few allowed nodes for a reliable result.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsCrowdedOut(in WalkReach reach, int allowedMin, ulong frontierEnd) =>
        frontierEnd < scratch.Beam[allowedMin - 1] && frontierEnd < reach.Limit(scratch.Beam, _query.Rounding);

    /// <summary>
    /// Greedy descent, which skips neighbors estimated to be farther than the current node. Nodes stay unexpanded in the beam, so the main
    /// search revisits those that are near enough.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Descend(int entry, ref SortedKeys near, int* fresh, ref long hops, ref long distanceCount)
    {
        scratch.TryMark(entry);
        _records.PrefetchLinks(entry);
        ulong nearest = BeamKey.Of(_query.To<TKernels>(entry, _records), entry), current;
        near.Insert<TKernels>(nearest, None);
        distanceCount++;
        do
        {
            current = nearest;
            hops++;
            int found = Neighbors(current, current, fresh);
            distanceCount += found;
            for (int i = 0; i < found; i++)
            {
                ulong key = BeamKey.Of(_query.To<TKernels>(fresh[i], _records), fresh[i]);
                near.Insert<TKernels>(key, None);
                nearest = Math.Min(nearest, key);
            }

            _records.PrefetchLinks(BeamKey.Node(nearest));
        }
        while (nearest < current);
    }

    /// <summary>Computes the keys of up to four nodes and returns their count.</summary>
    /// <param name="nodes">Needs three spare slots for padding.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int ComputeDistances(int* nodes, int first, int end, ulong* keys)
    {
        int left = end - first;
        if (left == 1)
        {
            keys[0] = BeamKey.Of(_query.To<TKernels>(nodes[first], _records), nodes[first]);
            return 1;
        }

        for (int i = left; i < BatchSize; i++) nodes[first + i] = nodes[first];
        _query.To4<TKernels>(nodes + first, _records, keys);
        return Math.Min(left, BatchSize);
    }

    /// <summary>Whether the row or one of its duplicates passes the filter.</summary>
    private bool IsAllowed<TFilter>(int node, TFilter filter, int* duplicates)
        where TFilter : struct, IRowFilter
    {
        if (duplicates == null) return filter.Allows(node);
        // Chains ascend, so stop at the end of the snapshot. Later entries may not be visible to this CPU yet.
        for (; (uint)node < (uint)_records.Rows; node = duplicates[node])
        {
            if (filter.Allows(node)) return true;
        }

        return false;
    }

    /// <summary>Collects the unseen neighbors estimated to be nearer than the worst key.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int Neighbors(ulong of, ulong worst, int* fresh)
    {
        int node = BeamKey.Node(of), count = 0;
        int* links = _records.Links(node);
        ulong* seen = scratch.Seen;
        float limit = worst == None ? float.MaxValue : BeamKey.Distance(worst);
        for (int block = 0; block < _records.Slots / QuantizedRecords.BlockSlots; block++, links += QuantizedRecords.BlockSlots)
        {
            uint near = _records.IsGrowing
                ? NearOptimistic(links, _records.Block(node, block), BeamKey.Distance(of), limit)
                : TKernels.Near(_records.Block(node, block), _query.Table, BeamKey.Distance(of), limit, scratch.Estimates);
            for (; near != 0; near &= near - 1)
            {
                int neighbor = links[BitOperations.TrailingZeroCount(near)];
                if ((uint)neighbor >= (uint)_records.Rows) continue; // A slot being written, or a row beyond the snapshot.
                ref ulong word = ref seen[neighbor >> 6];
                ulong bit = 1UL << neighbor;
                if ((word & bit) != 0) continue;
                word |= bit;
                scratch.Log(neighbor);
                _records.PrefetchCode(neighbor);
                fresh[count++] = neighbor;
            }
        }

        return count;
    }

    /// <summary>
    /// An optimistic read, like a seqlock. The writer clears a slot's ID, writes the code, then sets the new ID
    /// (<see cref="Building.NodeLinker{TKernels}.Write"/>). An ID never returns to a slot, so an unchanged ID proves a consistent read.
    /// Changed slots count as near and are evaluated with their immutable int8 vectors.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private uint NearOptimistic(int* links, byte* block, float start, float limit)
    {
        Vector256<int> a = Vector256.Load(links), b = Vector256.Load(links + 8);
        Vector256<int> c = Vector256.Load(links + 16), d = Vector256.Load(links + 24);
        Volatile.ReadBarrier();
        uint near = TKernels.Near(block, _query.Table, start, limit, scratch.Estimates);
        Volatile.ReadBarrier();
        uint same = Same(a, links) | (Same(b, links + 8) << 8) | (Same(c, links + 16) << 16) | (Same(d, links + 24) << 24);
        return near | ~same;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint Same(Vector256<int> before, int* links) =>
        Vector256.Equals(before, Vector256.Load(links)).ExtractMostSignificantBits();
}
