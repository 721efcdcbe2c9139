using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>Writer state shared by sequential and batch insertion.</summary>
internal sealed class WriterNotes
{
    private ushort[] _diversePrefix;

    public WriterNotes(VectorSource source, GraphLinks links, int entry)
    {
        Tree = new ReachTree(links);
        Tree.Rebuild(entry);
        Duplicates = new TwinChains(source, links);
        _diversePrefix = new ushort[links.Capacity];
    }

    public ReachTree Tree { get; }

    public TwinChains Duplicates { get; }

    /// <summary>
    /// Per row, the length of the level-0 list prefix that was selected in one pass. These neighbors are mutually diverse, so the next
    /// pruning need not compare them, which saves about half of the distance computations.
    /// </summary>
    public Span<ushort> DiversePrefix => _diversePrefix;

    public void Grow(GraphLinks links)
    {
        Tree.Grow(links);
        Duplicates.Grow(links);
        Array.Resize(ref _diversePrefix, links.Capacity);
    }
}
