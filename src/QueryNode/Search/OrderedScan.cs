using System.Collections.Immutable;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Finds the first rows of a query that has an order. In each partition, a key counts with its newest matching row (Q5), which may be in
/// any segment and may sort anywhere. A round therefore selects candidates, looks up their keys, and drops those that have a newer row.
/// Only stored duplicates of keys can make another round necessary; it continues after the last candidate.
/// </summary>
internal sealed class OrderedScan(RowOrder order, ReadView view, ISegmentSource segments, ScratchMemory memory, ReadServices node)
{
    /// <summary>Each further round selects four times as many candidates, up to this many.</summary>
    private const int RoundRowsMax = 1 << 16;

    private readonly RowOrder _order = order.ThenByKey(view.Schema.PrimaryKey.Id);

    public async Task<List<FoundRow>> FindAsync(long count, CancellationToken ct)
    {
        var rows = new List<FoundRow>();
        OrderedRow? last = null;
        for (var size = count; rows.Count < count; size = Math.Max(count, Math.Min(4 * size, RoundRowsMax)))
        {
            var candidates = await SelectAsync(size, last, ct);
            var newest = new Dictionary<RowId, FoundRow>(candidates.Length);
            Array.ForEach(candidates, candidate => KeepNewest(newest, candidate.Row));
            var hasEveryMatch = last is null && candidates.Length < size;
            if (!hasEveryMatch)
            {
                await FindNewerRowsAsync(newest, ct);
            }

            rows.AddRange(candidates.Select(c => c.Row).Where(row => newest[row.Id] == row).Take((int)(count - rows.Count)));
            if (candidates.Length < size)
            {
                break;
            }

            last = candidates[^1];
        }

        return rows;
    }

    private static void KeepNewest(Dictionary<RowId, FoundRow> newest, FoundRow row)
    {
        if (!newest.TryGetValue(row.Id, out var known) || row.LogOrder.CompareTo(known.LogOrder) > 0)
        {
            newest[row.Id] = row;
        }
    }

    private async Task<OrderedRow[]> SelectAsync(long size, OrderedRow? after, CancellationToken ct)
    {
        var all = new FirstRows(_order, view.Schema, size, after);
        await segments.VisitAsync(keys: null, (part, token) => part.RunAsync(node.Pool, isShort: false, () =>
        {
            var first = new FirstRows(_order, view.Schema, size, after);
            var visible = part.FindVisibleRows(searched: null, keys: null, wanted: size, token);
            first.Scan(visible, afterBlock: () => memory.GrowTo(all.Bytes + first.Bytes), token);
            first.CopyTexts();
            lock (all)
            {
                all.Add(first, token);
                return all.Count;
            }
        }, token), ct);

        await memory.SettleAsync(ct);
        return all.Count <= OutputColumns.FewRows ? all.Drain(ct) : await node.Pool.RunAsync(() => all.Drain(ct), ct);
    }

    private Task FindNewerRowsAsync(Dictionary<RowId, FoundRow> newest, CancellationToken ct)
    {
        ImmutableArray<PrimaryKey> keys = [.. newest.Keys.Select(id => id.Key).Distinct()];
        var known = newest.Values.Select(row => new RowAddress(row.Segment, row.Row)).ToHashSet();
        return segments.VisitAsync(keys, (part, token) => part.RunAsync(node.Pool, isShort: false, () =>
        {
            foreach (var segment in part.Segments)
            {
                var others = part.RowsOf(segment, keys, token).FindAll(row => !known.Contains(new RowAddress(segment.Id, row)));
                foreach (var row in part.FindMatches(segment, others, token))
                {
                    lock (newest)
                    {
                        KeepNewest(newest, FoundRow.Of(segment, row));
                    }
                }
            }

            return true;
        }, token), ct);
    }
}
