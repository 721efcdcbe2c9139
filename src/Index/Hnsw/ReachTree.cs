namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// A spanning tree that keeps level 0 connected. Diversity pruning can remove the last link to a row (up to a seventh of the rows in tight
/// clusters). Each row therefore keeps permanent links to and from a parent, so a wide enough search reaches every row from any other. Used
/// only by the writer.
/// </summary>
internal sealed class ReachTree
{
    private const int None = -1;
    private GraphLinks _links;
    private int[] _parent;
    private int[] _child; // One child per row, for descending the tree.
    private ushort[] _children;

    public ReachTree(GraphLinks links)
    {
        _links = links;
        _parent = new int[links.Capacity];
        _parent.AsSpan().Fill(None);
        _child = new int[links.Capacity];
        _children = new ushort[links.Capacity];
    }

    public void Grow(GraphLinks links)
    {
        int before = _parent.Length;
        _links = links;
        Array.Resize(ref _parent, links.Capacity);
        Array.Resize(ref _child, links.Capacity);
        Array.Resize(ref _children, links.Capacity);
        _parent.AsSpan(before).Fill(None);
    }

    public bool Joins(int a, int b) => _parent[a] == b || _parent[b] == a;

    /// <summary>
    /// Assigns a parent to a new row that has only outgoing links: its first neighbor that can take a child, or else a descendant of its
    /// nearest neighbor, which is then added to the row's list.
    /// </summary>
    public void Adopt(int row)
    {
        Span<int> neighbors = _links.List(row, 0);
        int count = GraphLinks.CountOf(neighbors), parent = None;
        for (int i = 0; i < count && parent == None; i++)
        {
            if (HasCapacity(neighbors[i])) parent = neighbors[i];
        }

        if (parent == None)
        {
            parent = neighbors[0];
            while (!HasCapacity(parent)) parent = _child[parent];
            neighbors[count] = parent;
        }

        Join(row, parent);
    }

    /// <summary>Rebuilds a tree from bidirectional links after the writer's state was released.</summary>
    public void Rebuild(int entry)
    {
        var next = new Queue<int>([entry]);
        while (next.TryDequeue(out int row))
        {
            foreach (int neighbor in _links.List(row, 0))
            {
                if (neighbor < 0) break;
                if (neighbor == entry || _parent[neighbor] != None || !_links.List(neighbor, 0).Contains(row)) continue;
                Join(neighbor, row);
                next.Enqueue(neighbor);
            }
        }
    }

    // The parent and children, including a new one, use at most M + 1 of the 2M slots.
    private bool HasCapacity(int row) => _children[row] < _links.M;

    private void Join(int row, int parent)
    {
        _parent[row] = parent;
        _child[parent] = row;
        _children[parent]++;
    }
}
