namespace MiniMilvus.Course.Starter;

/// <summary>Chapter 10. Inserts each row into the graph at once, as chapter 9 did, and drops deleted keys from the result.</summary>
internal sealed class IndexedSegment(Graph graph, IGraphIndex index, Distance distance) : IIndexedSegment
{
    private readonly List<Change> _rows = [];
    private readonly HashSet<string> _deleted = [];

    public void Apply(Change change)
    {
        if (change.Operation == Operation.Insert)
        {
            _rows.Add(change);
            index.Insert(change.Vector);
        }
        else
        {
            _deleted.Add(change.Key);
        }
    }

    public bool IndexSome() => false;

    public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at) =>
    [
        .. index.Search(query, limit, _ => true)
            .Select(near => new Hit(_rows[near.Node].Key, _rows[near.Node].Timestamp, near.Distance))
            .Where(hit => !_deleted.Contains(hit.Key)),
    ];
}
