using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Runs a scalar query: orders the rows by primary key, keeps the newest row of each key in each partition, and applies the offset and
/// limit. If the filter lists a few primary keys, they are looked up directly. Otherwise the segments are merged in key order, from the
/// filter's lower bound up to the limit. <see cref="OrderedScan"/> finds the rows of a query that has another order.
/// </summary>
internal sealed class SegmentRetriever(RetrieveRequest request, ReadView view, ISegmentSource segments, ReadServices node)
{
    /// <summary>Visiting this many rows in key order takes as long as sorting one.</summary>
    private const int SortCostFactor = 16;

    /// <summary>A lookup of up to this many keys may run on the caller's thread.</summary>
    private const int ShortJobKeysMax = 64;

    /// <summary>Looking up a key on its own, instead of in a batch, takes as long as preparing the bitmaps of this many rows.</summary>
    private const int BitmapRowsPerKey = 256;

    /// <summary>A <see cref="FoundRow"/>, in the list of a scan and in that of all scans.</summary>
    private const int FoundRowBytes = 112;

    private readonly ScratchMemory _memory = new(node.Messages.Current);
    private readonly ImmutableArray<PrimaryKey>? _keys = FewKeysOf(view);
    private readonly bool _isOnlyKeys = view.Filter is not AndFilter;

    /// <summary>
    /// The number of keys to find. The newest row of a key may be in any segment, so the offset applies after merging. One key beyond the
    /// node's maximum reveals that the result would be incomplete (Q6). A paged scan instead returns the rest on its next page.
    /// </summary>
    private readonly long _keyLimit = Math.Min(
        long.CreateSaturating((Int128)request.Offset + (request.Limit ?? long.MaxValue)),
        node.Options.RetrieveRowsMax + (request.PageBytes > 0 ? 0L : 1L));

    public async Task<RetrieveResult> RunAsync(CancellationToken ct)
    {
        if (request.CountOnly)
        {
            return new RetrieveResult([], await segments.CountAsync(_keys, (part, token) => RunAsync(part, () =>
                _keys is null ? part.FindVisibleRows(token).Sum(v => (long)v.Count)
                    : part.Segments.Sum(segment => (long)LookUp(part, segment, token).Count), token), ct),
                view.Earliest);
        }

        var rows = await (request.Order is { } order
            ? new OrderedScan(order, view, segments, _memory, node).FindAsync(_keyLimit, ct)
            : FindInKeyOrderAsync(ct));
        if (request.PageBytes == 0 && rows.Count > _keyLimit)
        {
            rows.RemoveRange((int)_keyLimit, rows.Count - (int)_keyLimit); // Partitions share some of the keys.
        }

        if (rows.Count > node.Options.RetrieveRowsMax)
        {
            throw MiniMilvusException.Invalid(ErrorReason.CapacityExceeded,
                $"more than {node.Options.RetrieveRowsMax} rows match (QueryNode:RetrieveRowsMax); lower the limit or narrow the filter");
        }

        rows.RemoveRange(0, (int)Math.Min(request.Offset, rows.Count));
        var columns = await new OutputColumns(request.OutputFields, view, segments, node).ReadAsync(rows, request.PageBytes, ct);
        _memory.Release();
        return new RetrieveResult(columns, rows.Count, view.Earliest);
    }

    private async Task<List<FoundRow>> FindInKeyOrderAsync(CancellationToken ct)
    {
        var (rows, isSorted) = (new List<FoundRow>(), false);
        await segments.VisitAsync(_keys, (part, token) => RunAsync(part, () =>
        {
            var found = _keys is null ? Scan(part, token)
                : [.. part.Segments.SelectMany(segment => LookUp(part, segment, token), FoundRow.Of)];
            lock (rows)
            {
                isSorted = _keys is null && rows.Count == 0 && request.PageBytes == 0; // Then the scan's result is final.
                _memory.GrowTo((long)FoundRowBytes * (rows.Count + found.Count));
                rows.AddRange(found);
                return rows.Count > 2 * _keyLimit ? KeepSmallestKeys(rows) : 0;
            }
        }, token), ct);
        await _memory.SettleAsync(ct);
        if (!isSorted)
        {
            _ = rows.Count <= OutputColumns.FewRows ? KeepSmallestKeys(rows) : await node.Pool.RunAsync(() => KeepSmallestKeys(rows), ct);
        }

        return rows;
    }

    private Task<T> RunAsync<T>(ReadView part, Func<T> work, CancellationToken ct) =>
        part.RunAsync(
            node.Pool, (_isOnlyKeys && _keys is { Length: <= ShortJobKeysMax }) || (part.Filter is not null && part.IsShort), work, ct);

    /// <summary>Null without a list of keys, and for a long one: the filter looks that up in a batch, which yields a bitmap.</summary>
    private static ImmutableArray<PrimaryKey>? FewKeysOf(ReadView view) =>
        PrimaryKeyFilter.TryGetCandidates(view.Filter, view.Schema) is { } keys
        && (keys.Length <= ShortJobKeysMax || (long)keys.Length * view.Segments.Length * BitmapRowsPerKey < view.Rows)
            ? keys
            : null;

