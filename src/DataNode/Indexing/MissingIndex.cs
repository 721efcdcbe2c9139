using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.Index.Formats;

namespace MiniMilvus.DataNode.Indexing;

/// <summary>An index that a flushed segment lacks.</summary>
internal sealed record MissingIndex(ChannelLease Lease, CollectionRecord Collection, SegmentRecord Segment, IndexRecord Index)
{
    public FieldSchema Field => Collection.Schema.Find(Index.Field)!;

    public IndexFormat Format => IndexFormat.Of(Field, Index)!;

    /// <summary>The index file, if only its cold index is missing.</summary>
    public SegmentIndexRecord? Moved => FindMoved(Segment, Index);

    /// <summary>
    /// The relative time and memory cost of the build: rows times dimensions. Sparse vectors and text have no dimension, so their element
    /// count is estimated as the segment's size divided by 8 bytes.
    /// </summary>
    public long EstimatedCost => Field.Dim is > 0 and var dim ? Segment.Rows * dim : 1 + (Segment.Bytes / 8);

    /// <summary>
    /// Whether a file for this index must still be built for the segment. False if the index type has no file, or if the segment is
    /// small or was written before the field was added.
    /// </summary>
    public static bool IsMissing(CollectionSchema schema, SegmentRecord segment, IndexRecord index) =>
        !segment.IsSmall && segment.Indexes.All(i => i.IndexId != index.Id)
        && schema.Find(index.Field) is { } field && field.Since <= segment.SchemaVersion && IndexFormat.Of(field, index) is not null;

    public static SegmentIndexRecord? FindMoved(SegmentRecord segment, IndexRecord index) =>
        segment.Indexes.FirstOrDefault(i => i.IndexId == index.Id && i.AwaitsCold);
}
