using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Segments;

/// <summary>Rows that a result is assembled from, by row number: a whole segment, or an excerpt of a cold one.</summary>
internal abstract class SegmentRows(SegmentId id)
{
    public SegmentId Id { get; } = id;

    public abstract Timestamp TickOf(int row);

    public abstract PrimaryKey KeyOf(int row);

    public abstract RowRun RunOf(int row);
}
