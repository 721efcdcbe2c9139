using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;

namespace MiniMilvus.Index.Hnsw;

/// <summary>One level of a growing or sealed graph, with the distances from a query to its nodes.</summary>
internal interface IGraphLevel
{
    bool HasDuplicates { get; }

    /// <summary>The distance from the query to a node.</summary>
    float DistanceTo(int node);

    /// <summary>The distances from the query to four nodes.</summary>
    Vector128<float> DistancesTo(int a, int b, int c, int d);

    /// <summary>
    /// Writes the unvisited neighbors of a node to <see cref="HnswScratch.Pending"/> and returns their count. Also marks them as visited
    /// and prefetches their vectors.
    /// </summary>
    int CollectUnvisited(int node);

    void PrefetchLinks(int node);

    /// <summary>The next node with the same vector, or −1.</summary>
    int NextDuplicate(int node);

    int RowOf(int node);
}

/// <summary>
/// Searches one level of an HNSW graph (Malkov and Yashunin 2016, algorithm 2). The beam is a sorted array of the ef nearest nodes found so
/// far. Each element is an <see cref="OrderedKey"/>, which packs a distance, a node and a mark bit. An unfiltered search sets the mark bit
/// when it expands the node, that is, visits its neighbors.
/// </summary>
internal ref struct BeamSearch<TLevel>(TLevel graph, int ef, HnswScratch scratch)
    where TLevel : struct, IGraphLevel, allows ref struct
{
    private TLevel _graph = graph; // Not readonly, because every call would then copy it.

    /// <summary>
    /// Fills the beam with the ef nearest nodes that pass the filter. Returns false if the search was abandoned because it had become more
    /// expensive than scanning the allowed rows.
    /// </summary>
    /// <param name="count">The number of rows in the graph.</param>
    /// <param name="limit">Rows at or above this limit are excluded.</param>
    /// <param name="allowed">The number of rows below the limit that pass the filter.</param>
    public bool Run(ulong entry, in IndexSearch search, int count, int limit, int allowed, ref SearchStats stats)
    {
        if (allowed == count)
        {
            Explore(entry, ref stats);
            AddDuplicates(default(AllRows));
            return true;
        }

        long budget = search.Path == SearchPath.Walk ? long.MaxValue : allowed;
        return search.Allowed is null
            ? ExploreFiltered(entry, new RowsBelow(limit), budget, ref stats)
            : ExploreFiltered(entry, new RowsInBelow(search.Allowed, limit), budget, ref stats);
    }

    /// <summary>Best-first search from the entry. Leaves the ef nearest nodes in the beam, without their duplicates.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Explore(ulong entry, ref SearchStats stats)
    {
        scratch.TryMark(OrderedKey.Row(entry));
        scratch.Insert(entry, ef);
        int next = 0;
        int[] pending = scratch.Pending;
        long hops = 0, distances = 0;
        while (next < scratch.BeamCount)
        {
            ulong key = scratch.Beam[next];
            if ((key & OrderedKey.Mark) != 0)
            {
                next++;
                continue;
            }

            scratch.Beam[next++] = key | OrderedKey.Mark;
            int count = _graph.CollectUnvisited(OrderedKey.Row(key));
            hops++;
            distances += count;
            int i = 0;
            ulong worst = scratch.BeamCount == ef ? scratch.Beam[ef - 1] : ulong.MaxValue;
            for (; i + 4 <= count; i += 4)
            {
                Vector128<float> fourDistances = _graph.DistancesTo(pending[i], pending[i + 1], pending[i + 2], pending[i + 3]);
                for (int lane = 0; lane < 4; lane++)
                {
                    ulong found = OrderedKey.Pack(fourDistances.GetElement(lane), pending[i + lane]);
                    if (found < worst) AddToBeam(found, ref next, ref worst);
                }
            }

            for (; i < count; i++)
            {
                ulong found = OrderedKey.Pack(_graph.DistanceTo(pending[i]), pending[i]);
                if (found < worst) AddToBeam(found, ref next, ref worst);
            }
        }

        stats.Hops += hops;
        stats.DistanceComputations += distances;
    }

    /// <summary>
    /// Like <see cref="Explore"/>, but only rows that pass the filter enter the beam; the other nodes are still traversed. The search ends
    /// when the beam is full and the nearest unexpanded node is farther than every node in it. Returns false if the number of distance
    /// computations exceeds the budget.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool ExploreFiltered<TFilter>(ulong entry, TFilter filter, long budget, ref SearchStats stats)
        where TFilter : struct, IRowFilter
    {
        int[] pending = scratch.Pending;
        scratch.TryMark(OrderedKey.Row(entry));
        Visit(entry, filter);
        while (scratch.Candidates.TryDequeue(out int current, out ulong key))
        {
            if (scratch.BeamCount == ef && key > scratch.Beam[ef - 1]) break;
            if (budget < 0) return false;
            int count = _graph.CollectUnvisited(current);
            stats.Hops++;
            stats.DistanceComputations += count;
            budget -= count;
            for (int i = 0; i < count; i++)
            {
                ulong found = OrderedKey.Pack(_graph.DistanceTo(pending[i]), pending[i]);
                if (scratch.BeamCount < ef || found <= scratch.Beam[ef - 1]) Visit(found, filter);
            }
        }

        AddDuplicates(filter);
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Visit<TFilter>(ulong key, TFilter filter) where TFilter : struct, IRowFilter
    {
        int node = OrderedKey.Row(key);
        scratch.Candidates.Enqueue(node, key);
        int allowed = node;
        while (allowed >= 0 && !filter.Allows(_graph.RowOf(allowed))) allowed = _graph.HasDuplicates ? _graph.NextDuplicate(allowed) : -1;
        if (allowed >= 0) scratch.Insert(allowed == node ? key : OrderedKey.Pack(OrderedKey.Distance(key), allowed), ef);
    }

    private void AddToBeam(ulong found, ref int next, ref ulong worst)
    {
        int position = scratch.Insert(found, ef);
        if (position < 0) return;
        if (position < next) next = position;
        _graph.PrefetchLinks(OrderedKey.Row(found));
        if (scratch.BeamCount == ef) worst = scratch.Beam[ef - 1];
    }

    /// <summary>
    /// Adds the rows whose vectors are identical to one in the beam. This runs after the traversal, because duplicates have no links and
    /// would displace nodes that the search can expand.
    /// </summary>
    private void AddDuplicates<TFilter>(TFilter filter) where TFilter : struct, IRowFilter
    {
        if (!_graph.HasDuplicates) return;
        int count = scratch.BeamCount;
        ulong[] found = ArrayPool<ulong>.Shared.Rent(count);
        scratch.Beam.AsSpan(0, count).CopyTo(found);
        foreach (ulong key in found.AsSpan(0, count))
        {
            for (int node = _graph.NextDuplicate(OrderedKey.Row(key)); node >= 0; node = _graph.NextDuplicate(node))
            {
                // Duplicates have the same distance and ascending node numbers, so once the beam rejects one, it would reject the rest.
                ulong duplicate = OrderedKey.Pack(OrderedKey.Distance(key), node) | OrderedKey.Mark;
                if (filter.Allows(_graph.RowOf(node)) && scratch.Insert(duplicate, ef) < 0) break;
            }
        }

        ArrayPool<ulong>.Shared.Return(found);
    }
}
