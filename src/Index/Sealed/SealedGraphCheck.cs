using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Sealed;

/// <summary>
/// Validates a graph file when it is opened. Searches follow the stored node numbers without bounds checks, so a corrupt file could
/// otherwise cause out-of-bounds reads.
/// </summary>
internal static unsafe class SealedGraphCheck
{
    /// <summary>Validates the sizes of the upper levels and returns a pointer to each, starting with level 1.</summary>
    public static int*[] Levels(GraphLayout layout, byte* start)
    {
        if (layout.UpperBytes < 4L * layout.Levels)
            throw Layouts.Malformed("upper bytes", $"{4 * layout.Levels} or more", layout.UpperBytes);
        var levels = new int*[layout.Levels];
        int* counts = (int*)(start + layout.UpperOffset);
        long at = layout.Levels, ints = layout.UpperBytes / sizeof(int);
        for (int level = 1; level <= layout.Levels; level++)
        {
            Layouts.CheckRange($"rows of level {level}", 1, level == 1 ? layout.Rows : counts[level - 2], counts[level - 1]);
            levels[level - 1] = counts + at;
            at += (long)counts[level - 1] * layout.UpperInts;
            if (at > ints) throw Layouts.Malformed("upper bytes", $"{4 * at} or more", layout.UpperBytes);
        }

        return at * sizeof(int) == layout.UpperBytes ? levels : throw Layouts.Malformed("upper bytes", at * sizeof(int), layout.UpperBytes);
    }

    /// <param name="blocks">If given, records are not read. The result then verifies and validates each one at its first use.</param>
    public static RowVerifier? Check(GraphLayout layout, GraphView view, VectorSource source, BlockVerifier? blocks)
    {
        int rows = layout.Rows;
        int* counts = (int*)(view.Records - GraphLayout.RecordsOffset + layout.UpperOffset);
        if (rows == 0)
        {
            Layouts.CheckRange("entry", -1, -1, layout.Entry);
            return null;
        }

        Layouts.CheckRange("entry", 0, (layout.Levels == 0 ? rows : counts[layout.Levels - 1]) - 1, layout.Entry);
        var seen = new BitSet(rows);
        for (int node = 0; node < rows; node++)
        {
            int row = Layouts.CheckRange("row of node", node, 0, rows - 1, view.RowOf[node]);
            if (seen[row]) throw Layouts.Malformed($"row of node {node}", "each row once", $"row {row} again");
            seen[row] = true;
        }

        for (int level = 1; level <= layout.Levels; level++)
        {
            int below = level == 1 ? rows : counts[level - 2];
            for (int index = 0; index < counts[level - 1]; index++)
            {
                int* record = view.Upper(level, index);
                Layouts.CheckRange($"node at index {index} of level {level}", 0, rows - 1, record[0]);
                Layouts.CheckRange($"downward link at index {index} of level {level}", 0, below - 1, record[1]);
                int belowNode = level == 1 ? record[1] : view.Upper(level - 1, record[1])[0];
                Layouts.CheckRange($"node below index {index} of level {level}", record[0], record[0], belowNode);
                CheckLinks(record + 2, layout.M, index, counts[level - 1], level);
            }
        }

        // An earlier load of an unverified file has compared the vectors of its duplicates.
        BitSet? chained = layout.HasDuplicates ? CheckDuplicates(layout, view, counts, blocks is null ? source : null) : null;
        for (int node = 0; node < rows && blocks is null; node++) CheckRecord(view, node, rows, chained);
        return blocks is null ? null : new RowVerifier(new bool[rows], node =>
        {
            blocks.Verify(new ReadOnlySpan<byte>(view.Records + (node * view.RecordBytes), (int)view.RecordBytes));
            blocks.Validate(() => CheckRecord(view, node, rows, chained));
            return node..(node + 1);
        });
    }

    private static void CheckRecord(in GraphView view, int node, int rows, BitSet? chained)
    {
        int* links = view.Links(node);
        CheckLinks(links, 2 * view.M, node, rows, 0);
        for (int i = 0; chained is not null && i < 2 * view.M && links[i] >= 0; i++)
        {
            if (chained[links[i]]) throw Layouts.Malformed($"link {i} of node {node}", "a node not chained to another", links[i]);
        }
    }

    private static void CheckLinks(int* links, int slots, int self, int end, int level)
    {
        for (int i = 0; i < slots && links[i] >= 0; i++)
        {
            if (links[i] >= end || links[i] == self)
                throw Layouts.Malformed($"link {i} of {self} on level {level}", $"another node below {end}", links[i]);
        }
    }

    // Rows with equal vectors form a linked list (a chain). Each chain must be in ascending order, which rules out cycles. Chains must not
    // overlap, or a search could return a row twice. Their vectors must be equal, because a search computes one distance per chain.
    private static BitSet CheckDuplicates(GraphLayout layout, in GraphView view, int* counts, VectorSource? source)
    {
        int rows = layout.Rows;
        var chained = new BitSet(rows);
        for (int node = 0; node < rows; node++)
        {
            int next = view.Duplicates[node];
            if (next < 0) continue;
            Layouts.CheckRange("duplicate of node", node, node + 1, rows - 1, next);
            if (chained[next] || source?.Row(view.RowOf[node]).SequenceEqual(source.Row(view.RowOf[next])) == false)
                throw Layouts.Malformed($"duplicate of node {node}", "a node with the same vector not chained to another", next);
            chained[next] = true;
        }

        // A search must not start at a duplicate, because its chain would return it a second time.
        if (layout.Levels == 0 && chained[layout.Entry]) throw Layouts.Malformed("entry", "a node not chained to another", layout.Entry);
        for (int level = 1; level <= layout.Levels; level++)
        {
            for (int index = 0; index < counts[level - 1]; index++)
            {
                int node = view.Upper(level, index)[0];
                if (chained[node]) throw Layouts.Malformed($"node at index {index} of level {level}", "one not chained to another", node);
            }
        }

        return chained;
    }
}
