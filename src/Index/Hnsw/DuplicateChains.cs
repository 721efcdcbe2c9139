using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// Keeps rows with identical vectors in a linked list (a chain) that starts at the first such row; see
/// <see cref="GraphLinks.NextDuplicate"/>. Null vectors, which are stored as zeros, are left out: they are never returned, so a search
/// would traverse their whole chain for nothing. Only the graph's writer uses this class.
/// </summary>
internal sealed class DuplicateChains(VectorSource source, GraphLinks links)
{
    private readonly Dictionary<int, int> _chainTails = [];
    private GraphLinks _links = links;

    public void Grow(GraphLinks larger) => _links = larger;

    /// <summary>Returns a row among the search results (the beam) whose vector equals that of the given row, or −1.</summary>
    public static int Find<TRows, TMetric>(in Scorer<TRows, TMetric> scorer, int row, ReadOnlySpan<ulong> beam)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        // The distance to a duplicate equals the distance from the row to itself. With inner product, other rows can be nearer than that,
        // so check the whole beam. The upper 32 bits of a key hold its distance.
        ulong selfKey = OrderedKey.Pack(scorer.ToRow(row), 0);
        foreach (ulong key in beam)
        {
            if (key >> 32 == selfKey >> 32 && scorer.AreEqual(row, OrderedKey.Row(key))) return OrderedKey.Row(key);
        }

        return -1;
    }

    /// <summary>Appends a row to a chain. Rows must arrive in ascending order.</summary>
    public void Append(int row, int first)
    {
        if (source.IsAbsent(row)) return;
        int last = _chainTails.GetValueOrDefault(first, first);
        for (int next = _links.NextDuplicate(last); next >= 0; next = _links.NextDuplicate(next)) last = next;
        _links.AddDuplicate(last, row);
        _chainTails[first] = row;
    }
}
