using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.DataNode.Tests.Support;

namespace MiniMilvus.DataNode.Tests;

public sealed class SparseIndexTests
{
    /// <summary>A build of size zero would count as smaller than every running one, and so bypass IndexConcurrency.</summary>
    [Fact]
    public void Sparse_field_needs_an_index_file_whose_build_is_sized_by_the_segment()
    {
        var field = new FieldSchema { Id = new FieldId(200), Name = "s", Type = DataType.SparseFloatVector };
        var index = new IndexRecord { Id = 9, Name = "s", Field = field.Id, IndexType = "AUTOINDEX", Metric = MetricType.IP };
        var collection = new CollectionRecord
        {
            Id = new CollectionId(10), Database = "default", Name = "c", State = DdlState.Created, Channels = [], Partitions = [],
            Schema = World.Schema with { Fields = World.Schema.Fields.Add(field) }, CreatedAt = default, UpdatedAt = default,
        };
        var segment = new SegmentRecord
        {
            Id = new SegmentId(1), Collection = collection.Id, Partition = new PartitionId(1), State = SegmentState.Flushed,
            Channel = VChannel.Of(World.PChannel, collection.Id, 0), Rows = 100, Bytes = 80_000,
        };

        Assert.True(MissingIndex.IsMissing(collection.Schema, segment, index));
        Assert.InRange(new MissingIndex(null!, collection, segment, index).EstimatedCost, 10_000, 11_000);
    }
}
