namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// A spanning tree that keeps level 0 of an HNSW graph connected. Pruning a neighbor list can remove the last link to a row; on tightly
/// clustered data, up to a seventh of the rows would become unreachable. Each row therefore has a parent, and the links between the two are
/// never pruned. Only the graph's writer uses this class.
/// </summary>
internal sealed class ReachTree
{
    private const int None = -1;
    private GraphLinks _links;
    private int[] _parent;
    private int[] _lastChild; // One child per row, for descending the tree.
    private ushort[] _childCount;

    public ReachTree(GraphLinks links)
    {
        _links = links;
        _parent = new int[links.Capacity];
        _parent.AsSpan().Fill(None);
        _lastChild = new int[links.Capacity];
        _childCount = new ushort[links.Capacity];
    }

    public void Grow(GraphLinks links)
    {
        int oldCapacity = _parent.Length;
        _links = links;
        Array.Resize(ref _parent, links.Capacity);
        Array.Resize(ref _lastChild, links.Capacity);
        Array.Resize(ref _childCount, links.Capacity);
        _parent.AsSpan(oldCapacity).Fill(None);
    }

    public bool HasEdge(int a, int b) => _parent[a] == b || _parent[b] == a;

    /// <summary>
    /// Assigns a parent to a new row, before any links to the row are added. The parent is the nearest neighbor that can take another
    /// child. If none can, a descendant of the nearest neighbor becomes the parent and is appended to the row's neighbor list.
    /// </summary>
    public void AssignParent(int row)
    {
        Span<int> neighbors = _links.List(row, 0);
        int count = GraphLinks.CountOf(neighbors), parent = None;
        for (int i = 0; i < count && parent == None; i++)
        {
            if (CanAddChild(neighbors[i])) parent = neighbors[i];
        }

        if (parent == None)
        {
            parent = neighbors[0];
            while (!CanAddChild(parent)) parent = _lastChild[parent];
            neighbors[count] = parent;
        }

        AddEdge(row, parent);
    }

    /// <summary>Rebuilds the tree for an existing graph, by a breadth-first search over the links that exist in both directions.</summary>
    public void Rebuild(int entry)
    {
        var queue = new Queue<int>([entry]);
        while (queue.TryDequeue(out int row))
        {
            foreach (int neighbor in _links.List(row, 0))
            {
                if (neighbor < 0) break;
                if (neighbor == entry || _parent[neighbor] != None || !_links.List(neighbor, 0).Contains(row)) continue;
                AddEdge(neighbor, row);
                queue.Enqueue(neighbor);
            }
        }
    }

    // A row has at most M children and one parent, so tree links use at most M + 1 of its 2M neighbor slots.
    private bool CanAddChild(int row) => _childCount[row] < _links.M;

    private void AddEdge(int row, int parent)
    {
        _parent[row] = parent;
        _lastChild[parent] = row;
        _childCount[parent]++;
    }
}
