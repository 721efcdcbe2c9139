using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>The state that the writer of an HNSW graph keeps between inserts, whether sequential or batched.</summary>
internal sealed class WriterState
{
    private ushort[] _diversePrefix;

    public WriterState(VectorSource source, GraphLinks links, int entry)
    {
        Tree = new ReachTree(links);
        Tree.Rebuild(entry);
        Duplicates = new DuplicateChains(source, links);
        _diversePrefix = new ushort[links.Capacity];
    }

    public ReachTree Tree { get; }

    public DuplicateChains Duplicates { get; }

    /// <summary>
    /// For each row, how many neighbors at the start of its level-0 list were chosen by the last run of the neighbor selection heuristic.
    /// They have already been compared with each other, so the next pruning skips those pairs. This saves about half of the distance
    /// computations.
    /// </summary>
    public Span<ushort> DiversePrefix => _diversePrefix;

    public void Grow(GraphLinks links)
    {
        Tree.Grow(links);
        Duplicates.Grow(links);
        Array.Resize(ref _diversePrefix, links.Capacity);
    }
}
