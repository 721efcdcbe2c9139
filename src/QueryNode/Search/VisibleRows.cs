using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// The rows of one segment that a read at timestamp T may return: those among the first <see cref="Rows"/> whose bit is set in
/// <see cref="Allowed"/>. A null bitmap allows all of them.
/// </summary>
internal sealed record VisibleRows(Segment Segment, int Rows, BitSet? Allowed)
{
    /// <summary>A deferred part of the filter, which a row must also pass. The other members do not apply it.</summary>
    public Func<int, bool>? Recheck { get; private init; }

    public int Count => Allowed?.Count() ?? Rows;

    public bool Contains(int row) => row < Rows && (Allowed is null || Allowed.Get(row));

    /// <summary>The first visible row at or after <paramref name="row"/>, or <see cref="int.MaxValue"/> if there is none.</summary>
    public int Next(int row) => row >= Rows ? int.MaxValue
        : Allowed is null ? row
        : Allowed.NextSet(row) is >= 0 and var next ? next : int.MaxValue;

    /// <summary>Selects the rows that were inserted at or before T, are neither expired nor deleted at T, and pass the filter.</summary>
    /// <param name="expired">Rows inserted at or before this timestamp have expired. Zero means none.</param>
    /// <param name="among">If given, only these rows are considered. They must have been inserted at or before T.</param>
    /// <param name="wanted">The number of rows that the read returns. If given, the caller must apply <see cref="Recheck"/>.</param>
    /// <param name="isInKeyOrder">If set, the caller must also apply the filter's <see cref="KeyBounds"/>.</param>
    public static VisibleRows At(Segment segment, Timestamp at, ColumnPredicate? filter, Timestamp expired = default,
        List<int>? among = null, long? wanted = null, Action<long>? onScanned = null, bool isInKeyOrder = false,
        CancellationToken ct = default)
    {
        var rows = segment.RowsAt(at);
        var allowed = among is null ? segment.InsertedAt(at) : new BitSet(rows);
        foreach (var row in CollectionsMarshal.AsSpan(among))
        {
            allowed!.Set(row, true);
        }

        if (expired > Timestamp.Zero && segment.RowsAt(expired) is > 0 and var expiredEnd)
        {
            var expiredRows = segment.InsertedAt(expired);
            if (expiredRows is null && expiredEnd >= rows)
            {
                return new VisibleRows(segment, 0, null);
            }

            allowed ??= new BitSet(rows, true);
            if (expiredRows is null)
            {
                allowed.SetRange(0, expiredEnd, false);
            }
            else
            {
                allowed.AndNot(expiredRows);
            }
        }

        allowed = segment.Deletes.Exclude(allowed, rows, at);
        if (filter is null || (isInKeyOrder && filter.KeyBounds.Others.Count == 0))
        {
            return new VisibleRows(segment, rows, allowed);
        }

        allowed = allowed?.Clone() ?? new BitSet(rows, true); // The delete mask shares its bitmap.
        var plan = new SegmentFilter(segment, seed: at.Value ^ ((ulong)segment.Id.Value << 32), ct);
        try
        {
            var recheck = isInKeyOrder
                ? plan.ApplyInKeyOrder(filter.KeyBounds, allowed, wanted ?? rows)
                : plan.Apply(filter, allowed, wanted);
            return new VisibleRows(segment, rows, allowed) { Recheck = recheck };
        }
        finally
        {
            onScanned?.Invoke(plan.RowsScanned); // A read that times out reports how far it got.
        }
    }

    /// <summary>Excludes the rows in which the given vector field is null.</summary>
    public VisibleRows With(FieldId vectors) => Segment.PresentRows(vectors, Rows) is { } present
        ? this with { Allowed = Allowed is null ? present : Allowed.Clone().And(present) }
        : this;

    /// <summary>The bitmap of <paramref name="count"/> rows starting at <paramref name="first"/>.</summary>
    public BitSet? Slice(int first, int count)
    {
        if (Allowed is null || (first == 0 && count == Allowed.Length))
        {
            return Allowed;
        }

        var bits = new BitSet(count);
        for (var row = 0; row < count; row++)
        {
            bits.Set(row, Allowed.Get(first + row));
        }

        return bits;
    }
}
