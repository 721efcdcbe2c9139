using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.QueryNode.Sealed;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Runs a scalar query: orders the rows by primary key, keeps the newest row of each key, and applies the offset and limit. If the filter
/// lists primary keys, they are looked up directly. Otherwise a sealed segment is read in key order up to the limit, where that is cheaper
/// than sorting. All other visible rows are sorted in batches.
/// </summary>
internal sealed class SegmentRetriever(RetrieveRequest request, ReadView view, ISegmentSource segments, ReadServices node)
{
    /// <summary>A scan collects at least this many rows before it sorts them and discards those beyond the limit.</summary>
    private const int SortBatchRowsMin = 64;

    /// <summary>Visiting this many rows in key order takes as long as sorting one.</summary>
    private const int SortCostFactor = 16;

    /// <summary>A lookup of up to this many keys may run on the caller's thread.</summary>
    private const int ShortJobKeysMax = 64;

    private readonly ImmutableArray<PrimaryKey>? _keys = FilterExpression.TryGetPrimaryKeys(view.Filter, view.Schema);

    /// <summary>
    /// The number of keys to find. The newest row of a key may be in any segment, so the offset applies after merging. One key beyond the
    /// node's maximum reveals that the result would be incomplete (Q6). A paged scan instead returns the rest on its next page.
    /// </summary>
    private readonly long _keyLimit = Math.Min(
        (request.Offset + request.Limit) ?? long.MaxValue, node.Options.RetrieveRowsMax + (request.PageBytes > 0 ? 0L : 1L));

    public async Task<RetrieveResult> RunAsync(CancellationToken ct)
    {
        if (request.CountOnly)
        {
            return new RetrieveResult([], await segments.CountAsync(_keys, (part, token) => RunAsync(part, () =>
                _keys is null ? part.FindVisibleRows(token).Sum(v => (long)v.Count) : LookUp(part, token).Count, token), ct),
                view.Earliest);
        }

        var rows = new List<FoundRow>();
        await segments.VisitAsync(_keys, (part, token) => RunAsync(part, () =>
        {
            var found = _keys is null ? Scan(part, token) : LookUp(part, token);
            lock (rows)
            {
                rows.AddRange(found);
                return rows.Count > 2 * _keyLimit ? KeepSmallestKeys(rows) : 0;
            }
        }, token), ct);
        _ = rows.Count <= OutputColumns.FewRows ? KeepSmallestKeys(rows) : await node.Pool.RunAsync(() => KeepSmallestKeys(rows), ct);
        if (rows.Count > node.Options.RetrieveRowsMax)
        {
            throw MiniMilvusException.Invalid(ErrorReason.CapacityExceeded,
                $"more than {node.Options.RetrieveRowsMax} rows match (QueryNode:RetrieveRowsMax); lower the limit or narrow the filter");
        }

        rows.RemoveRange(0, (int)Math.Min(request.Offset, rows.Count));
        var columns = await new OutputColumns(request.OutputFields, view, segments, node).ReadAsync(rows, request.PageBytes, ct);
        return new RetrieveResult(columns, rows.Count, view.Earliest);
    }

    private Task<T> RunAsync<T>(ReadView part, Func<T> work, CancellationToken ct) =>
        part.RunAsync(node.Pool, _keys is { Length: <= ShortJobKeysMax } || (part.Filter is not null && part.IsShort), work, ct);

    private List<FoundRow> LookUp(ReadView part, CancellationToken ct) =>
    [
        .. part.Segments.SelectMany(segment => part.RowsOf(segment, _keys!.Value, ct), FoundRow.Of).Where(row => row.Tick > part.Expired),
    ];

    /// <summary>Returns the visible rows of the smallest <see cref="_keyLimit"/> keys, and possibly others.</summary>
    private List<FoundRow> Scan(ReadView part, CancellationToken ct)
    {
        var found = new List<FoundRow>();
        var rowsMax = Math.Max(SortBatchRowsMin, 4 * _keyLimit);
        PrimaryKey? last = null; // Once enough keys are known, no larger one is needed.
        byte[] lastText = [];
        foreach (var visible in part.FindVisibleRows(searched: null, keys: null, _keyLimit, ct))
        {
            ct.ThrowIfCancellationRequested();
            if (visible.Segment is SealedSegment segment && IsKeyOrderCheaper(visible.Count, segment.Rows, _keyLimit))
            {
                AddInKeyOrder(visible, segment, last, found);
                TrimIfFull();
                continue;
            }

            foreach (var run in visible.Segment.Runs(visible.Rows))
            {
                var keys = run.Find(view.Schema.PrimaryKey.Id)!;
                var numbers = keys is ScalarColumn<long> column ? column.Values.Span[..run.Rows] : default;
                if (last is { Text: null } bound && !numbers.ContainsAnyInRange(long.MinValue, bound.Number))
                {
                    continue;
                }

                for (var row = visible.Next(run.FirstRow); row < run.FirstRow + run.Rows; row = visible.Next(row + 1))
                {
                    var isNeeded = last is null || (numbers.IsEmpty
                        ? keys.BytesAt(row - run.FirstRow).Span.SequenceCompareTo(lastText) <= 0
                        : numbers[row - run.FirstRow] <= last.Value.Number);
                    if (isNeeded && visible.Recheck?.Invoke(row) != false)
                    {
                        found.Add(FoundRow.Of(visible.Segment, row));
                        TrimIfFull();
                    }
                }
            }
        }

        return found;

        void TrimIfFull()
        {
            if (found.Count >= rowsMax)
            {
                last = KeepSmallestKeys(found) == _keyLimit ? found[^1].Key : null;
                lastText = Encoding.UTF8.GetBytes(last?.Text ?? "");
                rowsMax = Math.Max(rowsMax, 2L * found.Count);
            }
        }
    }

    /// <summary>Whether walking the key index finds the first keys faster than sorting the visible rows.</summary>
    internal static bool IsKeyOrderCheaper(long visible, int rows, long keyLimit) =>
        rows * Math.Min(keyLimit, visible) < SortCostFactor * visible * visible;

    /// <summary>Sorts the rows and keeps the smallest keys, each with its newest row or, in a paged scan, with all its rows.</summary>
    /// <returns>The number of keys kept.</returns>
    private int KeepSmallestKeys(List<FoundRow> found)
    {
        found.Sort(static (a, b) => a.Key.CompareTo(b.Key) is not 0 and var byKey ? byKey : a.LogOrder.CompareTo(b.LogOrder));
        var (kept, keys) = (0, 0);
        for (var i = 0; i < found.Count && keys < _keyLimit; i++)
        {
            var isNewest = i + 1 == found.Count || found[i].Key != found[i + 1].Key;
            keys += isNewest ? 1 : 0;
            if (isNewest || request.PageBytes > 0)
            {
                found[kept++] = found[i];
            }
        }

        found.RemoveRange(kept, found.Count - kept);
        return keys;
    }

    private void AddInKeyOrder(VisibleRows visible, SealedSegment segment, PrimaryKey? until, List<FoundRow> found)
    {
        long keys = 0;
        PrimaryKey? last = null;
        foreach (var row in segment.Keys.Order)
        {
            if (!visible.Contains(row) || visible.Recheck?.Invoke(row) == false)
            {
                continue;
            }

            var key = segment.KeyOf(row);
            keys += key == last ? 0 : 1;
            last = key;
            if (keys > _keyLimit || (until is { } upperBound && key.CompareTo(upperBound) > 0))
            {
                return;
            }

            found.Add(FoundRow.Of(segment, row));
        }
    }
}
