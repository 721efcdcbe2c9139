using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// Inserts one row: descends to its top level, then on each level finds efConstruction candidates, selects diverse ones and links both ways
/// (Malkov and Yashunin 2016, algorithms 1 and 4). Owned by the graph's single writer.
/// </summary>
internal sealed class HnswInserter
{
    private readonly GraphLinks _links;
    private readonly HnswLinker _linker;
    private readonly WriterNotes _notes;

    public HnswInserter(GraphLinks links, int efConstruction, WriterNotes notes)
    {
        (_links, _notes) = (links, notes);
        _linker = new HnswLinker(links, efConstruction, notes);
    }

    /// <summary>Returns the buffer that must hold the prepared vector before Add.</summary>
    public float[] Prepare(int dimension) => _linker.Prepare(dimension);

    /// <summary>Inserts the row. Returns false if it was chained as a duplicate instead.</summary>
    public bool Add<TRows, TMetric>(in Measure<TRows, TMetric> measure, int row, int entryRow)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        var unused = default(SearchStats);
        int level = _links.Levels[row], top = _links.Levels[entryRow];
        ulong entry = OrderedKey.Pack(measure.ToRow(entryRow), entryRow), best = entry;
        if (level > 0)
        {
            // Rule out a duplicate before linking the row on any upper level.
            for (int l = top; l > 0; l--) best = GraphWalk.Descend(measure, _links, l, int.MaxValue, best, ref unused);
            if (TryChainDuplicate(measure, row, _linker.Explore(measure, row, 0, best))) return false;
            best = entry;
        }

        for (int l = top; l > level; l--) best = GraphWalk.Descend(measure, _links, l, int.MaxValue, best, ref unused);
        for (int l = Math.Min(level, top); l >= 0; l--)
        {
            ReadOnlySpan<ulong> beam = _linker.Explore(measure, row, l, best);
            if (level == 0 && TryChainDuplicate(measure, row, beam)) return false;
            best = beam[0];
            _linker.LinkFrom(measure, row, l, beam);
            if (l == 0) _notes.Tree.Adopt(row);
            foreach (int neighbor in _links.List(row, l))
            {
                if (neighbor < 0) break;
                _linker.LinkTo(measure, neighbor, l, [row]);
            }
        }

        return true;
    }

    private bool TryChainDuplicate<TRows, TMetric>(in Measure<TRows, TMetric> measure, int row, ReadOnlySpan<ulong> beam)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        int first = TwinChains.Find(measure, row, beam);
        if (first < 0) return false;
        _notes.Duplicates.Append(row, first);
        return true;
    }
}
