using MiniMilvus.Core.Rows;
using MiniMilvus.Segments;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>Merges one field of a compaction's inputs. Numbers are copied; other values are referenced in place.</summary>
internal static class ColumnMerge
{
    /// <param name="parts">The field's column in each input.</param>
    /// <param name="kept">The surviving rows of each input, ascending.</param>
    /// <param name="order">For each output row, its index in the concatenation of all surviving rows. Null keeps the input order.</param>
    public static EncodedColumn Merge(IReadOnlyList<Column> parts, IReadOnlyList<int[]> kept, int[]? order)
    {
        if (EncodedColumn.IsGathered(parts[0]))
        {
            return EncodedColumn.Gather(BuildRowRanges(parts, kept, order));
        }

        Column[] filtered = [.. parts.Select((part, i) => kept[i].Length == part.Count ? part : part.Take(kept[i]))];
        return order is null ? EncodedColumn.Concat(filtered) : EncodedColumn.Of(Columns.Concat(filtered).Take(order));
    }

    private static List<RowRange> BuildRowRanges(IReadOnlyList<Column> parts, IReadOnlyList<int[]> kept, int[]? order)
    {
        var starts = new int[parts.Count + 1];
        for (var i = 0; i < parts.Count; i++)
        {
            starts[i + 1] = starts[i] + kept[i].Length;
        }

        var ranges = new List<RowRange>();
        for (var outputRow = 0; outputRow < starts[^1]; outputRow++)
        {
            var position = order?[outputRow] ?? outputRow;
            var part = 0;
            while (position >= starts[part + 1])
            {
                part++;
            }

            var row = kept[part][position - starts[part]];
            if (ranges is [.., var last] && last.Column == parts[part] && last.First + last.Count == row)
            {
                ranges[^1] = last with { Count = last.Count + 1 };
            }
            else
            {
                ranges.Add(new RowRange(parts[part], row, 1));
            }
        }

        return ranges;
    }
}
