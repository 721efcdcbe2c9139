using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

internal readonly record struct FoundRow(SegmentRows Segment, int Row, PrimaryKey Key);

/// <summary>
/// A scalar query over the segments of a read: rows in key order, each key once (the newest row), then offset and limit. Filters that name
/// their keys look rows up; a sealed segment gives its rows in key order and stops when it has enough; of growing ones no more are kept
/// than are asked for.
/// </summary>
internal sealed class SegmentRetriever(
    ReadView view, RetrieveRequest request, QueryNodeOptions options, IComputePool pool, MessageRoom room, CancellationToken ct)
{
    /// <summary>Fewer rows than this are not worth being cut.</summary>
    private const int KeptRowsMin = 65_536;

    /// <summary>To look at so many rows in key order takes as long as to sort one.</summary>
    private const int RowsPerSorted = 16;

    /// <summary>So many keys are soon looked up.</summary>
    private const int FewKeys = 64;

    private readonly AnswerSize _size = new(request.OutputFields, view.Schema, options);

    /// <summary>The number of keys to find. The newest row of a key may be in any segment, so the offset applies after merging.</summary>
    public long End =>
        request.Limit is { } limit ? Math.Min(request.Offset + limit, options.RetrieveRowsMax) : options.RetrieveRowsMax + 1L;

    public async Task<RetrieveResult> RunAsync()
    {
        var keys = FilterExpression.TryGetPrimaryKeys(view.Filter, view.Schema);
        var isShort = keys is { Length: <= FewKeys } || (view.Filter is not null && view.IsShort);
        var (rows, bytes, whole) = await (isShort ? view.RunShortAsync(pool, () => Find(keys), ct)
            : view.RunAsync(pool, () => Find(keys), ct));
        return whole ?? await GatherAsync(rows, bytes);
    }

    public long Count(ImmutableArray<PrimaryKey>? keys) =>
        keys is { } named ? LookUp(named).Count : view.FindVisibleRows(ct).Sum(c => (long)c.Count);

    public List<FoundRow> FindFirst(ImmutableArray<PrimaryKey>? keys) => KeepFirst(keys is { } some ? LookUp(some) : Scan(End));

    public List<FoundRow> KeepFirst(List<FoundRow> found)
    {
        KeepFirst(found, End);
        return found.Count <= options.RetrieveRowsMax ? found : throw MiniMilvusException.Invalid(
            ErrorReason.CapacityExceeded, $"query: expected at most {options.RetrieveRowsMax} rows, found more; add a limit or a filter");
    }

    public List<(SegmentRows Segment, int Row)> Page(List<FoundRow> first) =>
        [.. first.Skip((int)Math.Min(request.Offset, first.Count)).Select(f => (f.Segment, f.Row))];

    /// <summary>Applies <see cref="RetrieveRequest.PageBytes"/>. The rows must have their output fields.</summary>
    public List<(SegmentRows Segment, int Row)> Cut(List<(SegmentRows Segment, int Row)> rows)
    {
        var bytes = 0L;
        for (var i = 1; request.PageBytes > 0 && i < rows.Count; i++)
        {
            bytes += _size.Of([rows[i - 1]]);
            if (bytes >= request.PageBytes && KeyAt(i) != KeyAt(i - 1))
            {
                return rows[..i];
            }
        }

        return rows;

        PrimaryKey KeyAt(int i) => rows[i].Segment.KeyOf(rows[i].Row);
    }

    public async Task<RetrieveResult> GatherAsync(List<(SegmentRows Segment, int Row)> rows, long? bytes = null)
    {
        await room.EnterAsync(bytes ?? _size.Of(rows), ct);
        return await view.RunAsync(pool, () => Gather(rows), ct);
    }

    /// <returns>The rows, the answer's size, and all of it when it is small.</returns>
    private (List<(SegmentRows Segment, int Row)> Rows, long Bytes, RetrieveResult? Whole) Find(ImmutableArray<PrimaryKey>? keys)
    {
        if (request.CountOnly)
        {
            return ([], 0, new RetrieveResult([], Count(keys), view.At));
        }

        var rows = Cut(Page(FindFirst(keys)));
        _size.Check(rows.Count);
        var bytes = _size.Of(rows);
        return (rows, bytes, bytes <= MessageRoom.SmallBytes ? Gather(rows) : null);
    }

    private RetrieveResult Gather(List<(SegmentRows Segment, int Row)> rows) =>
        new(HitColumnGather.Fields(request.OutputFields, view.Schema, rows), rows.Count, view.At);

    private List<FoundRow> LookUp(ImmutableArray<PrimaryKey> keys)
    {
        var found = new List<FoundRow>();
        var rows = new List<int>();
        foreach (var segment in view.Segments)
        {
            foreach (var key in keys)
            {
                ct.ThrowIfCancellationRequested();
                rows.Clear();
                segment.FindKey(key, view.At.Plus(1), view.At, rows);
                found.AddRange(rows.Where(row => segment.TickOf(row) > view.Expired).Select(row => new FoundRow(segment, row, key)));
            }
        }

        return found;
    }

    /// <summary>At least the first <paramref name="end"/> keys of each segment.</summary>
    private List<FoundRow> Scan(long end)
    {
        var found = new List<FoundRow>();
        var rowsMax = Math.Max(KeptRowsMin, 4 * end);
        PrimaryKey? last = null; // of those kept, once there are enough: whatever lies behind is not among the first
        foreach (var visible in view.FindVisibleRows(ct))
        {
            ct.ThrowIfCancellationRequested();
            if (visible.Segment is SealedSegment segment && IsOrderShorter(visible.Count, segment.Rows, end))
            {
                AddOrdered(visible, segment, end, last, found);
                Reduce();
                continue;
            }

            for (var row = visible.Next(0); row < visible.Rows; row = visible.Next(row + 1))
            {
                if (visible.Segment.KeyOf(row) is var key && !(last is { } worst && key.CompareTo(worst) > 0))
                {
                    found.Add(new FoundRow(visible.Segment, row, key));
                    Reduce();
                }
            }
        }

        return found;

        void Reduce()
        {
            if (found.Count >= rowsMax)
            {
                last = KeepFirst(found, end) == end ? found[^1].Key : null;
                rowsMax = Math.Max(rowsMax, 2L * found.Count);
            }
        }
    }

    /// <summary>Whether the first keys are found sooner in the order of all rows than by sorting those that are visible.</summary>
    internal static bool IsOrderShorter(long visible, int rows, long end) =>
        rows * Math.Min(end, visible) < RowsPerSorted * visible * visible;

    /// <summary>Sorts the rows and keeps the first keys, each with its newest row or, in a scan, with all rows.</summary>
    /// <returns>The number of keys kept.</returns>
    private int KeepFirst(List<FoundRow> found, long end)
    {
        found.Sort(static (a, b) =>
        {
            var byKey = a.Key.CompareTo(b.Key);
            return byKey != 0 ? byKey : LogOrder(a).CompareTo(LogOrder(b));
        });
        var (kept, keys) = (0, 0);
        for (var i = 0; i < found.Count && keys < end; i++)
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

        // Rows of one insert share a tick, and a restore puts rows of many inserts into one.
        static (Timestamp, long, int) LogOrder(FoundRow row) => (row.Segment.TickOf(row.Row), row.Segment.Id.Value, row.Row);
    }

    private static void AddOrdered(VisibleRows visible, SealedSegment segment, long end, PrimaryKey? until, List<FoundRow> found)
    {
        long keys = 0;
        PrimaryKey? last = null;
        foreach (var row in segment.Keys.Order)
        {
            if (!visible.Contains(row))
            {
                continue;
            }

            var key = segment.KeyOf(row);
            keys += key == last ? 0 : 1;
            last = key;
            if (keys > end || (until is { } behind && key.CompareTo(behind) > 0))
            {
                return;
            }

            found.Add(new FoundRow(segment, row, key));
        }
    }
}
