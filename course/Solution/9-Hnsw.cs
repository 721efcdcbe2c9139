namespace MiniMilvus.Course.Solution;

/// <summary>An insert is a search for the new vector, followed by links to some of the nodes that it found.</summary>
internal sealed class GraphIndex(Graph graph, Distance distance, Random random) : IGraphIndex
{
    /// <summary>How many nodes a walk keeps. The HNSW paper calls it ef.</summary>
    private const int Width = 16;

    /// <summary>One in this many nodes of a layer is also on the next.</summary>
    private const int LayerRatio = 4;

    public void Insert(VectorHandle vector)
    {
        var level = 0;
        while (random.Next(LayerRatio) == 0)
        {
            level++;
        }

        var top = graph.Count == 0 ? -1 : graph.LevelOf(graph.Entry);
        var nearest = Descend(vector, level);
        var node = graph.Add(vector, level);
        for (var layer = Math.Min(level, top); layer >= 0; layer--)
        {
            nearest = Walk(vector, nearest, layer, Width, _ => true);
            foreach (var neighbor in Diverse(nearest))
            {
                Link(node, neighbor, layer);
                Link(neighbor, node, layer);
            }
        }

        if (level > top)
        {
            graph.Entry = node;
        }
    }

    public IReadOnlyList<Neighbor> Search(VectorHandle query, int limit, Func<int, bool> accept) =>
        [.. Walk(query, Descend(query, 0), 0, Math.Max(limit, Width), accept).Take(limit)];

    /// <summary>Crosses the layers above <paramref name="target"/> greedily, and returns where to start on that layer.</summary>
    private List<Neighbor> Descend(VectorHandle query, int target)
    {
        if (graph.Count == 0)
        {
            return [];
        }

        List<Neighbor> nearest = [Measure(query, graph.Entry)];
        for (var layer = graph.LevelOf(graph.Entry); layer > target; layer--)
        {
            nearest = Walk(query, nearest, layer, 1, _ => true);
        }

        return nearest;
    }

    /// <summary>Best-first search of one layer. Returns the nearest accepted nodes that it finds, nearest first.</summary>
    private List<Neighbor> Walk(VectorHandle query, List<Neighbor> starts, int layer, int width, Func<int, bool> accept)
    {
        var visited = starts.Select(start => start.Node).ToHashSet();
        var candidates = new PriorityQueue<int, float>();
        var best = new List<Neighbor>();
        starts.ForEach(Offer);
        while (candidates.TryDequeue(out var node, out var away) && (best.Count < width || away <= best[^1].Distance))
        {
            foreach (var next in graph.Links(node, layer))
            {
                if (visited.Add(next))
                {
                    Offer(Measure(query, next));
                }
            }
        }

        return best;

        void Offer(Neighbor found)
        {
            // A rejected node takes no place in the result, but the way to accepted nodes may lead through it.
            candidates.Enqueue(found.Node, found.Distance);
            if (accept(found.Node))
            {
                best.Insert(best.FindLastIndex(other => other.Distance <= found.Distance) + 1, found);
            }

            if (best.Count > width)
            {
                best.RemoveAt(width);
            }
        }
    }

    private void Link(int from, int to, int layer)
    {
        var links = graph.Links(from, layer);
        links.Add(to);
        if (links.Count > Graph.LinksMax)
        {
            var kept = Diverse(links.Select(link => Measure(graph.VectorOf(from), link)));
            links.RemoveAll(link => !kept.Contains(link));
        }
    }

    /// <summary>Skips a candidate that is better reached through one already chosen. This keeps the links between clusters.</summary>
    private List<int> Diverse(IEnumerable<Neighbor> candidates)
    {
        var chosen = new List<int>();
        foreach (var (node, away) in candidates.OrderBy(candidate => candidate.Distance))
        {
            if (chosen.Count < Graph.LinksMax && chosen.TrueForAll(other => Measure(graph.VectorOf(node), other).Distance >= away))
            {
                chosen.Add(node);
            }
        }

        return chosen;
    }

    private Neighbor Measure(VectorHandle from, int node) => new(node, distance(from, graph.VectorOf(node)));
}
