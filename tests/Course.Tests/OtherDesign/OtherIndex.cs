namespace MiniMilvus.Course.Tests.OtherDesign;

/// <summary>Closer to the paper: exponential levels, M links for a new node, and pruned candidates that fill the spare slots.</summary>
internal sealed class PaperIndex(Random random, Distance distance, Graph graph) : IGraphIndex
{
    private const int M = 6, EfConstruction = 40, Ef = 32;

    public void Insert(VectorHandle vector)
    {
        var level = (int)(-Math.Log(1 - random.NextDouble()) / Math.Log(M));
        var (node, start) = (graph.Add(vector, level), graph.Entry);
        for (var layer = node == 0 ? -1 : graph.LevelOf(start); layer >= 0; layer--)
        {
            var found = SearchLayer(vector, start, layer, layer > level ? 1 : EfConstruction, _ => true);
            start = found.Min.Node;
            foreach (var neighbor in layer > level ? [] : Select([.. found], M))
            {
                graph.Links(node, layer).Add(neighbor);
                var back = graph.Links(neighbor, layer);
                back.Add(node);
                if (back.Count > Graph.LinksMax)
                {
                    var kept = Select([.. back.Select(other => (Between(neighbor, other), other)).Order()], Graph.LinksMax);
                    back.Clear();
                    back.AddRange(kept);
                }
            }
        }

        graph.Entry = node == 0 || level >= graph.LevelOf(graph.Entry) ? node : graph.Entry;
    }

    public IReadOnlyList<Neighbor> Search(VectorHandle query, int limit, Func<int, bool> accept)
    {
        if (graph.Entry < 0)
        {
            return [];
        }

        var start = Enumerable.Range(1, graph.LevelOf(graph.Entry)).Reverse()
            .Aggregate(graph.Entry, (node, layer) => SearchLayer(query, node, layer, 1, _ => true).Min.Node);
        return [.. SearchLayer(query, start, 0, Math.Max(limit, Ef), accept).Take(limit).Select(e => new Neighbor(e.Node, e.Away))];
    }

    private SortedSet<(float Away, int Node)> SearchLayer(VectorHandle query, int start, int layer, int ef, Func<int, bool> accept)
    {
        SortedSet<(float Away, int Node)> open = [(distance(graph.VectorOf(start), query), start)], found = accept(start) ? [open.Min] : [];
        var seen = new bool[graph.Count];
        seen[start] = true;
        while (open.Count > 0 && (found.Count < ef || open.Min.Away <= found.Max.Away))
        {
            var current = open.Min;
            open.Remove(current);
            foreach (var node in graph.Links(current.Node, layer).FindAll(node => !seen[node]))
            {
                seen[node] = true;
                var away = distance(graph.VectorOf(node), query);
                var isNear = found.Count < ef || away < found.Max.Away;
                if (isNear && open.Add((away, node)) && accept(node) && found.Add((away, node)) && found.Count > ef)
                {
                    found.Remove(found.Max);
                }
            }
        }

        return found;
    }

    private List<int> Select(List<(float Away, int Node)> sorted, int count)
    {
        List<int> kept = [], pruned = [];
        foreach (var (away, node) in sorted)
        {
            (kept.TrueForAll(other => away < Between(node, other)) ? kept : pruned).Add(node);
        }

        return [.. kept.Concat(pruned).Take(count)];
    }

    private float Between(int a, int b) => distance(graph.VectorOf(a), graph.VectorOf(b));
}

/// <summary>Indexes one row per slice from a queue, stamps deleted rows, and scans if few rows are visible.</summary>
internal sealed class QueuedSegment(IGraphIndex index, Distance distance, Graph graph) : IIndexedSegment
{
    private readonly List<(Change Insert, long? End)> _rows = [];
    private readonly Queue<int> _tail = new();

    public void Apply(Change change)
    {
        if (change.Operation == Operation.Delete)
        {
            for (var i = 0; i < _rows.Count; i++)
            {
                _rows[i] = _rows[i].Insert.Key == change.Key ? (_rows[i].Insert, _rows[i].End ?? change.Timestamp) : _rows[i];
            }

            return;
        }

        _rows.Add((change, null));
        if (_rows.Count > graph.Count)
        {
            _tail.Enqueue(_rows.Count - 1);
        }
    }

    public bool IndexSome()
    {
        if (!_tail.TryDequeue(out var row))
        {
            return false;
        }

        index.Insert(_rows[row].Insert.Vector);
        return true;
    }

    public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at)
    {
        var visible = Enumerable.Range(0, _rows.Count).Where(Exists);
        var found = visible.Skip(30).Any() ? Scan(_tail).Concat(index.Search(query, limit, Exists)) : Scan(visible);
        return
        [
            .. found.Where(near => Exists(near.Node)).OrderBy(near => near.Distance).Take(limit)
                .Select(near => new Hit(_rows[near.Node].Insert.Key, _rows[near.Node].Insert.Timestamp, near.Distance)),
        ];

        bool Exists(int row) => _rows[row].Insert.Timestamp <= at && !(_rows[row].End <= at);

        IEnumerable<Neighbor> Scan(IEnumerable<int> rows) => rows.Select(i => new Neighbor(i, distance(_rows[i].Insert.Vector, query)));
    }
}
