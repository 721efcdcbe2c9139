using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Compaction;

/// <summary>Selects the rows that survive a compaction. Holds only keys, ticks and one delete file at a time.</summary>
internal sealed class RowSelection
{
    private RowSelection(IReadOnlyList<KeptRows> inputs, Timestamp purgedUntil) => (Inputs, PurgedUntil) = (inputs, purgedUntil);

    public IReadOnlyList<KeptRows> Inputs { get; }

    /// <summary>
    /// The earliest timestamp at which the output can be read. An earlier read would miss purged rows (Q7), or see imported rows before
    /// their import completed (S12).
    /// </summary>
    public Timestamp PurgedUntil { get; }

    public int Kept => Inputs.Sum(i => i.Kept);

    /// <param name="files">The delete files to apply, all older than the retention period.</param>
    public static async ValueTask<RowSelection> CreateAsync(
        IObjectStore objects, IComputePool compute, IReadOnlyList<SegmentRecord> segments, IReadOnlyList<DeleteFileRecord> files,
        CancellationToken ct, Expiry expiry = default, Timestamp importedUntil = default)
    {
        var inputs = new List<KeptRows>(segments.Count);
        foreach (var segment in segments)
        {
            inputs.Add(await KeptRows.OpenAsync(objects, segment, ct));
        }

        var purgeTime = segments.Aggregate(importedUntil, (last, s) => Timestamp.Later(last, s.PurgedUntil));
        if (expiry.Until > Timestamp.Zero)
        {
            purgeTime = Timestamp.Later(
                purgeTime, await compute.RunAsync(
                    () => inputs.Aggregate(Timestamp.Zero, (last, input) => Timestamp.Later(last, expiry.DropExpiredRows(input))), ct));
        }

        foreach (var file in files)
        {
            var affected = inputs.Where(i => i.Kept > 0 && CompactionPlanner.Concerns(file, i.Segment)).ToList();
            if (affected.Count > 0)
            {
                var batch = await DeleteFile.ReadAsync(objects, file, ct);
                var last = await compute.RunAsync(() => affected.Max(input => input.DropDeleted(batch)), ct);
                purgeTime = Timestamp.Later(purgeTime, last);
            }
        }

        return new RowSelection(inputs, purgeTime);
    }

    /// <summary>
    /// Sorts the surviving rows by tick. Returns the sorted ticks and, for each output row, its index in the concatenation of all surviving
    /// rows. Order is null if the rows are already sorted.
    /// </summary>
    public (long[] Ticks, int[]? Order) SortByTick()
    {
        var ticks = new long[Kept];
        var at = 0;
        var isOrdered = true;
        foreach (var input in Inputs)
        {
            foreach (var row in input.Rows())
            {
                ticks[at] = (long)input.TickOf(row);
                isOrdered &= at == 0 || (ulong)ticks[at - 1] <= (ulong)ticks[at];
                at++;
            }
        }

        if (isOrdered)
        {
            return (ticks, null);
        }

        var order = new int[ticks.Length];
        for (var i = 0; i < order.Length; i++)
        {
            order[i] = i;
        }

        Array.Sort(order, (a, b) => ticks[a] != ticks[b] ? ((ulong)ticks[a]).CompareTo((ulong)ticks[b]) : a.CompareTo(b));
        return ([.. order.Select(i => ticks[i])], order);
    }
}
