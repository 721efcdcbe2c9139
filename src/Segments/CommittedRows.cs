using MiniMilvus.Core.Rows;

namespace MiniMilvus.Segments;

/// <summary>Rows of a segment in memory, in tick order and without function outputs.</summary>
/// <param name="Ticks">The commit tick of each row.</param>
internal sealed record CommittedRows(RowBatch Rows, long[] Ticks)
{
    public int Count => Ticks.Length;

    public CommittedRows Take(int[] rows) => new(Rows.Take(rows), Array.ConvertAll(rows, row => Ticks[row]));

    /// <summary>Rows with equal ticks keep their order.</summary>
    public static CommittedRows Merge(IReadOnlyList<CommittedRows> parts)
    {
        var rows = Columns.ConcatVersions([.. parts.Select(part => part.Rows)]);
        var all = new CommittedRows(rows, [.. parts.SelectMany(part => part.Ticks)]);
        return all.Take([.. Enumerable.Range(0, all.Count).OrderBy(row => all.Ticks[row])]);
    }
}
