using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// Inserts rows into an HNSW graph one at a time (Malkov and Yashunin 2016, algorithms 1 and 4). An insert descends greedily to the new
/// row's top level. On that level and each one below, it finds efConstruction candidates, selects neighbors among them and adds links in
/// both directions. Only the graph's single writer uses this class.
/// </summary>
internal sealed class HnswInserter
{
    private readonly GraphLinks _links;
    private readonly HnswLinker _linker;
    private readonly WriterState _writerState;

    public HnswInserter(GraphLinks links, int efConstruction, WriterState writerState)
    {
        (_links, _writerState) = (links, writerState);
        _linker = new HnswLinker(links, efConstruction, writerState);
    }

    /// <summary>
    /// Returns the query buffer. Before calling Add, the caller fills it with the new row's vector (normalized for cosine).
    /// </summary>
    public float[] Prepare(int dimension) => _linker.Prepare(dimension);

    /// <summary>
    /// Inserts the row as a graph node and returns true. If a node with the same vector is found, records the row as a duplicate of that
    /// node instead and returns false.
    /// </summary>
    public bool Add<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, int row, int entryRow)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        var unused = default(SearchStats);
        int level = _links.Levels[row], top = _links.Levels[entryRow];
        ulong entry = OrderedKey.Pack(scorer.ToRow(entryRow), entryRow), best = entry;
        if (level > 0)
        {
            // Rule out a duplicate before linking the row on any upper level.
            for (int l = top; l > 0; l--) best = GraphWalk.Descend(scorer, _links, l, int.MaxValue, best, ref unused);
            if (TryChainDuplicate(scorer, row, _linker.Explore(scorer, row, 0, best))) return false;
            best = entry;
        }

        for (int l = top; l > level; l--) best = GraphWalk.Descend(scorer, _links, l, int.MaxValue, best, ref unused);
        for (int l = Math.Min(level, top); l >= 0; l--)
        {
            ReadOnlySpan<ulong> beam = _linker.Explore(scorer, row, l, best);
            if (level == 0 && TryChainDuplicate(scorer, row, beam)) return false;
            best = beam[0];
            _linker.LinkFrom(scorer, row, l, beam);
            if (l == 0) _writerState.Tree.AssignParent(row);
            foreach (int neighbor in _links.List(row, l))
            {
                if (neighbor < 0) break;
                _linker.LinkTo(scorer, neighbor, l, [row]);
            }
        }

        return true;
    }

    private bool TryChainDuplicate<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, int row, ReadOnlySpan<ulong> beam)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int original = DuplicateChains.Find(scorer, row, beam);
        if (original < 0) return false;
        _writerState.Duplicates.Append(row, original);
        return true;
    }
}
