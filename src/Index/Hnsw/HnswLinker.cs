using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// Finds candidates on a level, selects diverse neighbors and writes the lists (Malkov and Yashunin 2016, algorithms 2 and 4). Holds
/// working memory, so it is not thread-safe.
/// </summary>
internal sealed class HnswLinker(GraphLinks links, int efConstruction, WriterNotes notes)
{
    private readonly ReachTree _tree = notes.Tree;
    private readonly HnswScratch _scratch = new();
    private readonly ulong[] _chosen = new ulong[links.Slots(0)];
    private readonly ulong[] _kept = new ulong[links.Slots(0)];
    private readonly List<ulong> _more = [];
    private ulong[] _candidates = new ulong[links.Slots(0) + 1];

    /// <summary>Returns the buffer that must hold the prepared vector before <see cref="Explore"/>.</summary>
    public float[] Prepare(int dimension)
    {
        _scratch.Prepare(links.Capacity, efConstruction, links.Slots(0), dimension);
        return _scratch.Query;
    }

    /// <summary>Searches a level for efConstruction candidates, nearest first. Valid until the next call.</summary>
    public Span<ulong> Explore<TRows, TMetric>(in Measure<TRows, TMetric> measure, int row, int level, ulong best)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        var unused = default(SearchStats);
        _scratch.Reset();
        _scratch.TryMark(row);
        var graph = new GrowingLevel<TRows, TMetric>(measure, links, level, int.MaxValue, _scratch);
        new BeamSearch<GrowingLevel<TRows, TMetric>>(graph, efConstruction, _scratch).Explore(best, ref unused);
        Span<ulong> beam = _scratch.Beam.AsSpan(0, _scratch.BeamCount);
        foreach (ref ulong key in beam) key &= ~OrderedKey.Mark;
        return beam;
    }

    /// <summary>Copies the keys into a reusable list, valid until the next call.</summary>
    public List<ulong> Candidates(ReadOnlySpan<ulong> keys)
    {
        _more.Clear();
        _more.AddRange(keys);
        return _more;
    }

    /// <summary>Chooses a row's neighbors on a level among sorted candidates, and writes its list.</summary>
    public void LinkFrom<TRows, TMetric>(in Measure<TRows, TMetric> measure, int row, int level, ReadOnlySpan<ulong> sorted)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int count = Choose(measure, sorted, links.M);
        Write(row, level, count, count);
    }

    /// <summary>Adds reverse links from the target to the rows, and prunes its list on overflow.</summary>
    public void LinkTo<TRows, TMetric>(in Measure<TRows, TMetric> measure, int target, int level, ReadOnlySpan<int> rows)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        Span<int> list = links.List(target, level);
        int count = GraphLinks.CountOf(list);
        if (count + rows.Length <= list.Length)
        {
            // Release: a reader that sees the link also sees the new row's list and vector.
            foreach (int row in rows) Volatile.Write(ref list[count++], row);
            return;
        }

        foreach (int linked in list[..count]) measure.Prefetch(linked);
        int diverseCount = level == 0 ? notes.DiversePrefix[target] : 0;
        if (_candidates.Length < count + rows.Length) _candidates = new ulong[count + rows.Length];
        Span<ulong> candidates = _candidates.AsSpan(0, count + rows.Length);
        for (int i = 0; i < count; i++)
            candidates[i] = OrderedKey.Pack(measure.Between(list[i], target), list[i]) | (i < diverseCount ? OrderedKey.Mark : 0);
        for (int i = 0; i < rows.Length; i++) candidates[count + i] = OrderedKey.Pack(measure.Between(rows[i], target), rows[i]);
        candidates.Sort();
        if (level == 0) (diverseCount, count) = ChooseAndKeep(measure, target, candidates, list.Length);
        else diverseCount = count = Choose(measure, candidates, list.Length);
        Write(target, level, count, diverseCount);
    }

    /// <summary>Like <see cref="Choose"/>, but always keeps spanning-tree links. Non-diverse ones go last.</summary>
    private (int DiverseCount, int Count) ChooseAndKeep<TRows, TMetric>(
        in Measure<TRows, TMetric> measure, int of, ReadOnlySpan<ulong> sorted, int max)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int count = 0, kept = 0, treeLinksLeft = 0;
        foreach (ulong key in sorted) treeLinksLeft += _tree.Joins(of, OrderedKey.Row(key)) ? 1 : 0;
        foreach (ulong key in sorted)
        {
            bool isTreeLink = treeLinksLeft > 0 && _tree.Joins(of, OrderedKey.Row(key));
            if (!isTreeLink && count + kept + treeLinksLeft == max) continue;
            treeLinksLeft -= isTreeLink ? 1 : 0;
            if (IsDiverse(measure, key, _chosen.AsSpan(0, count))) _chosen[count++] = key;
            else if (isTreeLink) _kept[kept++] = key;
        }

        _kept.AsSpan(0, kept).CopyTo(_chosen.AsSpan(count));
        return (count, count + kept);
    }

    /// <summary>
    /// Keeps, nearest first, each candidate that is nearer to the base than to every candidate kept so far. Marked candidates are known
    /// to satisfy that among themselves.
    /// </summary>
    private int Choose<TRows, TMetric>(in Measure<TRows, TMetric> measure, ReadOnlySpan<ulong> sorted, int max)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int count = 0;
        foreach (ulong key in sorted)
        {
            if (count == max) break;
            if (IsDiverse(measure, key, _chosen.AsSpan(0, count))) _chosen[count++] = key;
        }

        return count;
    }

    private static bool IsDiverse<TRows, TMetric>(in Measure<TRows, TMetric> measure, ulong key, ReadOnlySpan<ulong> chosen)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int row = OrderedKey.Row(key);
        float toBase = OrderedKey.Distance(key);
        foreach (ulong other in chosen)
        {
            if ((key & other & OrderedKey.Mark) != 0) continue;
            if (measure.Between(row, OrderedKey.Row(other)) < toBase) return false;
        }

        return true;
    }

    private void Write(int row, int level, int count, int diverseCount)
    {
        Span<int> list = links.List(row, level);
        for (int i = 0; i < count; i++) Volatile.Write(ref list[i], OrderedKey.Row(_chosen[i]));
        for (int i = count; i < list.Length; i++) Volatile.Write(ref list[i], GraphLinks.End);
        if (level == 0) notes.DiversePrefix[row] = (ushort)diverseCount;
    }
}
