namespace MiniMilvus.Course.Checking;

/// <summary>
/// Wraps each <see cref="IIndexedSegment"/> that a node opens, which shows what the node holds and builds. It answers the checker's probes
/// exactly, so that a row that is missing from a probe is the fault of chapter 11 and not of an approximate graph.
/// </summary>
internal sealed class WatchedSegment(LifecycleWorld world, NodeWatch owner, Graph graph) : IIndexedSegment
{
    private readonly IIndexedSegment _inner = world.Open(graph);
    private readonly List<long> _deletedAt = [];
    private long _last;

    public Graph Graph => graph;

    public List<Change> Rows { get; } = [];

    public bool IsDeleted(int row) => _deletedAt[row] != long.MaxValue;

    public void Apply(Change change)
    {
        if (change.Timestamp < _last)
        {
            world.Fail("T4", $"An IIndexedSegment takes changes in order, but was given t{change.Timestamp} after t{_last}.");
        }

        _last = change.Timestamp;
        if (change.Operation == Operation.Insert)
        {
            if (Rows.Count < graph.Count && graph.VectorOf(Rows.Count) != change.Vector)
            {
                FailMismatch();
            }

            Rows.Add(change);
            _deletedAt.Add(long.MaxValue);
        }

        for (var i = 0; i < Rows.Count && change.Operation == Operation.Delete; i++)
        {
            if (Rows[i].Key == change.Key && Rows[i].Timestamp < change.Timestamp && !IsDeleted(i))
            {
                _deletedAt[i] = change.Timestamp;
            }
        }

        _inner.Apply(change);
    }

    public bool IndexSome()
    {
        var (nodes, distances) = (graph.Count, world.Space.Computations);
        var hasMore = _inner.IndexSome();
        owner.Indexed([.. Rows.Take(nodes..graph.Count)], world.Space.Computations - distances);
        return hasMore;
    }

    public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at)
    {
        if (graph.Count > Rows.Count)
        {
            FailMismatch();
        }

        world.Query.Served.Add(this);
        return world.Query.IsProbing
            ? world.Query.Nearest(Rows.Where((row, i) => row.Timestamp <= at && at < _deletedAt[i]), query, limit)
            : _inner.Search(query, limit, at);
    }

    private void FailMismatch() => world.Fail(Rules.Index, $"Node {Rows.Count} of a loaded graph is not row {Rows.Count} of its "
        + "IIndexedSegment. Apply every row of the graph's own row file, including the deleted ones.");
}