    private List<int> LookUp(ReadView part, Segment segment, CancellationToken ct)
    {
        var rows = part.RowsOf(segment, _keys!.Value, ct);
        return _isOnlyKeys ? rows.FindAll(row => segment.TickOf(row) > part.Expired) : part.FindMatches(segment, rows, ct);
    }

    /// <summary>Returns the smallest <see cref="_keyLimit"/> keys, with the rows that <see cref="KeepSmallestKeys"/> keeps.</summary>
    private List<FoundRow> Scan(ReadView part, CancellationToken ct)
    {
        var cursors = new PriorityQueue<KeyCursor, EncodedKey>(OpenCursors(part, ct).Where(c => c.MoveNext()).Select(c => (c, c.Key)));
        var (found, keys, last) = (new List<FoundRow>(), 0L, default(EncodedKey));
        var visited = 0L;
        for (; !ct.IsCancellationRequested && cursors.TryPeek(out var cursor, out var key); visited++)
        {
            var isNewKey = keys == 0 || key.CompareTo(last) != 0;
            if (isNewKey && keys == _keyLimit)
            {
                break;
            }

            if (cursor.Visible.Recheck?.Invoke(cursor.Row) != false)
            {
                if (found.Count == found.Capacity)
                {
                    _memory.GrowTo(2L * FoundRowBytes * found.Count); // The list is about to double.
                }

                var row = FoundRow.Of(cursor.Visible.Segment, cursor.Row);
                (keys, last) = (isNewKey ? keys + 1 : keys, key);
                if (isNewKey || request.PageBytes > 0)
                {
                    found.Add(row);
                }
                else
                {
                    AddRowOfLastKey(found, row);
                }
            }

            _ = cursor.MoveNext() ? cursors.DequeueEnqueue(cursor, cursor.Key) : cursors.Dequeue();
        }

        part.Profile?.AddSearchedRows(visited);
        ct.ThrowIfCancellationRequested();
        return found;
    }

    /// <summary>Keeps the rows of the key in the order of their partitions, and in each only the newest.</summary>
    private static void AddRowOfLastKey(List<FoundRow> found, FoundRow row)
    {
        var before = found.FindLastIndex(other => other.Id.CompareTo(row.Id) <= 0);
        if (before < 0 || found[before].Id != row.Id)
        {
            found.Insert(before + 1, row);
        }
        else if (row.LogOrder.CompareTo(found[before].LogOrder) > 0)
        {
            found[before] = row;
        }
    }

    private IEnumerable<KeyCursor> OpenCursors(ReadView part, CancellationToken ct)
    {
        var allRows = Math.Max(1, part.Segments.Sum(s => (long)s.Rows));
        foreach (var segment in part.Segments)
        {
            var share = 1 + (_keyLimit * segment.Rows / allRows); // The rows that it is expected to contribute.
            var visible = part.FindRowsForKeyOrder(segment, share, ct);
            var usesKeyOrder = IsKeyOrderCheaper(visible.Count, segment.Rows, share);
            foreach (var run in segment.Runs(visible.Rows).Where(r => visible.Allowed?.Count(r.FirstRow, r.Rows) != 0))
            {
                ct.ThrowIfCancellationRequested();
                var keys = run.Find(view.Schema.PrimaryKey.Id)!;
                var order = usesKeyOrder ? segment.KeyOrderOf(run.FirstRow, keys) : SortVisibleRows(visible, run, keys);
                yield return new KeyCursor(visible, run.FirstRow, keys, order, part.KeyBounds);
            }
        }
    }

    private static int[] SortVisibleRows(VisibleRows visible, RowRun run, Column keys)
    {
        var rows = new int[visible.Allowed?.Count(run.FirstRow, run.Rows) ?? run.Rows];
        for (int i = 0, row = run.FirstRow; i < rows.Length; i++, row++)
        {
            rows[i] = (row = visible.Next(row)) - run.FirstRow;
        }

        KeySort.Sort(keys, rows);
        return rows;
    }

    /// <summary>Whether walking the key index finds the first keys faster than sorting the visible rows.</summary>
    internal static bool IsKeyOrderCheaper(long visible, int rows, long keyLimit) =>
        rows * Math.Min(keyLimit, visible) < SortCostFactor * visible * visible;

    /// <summary>Sorts the rows and keeps the smallest keys, with the newest row of each partition or, in a paged scan, all rows.</summary>
    /// <returns>The number of keys kept.</returns>
    private int KeepSmallestKeys(List<FoundRow> found)
    {
        var isPaged = request.PageBytes > 0;
        found.Sort((a, b) =>
        {
            var order = isPaged ? a.Key.CompareTo(b.Key) : a.Id.CompareTo(b.Id);
            return order != 0 ? order : a.LogOrder.CompareTo(b.LogOrder);
        });
        var (kept, keys) = (0, 0);
        for (var i = 0; i < found.Count && keys < _keyLimit; i++)
        {
            var isLastOfKey = i + 1 == found.Count || found[i].Key != found[i + 1].Key;
            keys += isLastOfKey ? 1 : 0;
            if (isLastOfKey || isPaged || found[i].Partition != found[i + 1].Partition)
            {
                found[kept++] = found[i];
            }
        }

        found.RemoveRange(kept, found.Count - kept);
        return keys;
    }
}
