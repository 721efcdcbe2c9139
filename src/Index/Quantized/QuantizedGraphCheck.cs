using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Validates a graph file, when it is opened or, through <see cref="GraphVerifier"/>, as it is used. Searches follow the stored node
/// numbers without bounds checks, so a corrupt file could otherwise cause out-of-bounds reads.
/// </summary>
internal static unsafe class QuantizedGraphCheck
{
    /// <summary>A megabyte of links or more.</summary>
    private const int NodesPerYield = 8192;

    public static void Check(QuantizedLayout layout, byte* start, VectorSource source)
    {
        BitSet? isDuplicate = CheckEntriesAndDuplicates(layout, start, source);
        var records = new QuantizedRecords(layout, start, layout.Rows);
        for (int node = 0; node < layout.Rows; node++)
        {
            if ((node + 1) % NodesPerYield == 0) Thread.Yield(); // After an index build, a search may be waiting for the CPU.
            CheckLinks(records, node, isDuplicate);
        }
    }

    public static void CheckLinks(in QuantizedRecords records, int node, BitSet? isDuplicate)
    {
        int* links = records.Links(node);
        for (int slot = 0; slot < records.Slots; slot++)
        {
            if (links[slot] < 0) continue;
            if (links[slot] >= records.Rows || links[slot] == node || isDuplicate?[links[slot]] == true)
                throw Layouts.Malformed($"link {slot} of node {node}", $"a graph node below {records.Rows}, or a free slot", links[slot]);
        }
    }

    /// <param name="source">Null if the duplicates' vectors were compared at an earlier load of the same file.</param>
    /// <returns>The rows that are duplicates, or null if there are none.</returns>
    public static BitSet? CheckEntriesAndDuplicates(QuantizedLayout layout, byte* start, VectorSource? source)
    {
        BitSet? isDuplicate = layout.HasDuplicates ? CheckDuplicates(layout, (int*)(start + layout.DuplicatesOffset), source) : null;
        int* entries = (int*)(start + layout.EntriesOffset);
        for (int i = 0; i < layout.Entries; i++)
        {
            Layouts.CheckRange("entry", i, 0, layout.Rows - 1, entries[i]);
            if (isDuplicate?[entries[i]] == true) throw Layouts.Malformed($"entry {i}", "a graph node", entries[i]);
        }

        return isDuplicate;
    }

    // Rows with equal vectors form a linked list (a chain). Each chain must be in ascending order, which rules out cycles. Chains must not
    // overlap, or a search could return a row twice. Their vectors must be equal, because a search computes one distance per chain.
    private static BitSet CheckDuplicates(QuantizedLayout layout, int* duplicates, VectorSource? source)
    {
        var isDuplicate = new BitSet(layout.Rows);
        for (int row = 0; row < layout.Rows; row++)
        {
            if (duplicates[row] < 0) continue;
            int next = Layouts.CheckRange("duplicate of row", row, row + 1, layout.Rows - 1, duplicates[row]);
            if (isDuplicate[next] || source?.Row(row).SequenceEqual(source.Row(next)) == false)
                throw Layouts.Malformed($"duplicate of row {row}", "a row with the same vector not chained to another", next);
            isDuplicate[next] = true;
        }

        return isDuplicate;
    }
}
