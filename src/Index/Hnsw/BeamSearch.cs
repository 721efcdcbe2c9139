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

    float One(int node);

    Vector128<float> Four(int a, int b, int c, int d);

    /// <summary>Marks and prefetches the unseen neighbors, lists them in <see cref="HnswScratch.Pending"/>, and counts them.</summary>
    int Collect(int node);

    void PrefetchLinks(int node);

    /// <summary>The next node with the same vector, or −1.</summary>
    int NextDuplicate(int node);

    int RowOf(int node);
}

/// <summary>Searches one level of an HNSW graph (Malkov and Yashunin 2016, algorithm 2). Keys are (distance, node).</summary>
internal ref struct BeamSearch<TLevel>(TLevel graph, int ef, HnswScratch scratch)
    where TLevel : struct, IGraphLevel, allows ref struct
{
    private TLevel _graph = graph; // Not readonly, because every call would then copy it.

    /// <summary>Leaves the ef nearest allowed nodes in the beam. Returns false if it gave up, because a scan costs less.</summary>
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
            ? Filtered(entry, new RowsBelow(limit), budget, ref stats)
            : Filtered(entry, new RowsInBelow(search.Allowed, limit), budget, ref stats);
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
            int count = _graph.Collect(OrderedKey.Row(key));
            hops++;
            distances += count;
            int i = 0;
            ulong worst = scratch.BeamCount == ef ? scratch.Beam[ef - 1] : ulong.MaxValue;
            for (; i + 4 <= count; i += 4)
            {
                Vector128<float> four = _graph.Four(pending[i], pending[i + 1], pending[i + 2], pending[i + 3]);
                for (int lane = 0; lane < 4; lane++)
                {
                    ulong found = OrderedKey.Pack(four.GetElement(lane), pending[i + lane]);
                    if (found < worst) Take(found, ref next, ref worst);
                }
            }

            for (; i < count; i++)
            {
                ulong found = OrderedKey.Pack(_graph.One(pending[i]), pending[i]);
                if (found < worst) Take(found, ref next, ref worst);
            }
        }

        stats.Hops += hops;
        stats.DistanceComputations += distances;
    }

    /// <summary>
    /// As <see cref="Explore"/>, but only allowed rows enter the beam. The search passes through all nodes, until the nearest unexpanded
    /// one is farther than the ef-th allowed one. Returns false once it has computed more distances than the budget.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool Filtered<TFilter>(ulong entry, TFilter filter, long budget, ref SearchStats stats)
        where TFilter : struct, IRowFilter
    {
        int[] pending = scratch.Pending;
        scratch.TryMark(OrderedKey.Row(entry));
        Visit(entry, filter);
        while (scratch.Candidates.TryDequeue(out int current, out ulong key))
        {
            if (scratch.BeamCount == ef && key > scratch.Beam[ef - 1]) break;
            if (budget < 0) return false;
            int count = _graph.Collect(current);
            stats.Hops++;
            stats.DistanceComputations += count;
            budget -= count;
            for (int i = 0; i < count; i++)
            {
                ulong found = OrderedKey.Pack(_graph.One(pending[i]), pending[i]);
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

    private void Take(ulong found, ref int next, ref ulong worst)
    {
        int place = scratch.Insert(found, ef);
        if (place < 0) return;
        if (place < next) next = place;
        _graph.PrefetchLinks(OrderedKey.Row(found));
        if (scratch.BeamCount == ef) worst = scratch.Beam[ef - 1];
    }

    /// <summary>Adds the duplicates of the vectors found. They have no links, so adding them earlier would only narrow the beam.</summary>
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
                // Keys ascend along the chain, so if the beam rejects one, it rejects the rest.
                ulong duplicate = OrderedKey.Pack(OrderedKey.Distance(key), node) | OrderedKey.Mark;
                if (filter.Allows(_graph.RowOf(node)) && scratch.Insert(duplicate, ef) < 0) break;
            }
        }

        ArrayPool<ulong>.Shared.Return(found);
    }
}
