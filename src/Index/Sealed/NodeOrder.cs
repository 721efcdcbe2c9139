using MiniMilvus.Index.Hnsw;

namespace MiniMilvus.Index.Sealed;

/// <summary>
/// Numbers the nodes of a sealed graph so that neighbors share memory pages, which reduces TLB misses. A breadth-first search of level 0
/// assigns consecutive numbers to a cluster of up to 32 nodes. The unnumbered neighbors of that cluster then start further clusters. Rows
/// that duplicate another row's vector come last, in row order, so that equal vectors sort the same by node as by row.
/// </summary>
internal static class NodeOrder
{
    private const int ClusterRows = 32;

    /// <summary>The row of each node.</summary>
    public static int[] RowsOf(GraphLinks links, int rows)
    {
        var isDuplicate = new bool[rows];
        for (int row = 0; row < rows && links.DuplicateCount > 0; row++)
        {
            if (links.NextDuplicate(row) >= 0) isDuplicate[links.NextDuplicate(row)] = true;
        }

        var order = new int[rows];
        var isNumbered = new bool[rows];
        var frontier = new Queue<int>();
        var cluster = new Queue<int>();
        int count = 0;
        for (int first = 0; first < rows; first++)
        {
            if (isNumbered[first] || isDuplicate[first]) continue;
            frontier.Enqueue(first);
            while (frontier.TryDequeue(out int seed))
            {
                if (isNumbered[seed]) continue;
                cluster.Enqueue(seed);
                for (int end = count + ClusterRows; cluster.TryDequeue(out int row);)
                {
                    if (isNumbered[row]) continue;
                    if (count >= end)
                    {
                        frontier.Enqueue(row);
                        continue;
                    }

                    isNumbered[row] = true;
                    order[count++] = row;
                    foreach (int neighbor in links.List(row, 0))
                    {
                        if (neighbor < 0) break;
                        if (!isNumbered[neighbor]) cluster.Enqueue(neighbor);
                    }
                }
            }
        }

        for (int row = 0; row < rows; row++)
        {
            if (!isNumbered[row]) order[count++] = row;
        }

        return order;
    }
}
