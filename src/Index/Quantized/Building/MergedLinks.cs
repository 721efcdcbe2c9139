using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Reuses the neighbor lists of existing graphs to speed up a merge. Rows of the largest input graph keep their lists. Every other row is
/// reinserted, but the search for its neighbors starts from its old neighbors and therefore takes few hops.
/// </summary>
public sealed unsafe class MergedLinks
{
    private const int PassesMax = 8;
    private static readonly CooperativeYield s_yield = new(rowsPerYield: 1024);
    private readonly int _slots;
    private readonly int[] _links;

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

            list[count..].Fill(-1);
            if (count > 0) (_origins[newRow], Rows) = (origin, Rows + 1);
        }

        if (Rows - rowsBefore > _largest.Rows) _largest = (origin, Rows - rowsBefore);
        return Rows - rowsBefore;
    }

    /// <summary>A row's neighbors in its input graph.</summary>
    internal ReadOnlySpan<int> Of(int row)
    {
        ReadOnlySpan<int> list = _origins[row] == 0 ? [] : _links.AsSpan(row * _slots, _slots);
        return list.IndexOf(-1) is >= 0 and var end ? list[..end] : list;
    }

    /// <summary>
    /// Returns, for each row, whether its neighbor list is reused. A list qualifies if it comes from the largest input graph and at least
    /// 3/4 of its slots point to other reused rows. A row that lost more neighbors would be hard to reach, so it is reinserted. That can
    /// disqualify further lists, so the check is repeated. To protect recall, no list is reused if more than 1/32 of all their slots would
    /// be empty.
    /// </summary>
    internal bool[] ChooseReusedLists()
    {
        bool[] isReused = [.. _origins.Select(origin => origin != 0 && origin == _largest.Origin)];
        for (int pass = 0; pass < PassesMax; pass++)
        {
            (long slots, long filled, int removed) = (0, 0, 0);
            for (int row = 0; row < isReused.Length; row++)
            {
                s_yield.After(row);
                if (!isReused[row]) continue;
                int kept = 0;
                foreach (int neighbor in Of(row)) kept += isReused[neighbor] ? 1 : 0;
                if (kept < _slots * 3 / 4) (isReused[row], removed) = (false, removed + 1);
                else (slots, filled) = (slots + _slots, filled + kept);
            }

            if (filled < slots * 31 / 32) break;
            if (removed <= _largest.Rows / 1000) return isReused; // Converged: this pass disqualified at most 0.1% of the lists.
        }

        return new bool[isReused.Length];
    }
}
