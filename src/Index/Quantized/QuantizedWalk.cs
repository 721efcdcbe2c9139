using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Best-first search over the records. The sign codes beside a node say which of its neighbors may be near enough; only those are
/// measured, by their int8 codes, and those distances order the beam. Each turn does three things that wait for memory which the turn
/// before has asked for: choose a node and fetch its links; read the links of the node before, and fetch whom to measure; measure those of
/// the turn before.
/// </summary>
internal readonly unsafe struct QuantizedWalk<TKernels>(in QuantizedRecords records, in QuantizedQuery query, QuantizedScratch scratch)
    where TKernels : struct, IGraphKernels
{
    private const ulong None = BeamKey.None;

    /// <summary>Nodes that are measured at once.</summary>
    private const int Together = 4;
    private readonly QuantizedRecords _records = records;
    private readonly QuantizedQuery _query = query;

    /// <summary>Leaves the nearest nodes in the scratch's beam, nearest first.</summary>
    /// <param name="entry">A node near the query.</param>
    /// <param name="root">The node that reaches all others.</param>
    /// <param name="waiting">So many other near nodes are marked, and pending in the scratch.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Nearest(int entry, in WalkReach reach, ref SearchStats stats, int root = 0, int waiting = 0)
    {
        ulong* beam = scratch.Beam;
        var near = new SortedKeys(beam, reach.Width);
        int* fresh = scratch.Fresh, pending = scratch.Pending;
        ulong* keys = stackalloc ulong[Together];
        long hops = 0, measured = 0;
        Descend(entry, ref near, fresh, ref hops, ref measured);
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

            measured += waiting;
            for (int first = 0; first < waiting; first += Together)
            {
                int together = Measure(pending, first, waiting, keys);
                for (int i = 0; i < together; i++)
                {
                    if (keys[i] < limit) near.Insert<TKernels>(keys[i], limit);
                }
            }

            if (chosen == None && found == 0 && waiting == 0)
            {
                // A walk that is wide enough finds every row.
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
        stats.DistanceComputations += measured;
    }

    /// <summary>
    /// As <see cref="Nearest"/>, but only allowed nodes enter the beam. The frontier holds the nearest nodes, allowed or not, and
    /// bounds the walk. If it fills up with excluded nodes, as for a query about a deleted topic, the walk gives up early.
    /// </summary>
    /// <param name="entry">A node near the query.</param>
    /// <param name="room">Keys in the frontier.</param>
    /// <param name="budget">Nodes to walk to at most.</param>
    /// <returns>False where the budget or the frontier was too small: the beam may miss some.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool Allowed<TFilter>(
        int entry, in WalkReach reach, int room, TFilter filter, int* twins, long budget, ref SearchStats stats)
        where TFilter : struct, IRowFilter
    {
        ulong* beam = scratch.Beam, frontier = scratch.Frontier;
        SortedKeys near = new(beam, reach.Width), passed = new(frontier, room);
        int* fresh = scratch.Fresh, pending = scratch.Pending;
        ulong* keys = stackalloc ulong[Together];
        int waiting = 0, allowedMin = Math.Max(reach.K, reach.Width / 4);
        long hops = 0, measured = 0;
        scratch.TryMark(entry);
        pending[waiting++] = entry;
        for (ulong current = None; ;)
        {
            ulong limit = Math.Min(reach.Limit(beam, _query.Rounding), frontier[room - 1]), chosen = passed.Take(limit);
            if (chosen != None) _records.PrefetchLinks(BeamKey.Node(chosen));
            int found = 0;
            if (current != None)
            {
                hops++;
                found = Neighbors(current, limit, fresh);
            }

            measured += waiting;
            for (int first = 0; first < waiting; first += Together)
            {
                int together = Measure(pending, first, waiting, keys);
                for (int i = 0; i < together; i++)
                {
                    if (keys[i] >= limit) continue;
                    passed.Insert<TKernels>(keys[i], limit);
                    if (IsAllowed(BeamKey.Node(keys[i]), filter, twins)) near.Insert<TKernels>(keys[i], limit);
                }
            }

            // The first hops only approach the query, and say little about its surroundings.
            if (hops > budget || (hops >= allowedMin && IsCrowdedOut(reach, allowedMin, frontier[room - 1]))) break;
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
        stats.DistanceComputations += measured;
        return hops <= budget && !IsCrowdedOut(reach, allowedMin, frontier[room - 1]);
    }

    /// <summary>Whether the frontier ends short of the reach and holds too few allowed nodes for a reliable result.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsCrowdedOut(in WalkReach reach, int allowedMin, ulong frontierEnd) =>
        frontierEnd < scratch.Beam[allowedMin - 1] && frontierEnd < reach.Limit(scratch.Beam, _query.Rounding);

    /// <summary>
    /// Goes from node to node, each nearer than the one before. On this way neighbors that lie farther than the node itself are not worth
    /// a look. The nodes stay in the beam as if nobody had been there: those that are near enough in the end are walked to once more.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Descend(int entry, ref SortedKeys near, int* fresh, ref long hops, ref long measured)
    {
        scratch.TryMark(entry);
        _records.PrefetchLinks(entry);
        ulong nearest = BeamKey.Of(_query.To<TKernels>(entry, _records), entry), current;
        near.Insert<TKernels>(nearest, None);
        measured++;
        do
        {
            current = nearest;
            hops++;
            int found = Neighbors(current, current, fresh);
            measured += found;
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

    /// <summary>Makes keys of the next nodes, up to four.</summary>
    /// <param name="nodes">With room for some more.</param>
    /// <returns>How many there were.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int Measure(int* nodes, int first, int end, ulong* keys)
    {
        int left = end - first;
        if (left == 1)
        {
            keys[0] = BeamKey.Of(_query.To<TKernels>(nodes[first], _records), nodes[first]);
            return 1;
        }

        for (int i = left; i < Together; i++) nodes[first + i] = nodes[first];
        _query.To4<TKernels>(nodes + first, _records, keys);
        return Math.Min(left, Together);
    }

    /// <summary>Whether the row or one with the same vector may be found.</summary>
    private bool IsAllowed<TFilter>(int node, TFilter filter, int* twins)
        where TFilter : struct, IRowFilter
    {
        if (twins == null) return filter.Allows(node);
        // Chains rise: what comes behind the snapshot ends them, and may not be written yet as this processor sees it.
        for (; (uint)node < (uint)_records.Rows; node = twins[node])
        {
            if (filter.Allows(node)) return true;
        }

        return false;
    }

    /// <summary>The unseen neighbors of a node whose codes say that they may be nearer than the worst.</summary>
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
                ? NearBesideWriter(links, _records.Block(node, block), BeamKey.Distance(of), limit)
                : TKernels.Near(_records.Block(node, block), _query.Table, BeamKey.Distance(of), limit, scratch.Estimates);
            for (; near != 0; near &= near - 1)
            {
                int neighbor = links[BitOperations.TrailingZeroCount(near)];
                if ((uint)neighbor >= (uint)_records.Rows) continue; // A slot that is being written, or a row behind the snapshot.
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
    /// A writer takes a slot's id away, writes its code, and then its new id (<see cref="Building.NodeLinker{TKernels}.Write"/>); no id
    /// comes back to a slot. So a slot whose id is the same before and after was read whole. Any other counts as near: its neighbor is
    /// measured by its own code, which never changes.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private uint NearBesideWriter(int* links, byte* block, float start, float limit)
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
