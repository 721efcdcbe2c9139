using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Best-first search of a quantized graph. Expanding a node estimates its neighbors' distances from their sign bits. Only promising
/// neighbors get an int8 distance and may enter the beam, the sorted list of the best candidates. The loop is a three-stage
/// pipeline that hides memory latency:
/// <code>
/// iteration i:     choose a node, prefetch its list
/// iteration i + 1: select its promising neighbors, prefetch their int8 vectors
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

    /// <summary>Finds the nearest nodes and writes them to <see cref="QuantizedScratch.Beam"/>, nearest first.</summary>
    /// <param name="entry">A node near the query.</param>
    /// <param name="root">A node from which all others are reachable.</param>
    /// <param name="pendingCount">The number of extra start nodes that the caller has marked as seen and put in scratch.Pending.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Nearest(int entry, in WalkReach reach, ref SearchStats stats, int root = 0, int pendingCount = 0)
    {
        ulong* beam = scratch.Beam;
        var sortedBeam = new SortedKeys(beam, reach.Width);
        int* discovered = scratch.Discovered, pending = scratch.Pending;
        ulong* keys = stackalloc ulong[BatchSize];
        long hops = 0, distanceCount = 0;
        Descend(entry, ref sortedBeam, discovered, ref hops, ref distanceCount);
        for (ulong current = None; ;)
        {
            ulong limit = reach.Limit(beam, _query.Tolerance), chosen = sortedBeam.Take(limit);
            if (chosen != None) _records.PrefetchLinks(BeamKey.Node(chosen));
            int found = 0;
            if (current != None)
            {
                hops++;
                found = CollectNeighbors(current, limit, discovered);
            }

            distanceCount += pendingCount;
            for (int first = 0; first < pendingCount; first += BatchSize)
            {
                int batchCount = ComputeDistances(pending, first, pendingCount, keys);
                for (int i = 0; i < batchCount; i++)
                {
                    if (keys[i] < limit) sortedBeam.Insert<TKernels>(keys[i], limit);
                }
            }

            if (chosen == None && found == 0 && pendingCount == 0)
            {
                // If fewer than k nodes were found, continue from the root, from which every node is reachable.
                if (beam[reach.K - 1] != None || !scratch.TryMarkSeen(root)) break;
                discovered[found++] = root;
            }

            current = chosen;
            pendingCount = found;
            int* swap = discovered;
            discovered = pending;
            pending = swap;
        }

        stats.Hops += hops;
        stats.DistanceComputations += distanceCount;
    }

    /// <summary>
    /// Like <see cref="Nearest"/>, but only nodes that pass the filter enter the beam. The nodes to expand come from a second list, the
    /// frontier, which also holds excluded nodes. The search gives up early if excluded nodes fill the frontier, for example when all rows
    /// near the query have been deleted.
    /// </summary>
    /// <param name="entry">A node near the query.</param>
    /// <param name="capacity">The frontier's capacity.</param>
    /// <param name="budget">The maximum number of hops.</param>
    /// <returns>False if the budget or frontier was too small, so results may be missing.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool NearestAllowed<TFilter>(
        int entry, in WalkReach reach, int capacity, TFilter filter, int* duplicates, long budget, ref SearchStats stats)
        where TFilter : struct, IRowFilter
    {
        ulong* beam = scratch.Beam, frontier = scratch.Frontier;
        SortedKeys sortedBeam = new(beam, reach.Width), sortedFrontier = new(frontier, capacity);
        int* discovered = scratch.Discovered, pending = scratch.Pending;
        ulong* keys = stackalloc ulong[BatchSize];
        int pendingCount = 0, allowedMin = Math.Max(reach.K, reach.Width / 4);
        long hops = 0, distanceCount = 0;
        scratch.TryMarkSeen(entry);
        pending[pendingCount++] = entry;
        for (ulong current = None; ;)
        {
            ulong limit = Math.Min(reach.Limit(beam, _query.Tolerance), frontier[capacity - 1]), chosen = sortedFrontier.Take(limit);
            if (chosen != None) _records.PrefetchLinks(BeamKey.Node(chosen));
            int found = 0;
            if (current != None)
            {
                hops++;
                found = CollectNeighbors(current, limit, discovered);
            }

            distanceCount += pendingCount;
            for (int first = 0; first < pendingCount; first += BatchSize)
            {
                int batchCount = ComputeDistances(pending, first, pendingCount, keys);
                for (int i = 0; i < batchCount; i++)
                {
                    if (keys[i] >= limit) continue;
                    sortedFrontier.Insert<TKernels>(keys[i], limit);
                    if (IsAllowed(BeamKey.Node(keys[i]), filter, duplicates)) sortedBeam.Insert<TKernels>(keys[i], limit);
                }
            }

            // Do not check the frontier during the first hops: the search has not reached the query's neighborhood yet.
            if (hops > budget || (hops >= allowedMin && IsCrowdedOut(reach, allowedMin, frontier[capacity - 1]))) break;
            if (chosen == None && found == 0 && pendingCount == 0)
            {
                // If fewer than k nodes were found, continue from row 0, from which every node is reachable.
                if (beam[reach.K - 1] != None || !scratch.TryMarkSeen(0)) break;
                discovered[found++] = 0;
            }

            current = chosen;
            pendingCount = found;
            int* swap = discovered;
            discovered = pending;
            pending = swap;
        }

        stats.Hops += hops;
        stats.DistanceComputations += distanceCount;
        return hops <= budget && !IsCrowdedOut(reach, allowedMin, frontier[capacity - 1]);
    }

    /// <summary>
    /// Whether excluded nodes have made the result unreliable: the frontier is full, its farthest node is still within the stopping
    /// distance, and it holds fewer than <paramref name="allowedMin"/> allowed nodes.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsCrowdedOut(in WalkReach reach, int allowedMin, ulong frontierEnd) =>
        frontierEnd < scratch.Beam[allowedMin - 1] && frontierEnd < reach.Limit(scratch.Beam, _query.Tolerance);

    /// <summary>
    /// Moves greedily toward the query, skipping neighbors that are estimated to be farther than the current node. Nodes are added to the
    /// beam without being marked as expanded, so the main search can still reach the skipped neighbors.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Descend(int entry, ref SortedKeys sortedBeam, int* discovered, ref long hops, ref long distanceCount)
    {
        scratch.TryMarkSeen(entry);
        _records.PrefetchLinks(entry);
        ulong nearest = BeamKey.Of(_query.DistanceTo<TKernels>(entry, _records), entry), current;
        sortedBeam.Insert<TKernels>(nearest, None);
        distanceCount++;
        do
        {
            current = nearest;
            hops++;
            int found = CollectNeighbors(current, current, discovered);
            distanceCount += found;
            for (int i = 0; i < found; i++)
            {
                ulong key = BeamKey.Of(_query.DistanceTo<TKernels>(discovered[i], _records), discovered[i]);
                sortedBeam.Insert<TKernels>(key, None);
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
            keys[0] = BeamKey.Of(_query.DistanceTo<TKernels>(nodes[first], _records), nodes[first]);
            return 1;
        }

        for (int i = left; i < BatchSize; i++) nodes[first + i] = nodes[first];
        _query.DistancesTo4<TKernels>(nodes + first, _records, keys);
        return Math.Min(left, BatchSize);
    }

    /// <summary>Whether the row or one of its duplicates passes the filter.</summary>
    private bool IsAllowed<TFilter>(int node, TFilter filter, int* duplicates)
        where TFilter : struct, IRowFilter
    {
        if (duplicates == null) return filter.Allows(node);
        // Duplicates are chained in row order. Stop at the first row beyond the snapshot: the writer's initialization of its entry may not
        // be visible to this thread yet.
        for (; (uint)node < (uint)_records.Rows; node = duplicates[node])
        {
            if (filter.Allows(node)) return true;
        }

        return false;
    }

    /// <summary>Collects the unseen neighbors estimated to be nearer than the worst key.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int CollectNeighbors(ulong nodeKey, ulong worst, int* discovered)
    {
        int node = BeamKey.Node(nodeKey), count = 0;
        int* links = _records.Links(node);
        ulong* seen = scratch.Seen;
        float limit = worst == None ? float.MaxValue : BeamKey.Distance(worst);
        for (int block = 0; block < _records.Slots / QuantizedRecords.BlockSlots; block++, links += QuantizedRecords.BlockSlots)
        {
            uint belowLimit = _records.IsGrowing
                ? EstimateOptimistically(links, _records.Block(node, block), BeamKey.Distance(nodeKey), limit)
                : TKernels.EstimateNeighbors(
                    _records.Block(node, block), _query.Table, BeamKey.Distance(nodeKey), limit, scratch.Estimates);
            for (; belowLimit != 0; belowLimit &= belowLimit - 1)
            {
                int neighbor = links[BitOperations.TrailingZeroCount(belowLimit)];
                if ((uint)neighbor >= (uint)_records.Rows) continue; // A slot being written, or a row beyond the snapshot.
                ref ulong word = ref seen[neighbor >> 6];
                ulong bit = 1UL << neighbor;
                if ((word & bit) != 0) continue;
                word |= bit;
                scratch.LogSeen(neighbor);
                _records.PrefetchCode(neighbor);
                discovered[count++] = neighbor;
            }
        }

        return count;
    }

    /// <summary>
    /// Estimates a block's distances while a writer may be changing it. As with a seqlock, the neighbor IDs are read before and after. The
    /// writer clears a slot's ID, writes the sign bits, then sets the new ID (<see cref="Building.NodeLinker{TKernels}.Write"/>). A slot
    /// never gets a previous ID back, so an unchanged ID proves a consistent read. Changed slots are reported as below the limit, so their
    /// distances are computed from the immutable int8 vectors.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private uint EstimateOptimistically(int* links, byte* block, float nodeDistance, float limit)
    {
        Vector256<int> a = Vector256.Load(links), b = Vector256.Load(links + 8);
        Vector256<int> c = Vector256.Load(links + 16), d = Vector256.Load(links + 24);
        Volatile.ReadBarrier();
        uint belowLimit = TKernels.EstimateNeighbors(block, _query.Table, nodeDistance, limit, scratch.Estimates);
        Volatile.ReadBarrier();
        uint same = SameIds(a, links) | (SameIds(b, links + 8) << 8) | (SameIds(c, links + 16) << 16) | (SameIds(d, links + 24) << 24);
        return belowLimit | ~same;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint SameIds(Vector256<int> before, int* links) =>
        Vector256.Equals(before, Vector256.Load(links)).ExtractMostSignificantBits();
}
