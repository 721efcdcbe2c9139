namespace MiniMilvus.Course.Starter;

/// <summary>Chapter 9. Links nothing, and scans every node as chapter 3 did. This is exact, but slow.</summary>
internal sealed class GraphIndex(Graph graph, Distance distance, Random random) : IGraphIndex
{
    public void Insert(VectorHandle vector) => graph.Add(vector, level: 0);

    public IReadOnlyList<Neighbor> Search(VectorHandle query, int limit, Func<int, bool> accept) =>
    [
        .. Enumerable.Range(0, graph.Count).Where(accept)
            .Select(node => new Neighbor(node, distance(query, graph.VectorOf(node))))
            .OrderBy(neighbor => neighbor.Distance)
            .Take(limit),
    ];
}
