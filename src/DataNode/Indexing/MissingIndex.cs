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

    /// <summary>
    /// Rows times dimensions, as an estimate of the build's time and memory. Sparse vectors and text have no dimension, so the segment's
    /// size is used, at 8 bytes per element.
    /// </summary>
    public long Values => Field.Dim is > 0 and var dim ? Segment.Rows * dim : 1 + (Segment.Bytes / 8);

    /// <summary>Whether the index needs a file that the segment lacks. A segment that is older than the field gets none.</summary>
    public static bool IsMissing(CollectionSchema schema, SegmentRecord segment, IndexRecord index) =>
        segment.Indexes.All(i => i.IndexId != index.Id)
        && schema.Find(index.Field) is { } field && field.Since <= segment.SchemaVersion && IndexFormat.Of(field, index) is not null;
}
