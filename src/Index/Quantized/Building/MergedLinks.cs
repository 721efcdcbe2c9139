using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Reuses the neighbor lists of existing graphs to speed up a merge. Rows of the largest input graph keep their lists, in which each link
/// to a deleted row is repaired (<see cref="BypassesOf"/>). Every other row is reinserted, but the search for its neighbors starts from its
/// old neighbors and therefore takes few hops.
/// </summary>
public sealed unsafe class MergedLinks
{
    private const int BypassesMax = 12;
    private static readonly CooperativeYield s_yield = new(rowsPerYield: 1024);
    private readonly int _slots;

    // A row's list holds its surviving neighbors, then its deleted ones as −2 − (index into _bypasses), then −1 in free slots.
    private readonly int[] _links;
    private readonly List<int[]> _bypasses = [];

    // For each row, the input graph that supplied its neighbor list, numbered from 1; 0 if the row has no list.
    private readonly int[] _origins;
    private int _graphCount;
    private (int Origin, int Rows) _largest;

    /// <param name="source">The rows of the new graph, which must not change.</param>
    /// <param name="options">The new graph's options.</param>
    public MergedLinks(VectorSource source, HnswOptions options)
    {
        (Source, Options) = (source, options);
        _slots = QuantizedLayout.Of(source.Space, options, rows: 1).Slots;
        (_links, _origins) = (new int[(long)source.Count * _slots], new int[source.Count]);
        Equal.Add(source, source.Count, CooperativeYield.Of(source.Space.Dimension));
    }

    /// <summary>The number of rows with an imported neighbor list.</summary>
    public int Rows { get; private set; }

    internal VectorSource Source { get; }

    internal HnswOptions Options { get; }

    internal EqualRows Equal { get; } = new();

    /// <summary>
    /// Imports the neighbor lists of the graph's rows that also occur in the new graph. Imports nothing if the graph was built with a
    /// different M or a lower efConstruction.
    /// </summary>
    /// <returns>The number of lists imported.</returns>
    public int Add(QuantizedGraph graph)
    {
        if (graph.M != Math.Min(Options.M, QuantizedLayout.MMax) || graph.EfConstruction < Options.EfConstruction) return 0;
        QuantizedRecords records = graph.Records;
        int imported = Add(graph.Source, graph.Count, row => new ReadOnlySpan<int>(records.Links(row), _slots));
        GC.KeepAlive(graph);
        return imported;
    }

    /// <summary>Imports the lists of a growing graph.</summary>
    /// <param name="links">Must have been read with the new graph's options.</param>
    /// <param name="linked">The source that the links refer to.</param>
    public int Add(LinkedRows links, VectorSource linked) => Add(linked, links.Rows, row => links.Of(row));

    private int Add(VectorSource linked, int rows, Func<int, ReadOnlySpan<int>> listOf)
    {
        if (linked.Space != Source.Space) return 0;
        CooperativeYield yielder = CooperativeYield.Of(Source.Space.Dimension);
        var newRowOf = new int[rows];
        for (int row = 0; row < rows; row++)
        {
            newRowOf[row] = Equal.Find(Source, linked.Row(row));
            yielder.After(row);
        }

        for (int row = 0; row < rows; row++)
        {
            if (newRowOf[row] >= 0) continue;
            newRowOf[row] = -2 - _bypasses.Count;
            _bypasses.Add([.. listOf(row).ToArray().Select(old => old < 0 ? -1 : newRowOf[old]).Where(n => n >= 0).Take(BypassesMax)]);
        }

        (int origin, int rowsBefore) = (++_graphCount, Rows);
        for (int row = 0; row < rows; row++)
        {
            s_yield.After(row);
            if (newRowOf[row] is not (>= 0 and var newRow) || _origins[newRow] != 0) continue;
            Span<int> list = _links.AsSpan(newRow * _slots, _slots);
            int count = 0;
            foreach (int old in listOf(row))
            {
                if (old >= 0 && newRowOf[old] >= 0 && newRowOf[old] != newRow && !list[..count].Contains(newRowOf[old]))
                    list[count++] = newRowOf[old];
            }

            if (count > 0) (_origins[newRow], Rows) = (origin, Rows + 1);
            foreach (int old in listOf(row))
            {
                if (old >= 0 && newRowOf[old] < 0) list[count++] = newRowOf[old];
            }

            list[count..].Fill(-1);
        }

        if (Rows - rowsBefore > _largest.Rows) _largest = (origin, Rows - rowsBefore);
        return Rows - rowsBefore;
    }

    /// <summary>A row's neighbors in its input graph.</summary>
    internal ReadOnlySpan<int> Of(int row)
    {
        ReadOnlySpan<int> list = _origins[row] == 0 ? [] : _links.AsSpan(row * _slots, _slots);
        return list.IndexOfAnyInRange(int.MinValue, -1) is >= 0 and var end ? list[..end] : list;
    }

    /// <summary>If a slot linked to a deleted row, some rows that the deleted one linked to: row → deleted → bypass.</summary>
    internal ReadOnlySpan<int> BypassesOf(int row, int slot) =>
        _links[(row * _slots) + slot] is < -1 and var deleted ? _bypasses[-2 - deleted] : [];

    /// <summary>
    /// Returns, for each row, whether its neighbor list is reused. A row that lost more than 3/4 of its neighbors is reinserted instead,
    /// because its nearest surviving rows are probably more than two links away.
    /// </summary>
    internal bool[] ChooseReusedLists() => [.. _origins.Select((origin, row) => origin == _largest.Origin && Of(row).Length >= _slots / 4)];
}
