namespace MiniMilvus.Course.Checking;

/// <summary>What every HNSW graph has in common, whichever algorithm chose its links.</summary>
internal static class GraphRules
{
    /// <summary>From this size on, chance cannot explain a layer of the wrong size.</summary>
    private const int LargeGraph = 800;

    /// <summary>Describes the first defect, or returns null.</summary>
    public static string? FindDefect(Graph graph, bool mayHaveIslands)
    {
        var (top, upper) = (0, 0);
        for (var node = 0; node < graph.Count; node++)
        {
            (top, upper) = (Math.Max(top, graph.LevelOf(node)), upper + Math.Sign(graph.LevelOf(node)));
            for (var layer = 0; layer <= graph.LevelOf(node); layer++)
            {
                if (FindDefect(graph, node, layer) is { } defect)
                {
                    return $"On layer {layer}, node {node} {defect}.";
                }
            }
        }

        if (!IsOn(graph, graph.Entry, top))
        {
            return $"The entry point is {graph.Entry}, which is not a node of the top layer, layer {top}.";
        }

        if (graph.Count >= LargeGraph && (upper < graph.Count / 100 || upper > graph.Count * 2 / 3))
        {
            return $"Layer 1 has {upper} of the {graph.Count} nodes. It should have between a sixteenth and a half of them.";
        }

        var reached = Reach(graph, [graph.Entry]).Count;
        return mayHaveIslands || reached >= graph.Count * 0.9
            ? null
            : $"On layer 0, links lead from the entry point to only {reached} of the {graph.Count} nodes.";
    }

    public static bool IsOn(Graph graph, int node, int layer) => node >= 0 && node < graph.Count && graph.LevelOf(node) >= layer;

    /// <summary>These nodes, and all that links on layer 0 lead to from them.</summary>
    public static List<int> Reach(Graph graph, IEnumerable<int> starts)
    {
        var reached = starts.ToList();
        var seen = reached.ToHashSet();
        for (var i = 0; i < reached.Count; i++)
        {
            reached.AddRange(graph.Links(reached[i], 0).FindAll(seen.Add));
        }

        return reached;
    }

    private static string? FindDefect(Graph graph, int node, int layer)
    {
        var links = graph.Links(node, layer);
        for (var i = 0; i < links.Count; i++)
        {
            if (links[i] == node || links.IndexOf(links[i]) < i)
            {
                return links[i] == node ? "links to itself" : $"links to node {links[i]} twice";
            }

            if (!IsOn(graph, links[i], layer))
            {
                return $"links to node {links[i]}, which is not on that layer";
            }
        }

        return links.Count > Graph.LinksMax ? $"has {links.Count} links; at most {Graph.LinksMax} are allowed" : null;
    }
}
