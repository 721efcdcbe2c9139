using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// Chains duplicate vectors to their first occurrence (<see cref="GraphLinks.NextDuplicate"/>). Null vectors, stored as zeros, are not
/// chained: they never match, and a search reaching them would visit them all. Used only by the writer.
/// </summary>
internal sealed class TwinChains(VectorSource source, GraphLinks links)
{
    private readonly Dictionary<int, int> _last = [];
    private GraphLinks _links = links;

    public void Grow(GraphLinks larger) => _links = larger;

    /// <summary>Returns the row in the beam that has the same vector, or −1.</summary>
    public static int Find<TRows, TMetric>(in Measure<TRows, TMetric> measure, int row, ReadOnlySpan<ulong> beam)
        where TRows : struct, IRowView, allows ref struct
        where TMetric : struct, IMetric
    {
        // A duplicate has exactly the row's distance to itself, which for IP need not be the smallest.
        ulong self = OrderedKey.Pack(measure.ToRow(row), 0);
        foreach (ulong key in beam)
        {
            if (key >> 32 == self >> 32 && measure.AreEqual(row, OrderedKey.Row(key))) return OrderedKey.Row(key);
        }

        return -1;
    }

    /// <summary>Appends a row to a chain. Rows must arrive in ascending order.</summary>
    public void Append(int row, int first)
    {
        if (source.IsAbsent(row)) return;
        int last = _last.GetValueOrDefault(first, first);
        for (int next = _links.NextDuplicate(last); next >= 0; next = _links.NextDuplicate(next)) last = next;
        _links.AddDuplicate(last, row);
        _last[first] = row;
    }
}
