using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Reuses the neighbor lists of existing graphs to speed up a merge. Rows of the largest graph keep their lists. Other rows search for new
/// neighbors starting from their old ones, which takes few hops.
/// </summary>
public sealed unsafe class MergedLinks
{
    private const int PassesMax = 8;
    private static readonly CooperativeYield s_yield = new(rowsPerYield: 1024);
    private readonly int _slots;
    private readonly int[] _links;

    // The input graph of each row's list, numbered from 1.
    private readonly int[] _origins;
    private int _graphs;
    private (int Origin, int Rows) _largest;

    /// <param name="source">The rows of the new graph, which must not change.</param>
    /// <param name="options">The new graph's options.</param>
    public MergedLinks(VectorSource source, HnswOptions options)
    {
        (Source, Options) = (source, options);
        _slots = QuantizedLayout.Of(source.Space, options, 1).Slots;
        (_links, _origins) = (new int[(long)source.Count * _slots], new int[source.Count]);
        Equal.Add(source, source.Count, CooperativeYield.Of(source.Space.Dimension));
    }

    /// <summary>How many rows have a list.</summary>
    public int Rows { get; private set; }

    internal VectorSource Source { get; }

    internal HnswOptions Options { get; }

    internal EqualRows Equal { get; } = new();

    /// <summary>Imports the lists of rows that occur in the source, unless M differs or efConstruction is lower.</summary>
    /// <returns>The number of lists imported.</returns>
    public int Add(QuantizedGraph graph)
    {
        if (graph.M != Options.M || graph.EfConstruction < Options.EfConstruction) return 0;
        QuantizedRecords records = graph.Records;
        int taken = Add(graph.Source, graph.Count, row => new ReadOnlySpan<int>(records.Links(row), _slots));
        GC.KeepAlive(graph);
        return taken;
    }

    /// <summary>Imports the lists of a growing graph.</summary>
    /// <param name="links">Must have been read with the new graph's options.</param>
    /// <param name="linked">The source that the links refer to.</param>
    public int Add(LinkedRows links, VectorSource linked) => Add(linked, links.Rows, row => links.Of(row));

    private int Add(VectorSource linked, int rows, Func<int, ReadOnlySpan<int>> listOf)
    {
        if (linked.Space != Source.Space) return 0;
        CooperativeYield yielder = CooperativeYield.Of(Source.Space.Dimension);
        var moved = new int[rows];
        for (int row = 0; row < rows; row++)
        {
            moved[row] = Equal.Find(Source, linked.Row(row));
            yielder.After(row);
        }

        (int origin, int before) = (++_graphs, Rows);
        for (int row = 0; row < rows; row++)
        {
            s_yield.After(row);
            if (moved[row] is not (>= 0 and var to) || _origins[to] != 0) continue;
            Span<int> list = _links.AsSpan(to * _slots, _slots);
            int count = 0;
            foreach (int old in listOf(row))
            {
                if (old >= 0 && moved[old] >= 0 && moved[old] != to && !list[..count].Contains(moved[old])) list[count++] = moved[old];
            }

            list[count..].Fill(-1);
            if (count > 0) (_origins[to], Rows) = (origin, Rows + 1);
        }

        if (Rows - before > _largest.Rows) _largest = (origin, Rows - before);
        return Rows - before;
    }

    /// <summary>A row's neighbors in its input graph.</summary>
    internal ReadOnlySpan<int> Of(int row)
    {
        ReadOnlySpan<int> list = _origins[row] == 0 ? [] : _links.AsSpan(row * _slots, _slots);
        return list.IndexOf(-1) is >= 0 and var end ? list[..end] : list;
    }

    /// <summary>
    /// Selects the lists to reuse: those of the largest graph that remain three-quarters full. A row surrounded by deleted rows would be
    /// hard to reach, so it is removed from other lists and reinserted. Selects none if more than one slot in 32 would be empty, which
    /// would hurt recall.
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
            if (removed <= _largest.Rows / 1000) return isReused;
        }

        return new bool[isReused.Length];
    }
}
