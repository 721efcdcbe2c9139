using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>Writer state shared by sequential and batch insertion.</summary>
internal sealed class WriterNotes
{
    private ushort[] _chosenTogether;

    public WriterNotes(VectorSource source, GraphLinks links, int entry)
    {
        Tree = new ReachTree(links);
        Tree.Rebuild(entry);
        Twins = new TwinChains(source, links);
        _chosenTogether = new ushort[links.Capacity];
    }

    public ReachTree Tree { get; }

    public TwinChains Twins { get; }

    /// <summary>
    /// Per row, the length of the level-0 list prefix that was selected in one pass. These neighbors are mutually diverse, so the next
    /// pruning need not compare them, which saves about half of the distance computations.
    /// </summary>
    public Span<ushort> ChosenTogether => _chosenTogether;

    public void Grow(GraphLinks links)
    {
        Tree.Grow(links);
        Twins.Grow(links);
        Array.Resize(ref _chosenTogether, links.Capacity);
    }
}
