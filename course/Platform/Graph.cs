using System.Globalization;

namespace MiniMilvus.Course;

/// <summary>The nodes and links of an HNSW graph, without any algorithm. Nodes are numbered from 0 in the order of their arrival.</summary>
public sealed class Graph
{
    /// <summary>The most links that may leave a node on one layer.</summary>
    public const int LinksMax = 12;
    private readonly List<(VectorHandle Vector, List<int>[] Layers)> _nodes = [];

    public int Count => _nodes.Count;

    /// <summary>The node at which searches start, or -1.</summary>
    public int Entry { get; set; } = -1;

    /// <summary>Restores a saved graph without computing a distance.</summary>
    /// <param name="vectors">The vector of each node. Any beyond the saved nodes are ignored.</param>
    public static Graph Load(string saved, IReadOnlyList<VectorHandle> vectors)
    {
        var parts = saved.Split(';');
        var graph = new Graph { Entry = Number(parts[0]) };
        foreach (var node in parts.Skip(1))
        {
            var layers = node.Split('/').Select(links => links.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Number).ToList());
            graph._nodes.Add((vectors[graph.Count], [.. layers]));
        }

        return graph;

        static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
    }

    /// <summary>The entry point and the links as one line of text. The vectors are not included.</summary>
    public string Save() => string.Join(';', _nodes.Select(node => string.Join('/', node.Layers.Select(links => string.Join(' ', links))))
        .Prepend(Entry.ToString(CultureInfo.InvariantCulture)));

    /// <summary>Adds a node without links to layers 0 to <paramref name="level"/>, and returns its number.</summary>
    public int Add(VectorHandle vector, int level)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(level);
        _nodes.Add((vector, [.. Enumerable.Range(0, level + 1).Select(_ => new List<int>())]));
        return Count - 1;
    }

    public VectorHandle VectorOf(int node) => _nodes[node].Vector;

    /// <summary>The highest layer that has this node.</summary>
    public int LevelOf(int node) => _nodes[node].Layers.Length - 1;

    /// <summary>The nodes that this node links to. Change the list to change the graph. A link has one direction.</summary>
    public List<int> Links(int node, int layer) => layer >= 0 && layer <= LevelOf(node)
        ? _nodes[node].Layers[layer]
        : throw new ArgumentException($"node {node} has level {LevelOf(node)}, so it is not on layer {layer}");
}
