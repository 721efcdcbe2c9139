namespace MiniMilvus.Course.Solution;

/// <summary>The rows below <c>graph.Count</c> are in the graph, and the rest are the tail, so a search sees each row once (Q2).</summary>
internal sealed class IndexedSegment(Graph graph, IGraphIndex index, Distance distance) : IIndexedSegment
{
    private const int SliceRows = 16;
    private readonly List<Change> _rows = [];
    private readonly Dictionary<string, List<long>> _deletes = [];

    public void Apply(Change change)
    {
        if (change.Operation == Operation.Insert)
        {
            _rows.Add(change);
            return;
        }

        // The nodes stay in the graph: earlier timestamps still see them, and other searches pass through them.
        _deletes.TryAdd(change.Key, []);
        _deletes[change.Key].Add(change.Timestamp);
    }

    public bool IndexSome()
    {
        foreach (var row in _rows.Skip(graph.Count).Take(SliceRows))
        {
            index.Insert(row.Vector);
        }

        return graph.Count < _rows.Count;
    }

    public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at)
    {
        // The filter goes into the walk. Applied afterwards, it could leave nothing of the result.
        var indexed = index.Search(query, limit, node => IsVisible(_rows[node], at)).Select(near => HitOf(_rows[near.Node], near.Distance));
        var tail = _rows.Skip(graph.Count).Where(row => IsVisible(row, at)).Select(row => HitOf(row, distance(query, row.Vector)));
        return [.. indexed.Concat(tail).OrderBy(hit => hit.Distance).Take(limit)];
    }

    private static Hit HitOf(Change row, float away) => new(row.Key, row.Timestamp, away);

    /// <summary>A delete removes only the rows that are older than it, and only from its own timestamp on (S6).</summary>
    private bool IsVisible(Change row, long at) => row.Timestamp <= at
        && !(_deletes.TryGetValue(row.Key, out var deletes) && deletes.Exists(deleted => row.Timestamp < deleted && deleted <= at));
}
