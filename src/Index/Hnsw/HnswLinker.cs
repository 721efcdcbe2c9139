using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// Selects the neighbors of HNSW nodes and writes their neighbor lists (Malkov and Yashunin 2016, algorithms 2 and 4). A candidate is
/// called diverse if it is at least as near to the node as to every neighbor already selected. This class reuses its buffers, so it is not
/// thread-safe.
/// </summary>
internal sealed class HnswLinker(GraphLinks links, int efConstruction, WriterState writerState)
{
    private readonly ReachTree _tree = writerState.Tree;
    private readonly HnswScratch _scratch = new();
    private readonly ulong[] _chosen = new ulong[links.Slots(0)];
    private readonly ulong[] _extraTreeLinks = new ulong[links.Slots(0)];
    private readonly List<ulong> _candidateList = [];
    private ulong[] _candidates = new ulong[links.Slots(0) + 1];

    /// <summary>
    /// Returns the query buffer. Before calling <see cref="Explore"/>, the caller fills it with the new row's vector (normalized for
    /// cosine).
    /// </summary>
    public float[] Prepare(int dimension)
    {
        _scratch.Prepare(links.Capacity, efConstruction, links.Slots(0), dimension);
        return _scratch.Query;
    }

    /// <summary>Searches a level for efConstruction candidates, nearest first. The result is valid until the next call.</summary>
    public Span<ulong> Explore<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, int row, int level, ulong best)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        var unused = default(SearchStats);
        _scratch.Reset();
        _scratch.TryMark(row);
        var graph = new GrowingLevel<TRows, TMetric>(scorer, links, level, int.MaxValue, _scratch);
        new BeamSearch<GrowingLevel<TRows, TMetric>>(graph, efConstruction, _scratch).Explore(best, ref unused);
        Span<ulong> beam = _scratch.Beam.AsSpan(0, _scratch.BeamCount);
        foreach (ref ulong key in beam) key &= ~OrderedKey.Mark;
        return beam;
    }

    /// <summary>Copies the keys into a reusable list, valid until the next call.</summary>
    public List<ulong> CopyCandidates(ReadOnlySpan<ulong> keys)
    {
        _candidateList.Clear();
        _candidateList.AddRange(keys);
        return _candidateList;
    }

    /// <summary>Chooses a row's neighbors on a level among sorted candidates, and writes its list.</summary>
    public void LinkFrom<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, int row, int level, ReadOnlySpan<ulong> sorted)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int count = ChooseDiverse(scorer, sorted, links.M);
        WriteChosen(row, level, count, count);
    }

    /// <summary>Adds reverse links from the target to the rows, and prunes its list on overflow.</summary>
    public void LinkTo<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, int target, int level, ReadOnlySpan<int> rows)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        Span<int> list = links.List(target, level);
        int count = GraphLinks.CountOf(list);
        if (count + rows.Length <= list.Length)
        {
            // The volatile write ensures that a reader that sees the link also sees the new row's list and vector.
            foreach (int row in rows) Volatile.Write(ref list[count++], row);
            return;
        }

        foreach (int linked in list[..count]) scorer.Prefetch(linked);
        int diverseCount = level == 0 ? writerState.DiversePrefix[target] : 0;
        if (_candidates.Length < count + rows.Length) _candidates = new ulong[count + rows.Length];
        Span<ulong> candidates = _candidates.AsSpan(0, count + rows.Length);
        for (int i = 0; i < count; i++)
            candidates[i] = OrderedKey.Pack(scorer.Between(list[i], target), list[i]) | (i < diverseCount ? OrderedKey.Mark : 0);
        for (int i = 0; i < rows.Length; i++) candidates[count + i] = OrderedKey.Pack(scorer.Between(rows[i], target), rows[i]);
        candidates.Sort();
        if (level == 0) (diverseCount, count) = ChooseWithTreeLinks(scorer, target, candidates, list.Length);
        else diverseCount = count = ChooseDiverse(scorer, candidates, list.Length);
        WriteChosen(target, level, count, diverseCount);
    }

    /// <summary>
    /// Like <see cref="ChooseDiverse"/>, but never drops a link of the spanning tree that keeps the graph connected. Tree links that are
    /// not diverse are placed after the diverse neighbors.
    /// </summary>
    private (int DiverseCount, int Count) ChooseWithTreeLinks<TRows, TMetric>(
        in Scorer<TRows, TMetric> scorer, int owner, ReadOnlySpan<ulong> sorted, int max)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int count = 0, extraCount = 0, treeLinksLeft = 0;
        foreach (ulong key in sorted) treeLinksLeft += _tree.HasEdge(owner, OrderedKey.Row(key)) ? 1 : 0;
        foreach (ulong key in sorted)
        {
            bool isTreeLink = treeLinksLeft > 0 && _tree.HasEdge(owner, OrderedKey.Row(key));
            if (!isTreeLink && count + extraCount + treeLinksLeft == max) continue;
            treeLinksLeft -= isTreeLink ? 1 : 0;
            if (IsDiverse(scorer, key, _chosen.AsSpan(0, count))) _chosen[count++] = key;
            else if (isTreeLink) _extraTreeLinks[extraCount++] = key;
        }

        _extraTreeLinks.AsSpan(0, extraCount).CopyTo(_chosen.AsSpan(count));
        return (count, count + extraCount);
    }

    /// <summary>
    /// Selects up to <paramref name="max"/> diverse candidates, nearest first, and returns their count. Candidates whose mark bit is set
    /// were selected together earlier, so they are not compared with each other again.
    /// </summary>
    private int ChooseDiverse<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, ReadOnlySpan<ulong> sorted, int max)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int count = 0;
        foreach (ulong key in sorted)
        {
            if (count == max) break;
            if (IsDiverse(scorer, key, _chosen.AsSpan(0, count))) _chosen[count++] = key;
        }

        return count;
    }

    private static bool IsDiverse<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, ulong key, ReadOnlySpan<ulong> chosen)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int row = OrderedKey.Row(key);
        float distanceToOwner = OrderedKey.Distance(key);
        foreach (ulong other in chosen)
        {
            if ((key & other & OrderedKey.Mark) != 0) continue;
            if (scorer.Between(row, OrderedKey.Row(other)) < distanceToOwner) return false;
        }

        return true;
    }

    private void WriteChosen(int row, int level, int count, int diverseCount)
    {
        Span<int> list = links.List(row, level);
        for (int i = 0; i < count; i++) Volatile.Write(ref list[i], OrderedKey.Row(_chosen[i]));
        for (int i = count; i < list.Length; i++) Volatile.Write(ref list[i], GraphLinks.End);
        if (level == 0) writerState.DiversePrefix[row] = (ushort)diverseCount;
    }
}
