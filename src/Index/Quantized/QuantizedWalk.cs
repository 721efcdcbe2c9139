using System.Runtime.CompilerServices;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Best-first search of a quantized graph. Expanding a node estimates its neighbors' distances from their sign bits. Only promising
/// neighbors get an int8 distance and may enter the beam, the sorted list of the best candidates. The loop is a three-stage
/// pipeline that hides memory latency:
/// <code>
/// iteration i:     choose a node, prefetch its list
/// iteration i + 1: prefetch its neighbors' sign bits, select the promising ones, prefetch their int8 vectors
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
        long hops = 0, distanceCount = 1;
        scratch.TryMarkSeen(entry);
        _records.Verifier?.VerifyCode(entry);
        sortedBeam.Insert<TKernels>(BeamKey.Of(_query.DistanceTo<TKernels>(entry, _records), entry), None);
        for (ulong current = None; ;)
        {
            ulong limit = reach.Limit(beam, _query.Tolerance), chosen = sortedBeam.Take(limit);
            if (chosen != None) _records.PrefetchLinks(BeamKey.Node(chosen));
            int found = 0;
            if (current != None)
            {
                hops++;
                found = CollectNeighbors(BeamKey.Node(current), discovered);
            }

            distanceCount += pendingCount;
            _records.Verifier?.VerifyCodes(pending, pendingCount);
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
            limit = reach.Limit(beam, _query.Tolerance);
            pendingCount = _query.Preselect<TKernels>(discovered, found, _records, limit, beam[reach.Protected - 1], pending);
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
                found = CollectNeighbors(BeamKey.Node(current), discovered);
            }

            distanceCount += pendingCount;
            _records.Verifier?.VerifyCodes(pending, pendingCount);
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
            pendingCount = _query.Preselect<TKernels>(discovered, found, _records, limit, beam[reach.Protected - 1], pending);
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

    /// <summary>Collects a node's unseen neighbors, and prefetches their sign bits.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int CollectNeighbors(int node, int* discovered)
    {
        (int count, uint rows) = (0, (uint)_records.Rows);
        ulong* seen = scratch.Seen;
        _records.Verifier?.VerifyLinks(node);
        foreach (int neighbor in new ReadOnlySpan<int>(_records.Links(node), _records.Slots))
        {
            if ((uint)neighbor >= rows) continue; // A free slot, or a row beyond the snapshot.
            ulong word = seen[neighbor >> 6];
            seen[neighbor >> 6] = word | (1UL << neighbor);
            discovered[count] = neighbor;
            count += (int)(~word >> neighbor) & 1; // Branchless, because the outcome is unpredictable.
        }

        for (int i = 0; i < count; i++) _records.PrefetchSigns(discovered[i]);
        return count;
    }
}
