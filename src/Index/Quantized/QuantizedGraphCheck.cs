using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized;

/// <summary>Validates every index that searches use without bounds checks, so corrupt input cannot cause out-of-bounds reads.</summary>
internal static unsafe class QuantizedGraphCheck
{
    private const int NodesPerYield = 64;

    public static void Check(QuantizedLayout layout, byte* start, VectorSource source)
    {
        BitSet? copies = layout.HasDuplicates ? CheckDuplicates(layout, (int*)(start + layout.DuplicatesOffset), source) : null;
        var records = new QuantizedRecords(layout, start, layout.Rows, isGrowing: false);
        for (int node = 0; node < layout.Rows; node++)
        {
            if (node % NodesPerYield == 0) Thread.Yield(); // A search may be waiting for the CPU.
            int* links = records.Links(node);
            for (int slot = 0; slot < layout.Slots; slot++)
            {
                float* first = (float*)records.Block(node, slot / QuantizedRecords.BlockSlots) + (slot % QuantizedRecords.BlockSlots);
                // A free slot must have an infinite distance estimate.
                bool isValid = links[slot] < 0
                    ? float.IsPositiveInfinity(*first)
                    : links[slot] < layout.Rows && links[slot] != node && copies?[links[slot]] != true;
                if (!isValid)
                    throw Layouts.Malformed(
                        $"link {slot} of node {node}", $"a linked row below {layout.Rows}, or a free slot", links[slot]);
            }
        }

        int* entries = (int*)(start + layout.EntriesAt);
        for (int i = 0; i < layout.Entries; i++)
        {
            Layouts.CheckRange("entry", i, 0, layout.Rows - 1, entries[i]);
            if (copies?[entries[i]] == true) throw Layouts.Malformed($"entry {i}", "a linked row", entries[i]);
        }
    }

    // Chains must ascend (no cycles), be disjoint (no repeated results) and hold equal vectors (correct distances).
    private static BitSet CheckDuplicates(QuantizedLayout layout, int* duplicates, VectorSource source)
    {
        var copies = new BitSet(layout.Rows);
        for (int row = 0; row < layout.Rows; row++)
        {
            if (duplicates[row] < 0) continue;
            int next = Layouts.CheckRange("twin of row", row, row + 1, layout.Rows - 1, duplicates[row]);
            if (copies[next] || !source.Row(row).SequenceEqual(source.Row(next)))
                throw Layouts.Malformed($"twin of row {row}", "a row with the same vector not chained to another", next);
            copies[next] = true;
        }

        return copies;
    }
}
