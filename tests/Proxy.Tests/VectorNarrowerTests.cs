using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Tests;

public sealed class VectorNarrowerTests
{
    [Fact]
    public void Int8_vectors_enter_the_log_as_bytes()
    {
        var (key, id) = (new FieldId(100), new FieldId(101));
        var field = new FieldSchema { Id = id, Name = "v", Type = DataType.FloatVector, DeclaredType = DataType.Int8Vector, Dim = 2 };
        var schema = new CollectionSchema { Name = "c", Fields = [field] };
        var rows = new RowBatch(
            key, [new ScalarColumn<long>(key, DataType.Int64, new long[1]), new FloatVectorColumn(id, 2, new float[] { 1, -2 })]);

        var stored = VectorNarrower.Narrow(schema, rows).Find(id);

        Assert.Equal([1, 0xFE], Assert.IsType<NarrowVectorColumn>(stored).Values.ToArray());
    }
}
