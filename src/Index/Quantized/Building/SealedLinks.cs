using System.Numerics;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Takes the links out of a finished graph, for a larger one to go on from. Its file does not say which neighbours count and which are kept
/// (see <see cref="NodeLinker{TKernels}"/>): all count until a list is chosen again, and each row gets a parent anew.
/// </summary>
public static unsafe class SealedLinks
{
    private static readonly Courtesy s_courtesy = new(rowsPerYield: 1024);

    /// <returns>Null where the source does not begin with the graph's rows, the graph has other options, or a row no parent.</returns>
    public static LinkedRows? Take(QuantizedGraph graph, VectorSource source, HnswOptions options)
    {
        if (graph.M != options.M || graph.EfConstruction < options.EfConstruction || !BeginsWith(source, graph.Source)) return null;
        QuantizedRecords records = graph.Records;
        RowStatistics statistics = RowStatistics.Of(source, graph.Count, Courtesy.Of(source.Space.Dimension));
        var links = new LinkedRows(graph.Count, records.Slots, entryRows: 0, statistics);
        for (int row = 0; row < links.Rows; row++)
        {
            for (int slot = 0; slot < links.Slots; slot++)
            {
                int neighbour = links.Of(row)[slot] = records.Links(row)[slot];
                if (neighbour >= 0) links.Counted[row] |= 1UL << slot;
            }

            s_courtesy.After(row);
        }

        GC.KeepAlive(graph);
        return TryKeepAll(links) ? links : null;
    }

    private static bool BeginsWith(VectorSource source, VectorSource first)
    {
        if (source.Space != first.Space || source.Count < first.Count) return false;
        Courtesy courtesy = Courtesy.Of(source.Space.Dimension);
        for (int row = 0; row < first.Count; row++)
        {
            if (source.IsAbsent(row) != first.IsAbsent(row) || !source.Row(row).SequenceEqual(first.Row(row))) return false;
            courtesy.After(row);
        }

        return true;
    }

    /// <summary>A row's parent is the first of its own neighbours that can be one, mostly its nearest; else any that links to it.</summary>
    private static bool TryKeepAll(LinkedRows links)
    {
        var orphans = new HashSet<int>();
        for (int row = 1; row < links.Rows; row++)
        {
            bool isKept = links.Counted[row] == 0; // A copy of another row has no links, and needs none.
            for (int slot = 0; slot < links.Slots && !isKept; slot++) isKept = TryKeep(links, links.Of(row)[slot], row, links.Slots / 2);
            if (!isKept) orphans.Add(row);
            s_courtesy.After(row);
        }

        for (int row = 0; row < links.Rows && orphans.Count > 0; row++)
        {
            foreach (int child in links.Of(row))
            {
                // One slot must be left to give to new rows.
                if (orphans.Contains(child) && TryKeep(links, row, child, links.Slots - 1)) orphans.Remove(child);
            }

            s_courtesy.After(row);
        }

        return orphans.Count == 0;
    }

    private static bool TryKeep(LinkedRows links, int parent, int child, int childrenMax)
    {
        if (parent < 0 || parent >= child || BitOperations.PopCount(links.Kept[parent]) >= childrenMax) return false;
        int slot = links.Of(parent).IndexOf(child);
        if (slot >= 0) links.Kept[parent] |= 1UL << slot;
        return slot >= 0;
    }
}
