using System.Collections.Immutable;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Query;

/// <summary>
/// Where a row is stored. Rows are immutable and numbered in log order, so an address means the same row on every replica and after a
/// flush, until a compaction replaces the segment. Unlike a primary key, it is unique and needs no lookup.
/// </summary>
internal readonly record struct RowAddress(SegmentId Segment, int Row)
{
    /// <summary>A read returns addresses as these Int64 output fields.</summary>
    public static readonly FieldId SegmentField = new(98), RowField = new(99);

    public static RowAddress[] AllOf(ImmutableArray<Column> columns)
    {
        var segments = ((ScalarColumn<long>)columns.First(c => c.Field == SegmentField)).Values;
        var rows = ((ScalarColumn<long>)columns.First(c => c.Field == RowField)).Values;
        var addresses = new RowAddress[rows.Length];
        for (var i = 0; i < addresses.Length; i++)
        {
            addresses[i] = new RowAddress(new SegmentId(segments.Span[i]), (int)rows.Span[i]);
        }

        return addresses;
    }
}
