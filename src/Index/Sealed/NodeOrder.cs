using MiniMilvus.Index.Hnsw;

namespace MiniMilvus.Index.Sealed;

/// <summary>
/// Numbers the nodes of a sealed graph so that neighbors share pages, which reduces TLB misses. Small patches grow breadth-first on level
/// 0, each from the boundary of an earlier one. Duplicates come last, in row order, so that node order matches row order among equal
/// vectors.
/// </summary>
internal static class NodeOrder
{
    private const int PatchRows = 32;

    /// <summary>The row of each node.</summary>
    public static int[] RowsOf(GraphLinks links, int rows)
    {
        var duplicates = new bool[rows];
        for (int row = 0; row < rows && links.DuplicateCount > 0; row++)
        {
            if (links.NextDuplicate(row) >= 0) duplicates[links.NextDuplicate(row)] = true;
        }

        var order = new int[rows];
        var isPlaced = new bool[rows];
        var frontier = new Queue<int>();
        var patch = new Queue<int>();
        int count = 0;
        for (int first = 0; first < rows; first++)
        {
            if (isPlaced[first] || duplicates[first]) continue;
            frontier.Enqueue(first);
            while (frontier.TryDequeue(out int seed))
            {
                if (isPlaced[seed]) continue;
                patch.Enqueue(seed);
                for (int end = count + PatchRows; patch.TryDequeue(out int row);)
                {
                    if (isPlaced[row]) continue;
                    if (count >= end)
                    {
                        frontier.Enqueue(row);
                        continue;
                    }

                    isPlaced[row] = true;
                    order[count++] = row;
                    foreach (int neighbor in links.List(row, 0))
                    {
                        if (neighbor < 0) break;
                        if (!isPlaced[neighbor]) patch.Enqueue(neighbor);
                    }
                }
            }
        }

        for (int row = 0; row < rows; row++)
        {
            if (!isPlaced[row]) order[count++] = row;
        }

        return order;
    }
}
