using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Query;

namespace MiniMilvus.Proxy.Tests;

public sealed class ScanMergeTests
{
    [Fact]
    public void Merged_page_keeps_duplicates_and_ends_where_the_first_node_stopped()
    {
        var key = new FieldSchema { Id = new(100), Name = "id", Type = DataType.Int64, IsPrimaryKey = true };
        var collection = new CollectionRecord
        {
            Id = new(7), Database = "default", Name = "c", State = DdlState.Created, Channels = [], Partitions = [],
            Schema = new() { Name = "c", Fields = [key] }, CreatedAt = default, UpdatedAt = default,
        };
        var request = new RetrieveRequest
        {
            Collection = collection.Id, Channels = [], Point = ReadPoint.AtLeast(default),
            OutputFields = [key.Id], Limit = 3, PageBytes = 1,
        };

        var merged = Retriever.Merge(collection, request, [Page(1, 3, 3), Page(), Page(2, 9)]);
        Assert.Equal([1, 2, 3, 3], ((ScalarColumn<long>)merged.Columns[0]).Values.ToArray());

        RetrieveResult Page(params long[] keys) => new([new ScalarColumn<long>(key.Id, key.Type, keys)], keys.Length, default);
    }
}
