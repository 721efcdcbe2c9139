using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>A copy of some rows and fields of a stored segment. It lets a read keep its hits without keeping their segments.</summary>
/// <param name="rows">The segment's row numbers, ascending.</param>
/// <param name="columns">The keys, the ticks, and then any other fields.</param>
internal sealed class Excerpt(StoredSegment stored, int[] rows, ImmutableArray<Column> columns) : SegmentRows(stored.Id)
{
    public StoredSegment Stored => stored;

    /// <summary>Whether it has the output fields of its read.</summary>
    public bool HasOutput { get; init; }

    /// <summary>Copies the keys and ticks of some rows.</summary>
    public static Excerpt Of(StoredSegment stored, SegmentRows source, IEnumerable<int> picked, CollectionSchema schema)
    {
        int[] rows = [.. picked.Distinct().Order()];
        return new Excerpt(
            stored, rows, HitColumnGather.Fields([schema.PrimaryKey.Id, FieldId.Timestamp], schema, [.. rows.Select(r => (source, r))]));
    }

    public override PrimaryKey KeyOf(int row) => RowBatch.KeyOf(columns[0], IndexOf(row));

    public override Timestamp TickOf(int row) => new((ulong)((ScalarColumn<long>)columns[1]).Values.Span[IndexOf(row)]);

    /// <summary>The run is valid for this row only.</summary>
    public override RowRun RunOf(int row) => new(columns, row - IndexOf(row), rows.Length);

    private int IndexOf(int row) => Array.BinarySearch(rows, row);
}
