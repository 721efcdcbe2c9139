using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>Draws a graph. The graph may be malformed, because the step that breaks a rule is drawn too.</summary>
internal static class GraphPicture
{
    /// <param name="rows">One for each node, followed by the unindexed tail.</param>
    public static GraphDrawing Draw(Graph graph, IReadOnlyList<(string Label, Vector2 Vector, bool IsDeleted)> rows)
    {
        var points = rows.Select((row, i) => new GraphPoint(row.Label, Round(row.Vector.X), Round(row.Vector.Y), Links(i), row.IsDeleted));
        return new([.. points]) { Entry = IsDrawn(graph.Entry, 0) ? graph.Entry : null };

        List<List<int>> Links(int node) => node >= graph.Count ? []
            : [.. Enumerable.Range(0, graph.LevelOf(node) + 1).Select(layer => graph.Links(node, layer).FindAll(to => IsDrawn(to, layer)))];

        bool IsDrawn(int node, int layer) => node < rows.Count && GraphRules.IsOn(graph, node, layer);

        static float Round(float coordinate) => MathF.Round(coordinate, 2);
    }

    /// <summary>The checker sees only distance computations. This infers the link that led to each, assuming a greedy descent.</summary>
    public static List<GraphVisit> Path(Graph graph, IEnumerable<Neighbor> computed)
    {
        var (visits, nearest) = (new List<GraphVisit>(), new List<Neighbor>());
        var (layer, from) = (GraphRules.IsOn(graph, graph.Entry, 0) ? graph.LevelOf(graph.Entry) : 0, -1);
        foreach (var next in computed)
        {
            if (next.Node >= graph.Count)
            {
                visits.Add(new(next.Node));
                continue;
            }

            while (layer > 0 && nearest.Count > 0 && (nearest.Contains(next) || !(Leads(from) || Leads(nearest[0].Node))))
            {
                // Only the nearest node of a layer is carried down, so no other can be the start of a hop there.
                (layer, from, nearest) = (layer - 1, -1, [nearest[0]]);
            }

            from = nearest.Select(near => near.Node).Prepend(from).FirstOrDefault(Leads, -1);
            visits.Add(new(next.Node, Math.Min(layer, graph.LevelOf(next.Node)), from < 0 ? null : from));
            nearest.Insert(nearest.FindLastIndex(near => near.Distance <= next.Distance) + 1, next);

            bool Leads(int node) => GraphRules.IsOn(graph, node, layer) && graph.Links(node, layer).Contains(next.Node);
        }

        return visits;
    }
}
