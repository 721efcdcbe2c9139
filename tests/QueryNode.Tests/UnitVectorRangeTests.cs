using System.Numerics.Tensors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Tests;

public sealed class UnitVectorRangeTests
{
    [Fact]
    public async Task Inner_product_of_a_unit_vector_with_itself_is_in_the_range_up_to_one_and_not_in_the_next()
    {
        long[] keys = [.. Enumerable.Range(0, 300).Select(key => (long)key)];
        float[] units = [.. keys.Select(key => World.VectorOf(key)).SelectMany(v => v.Select(x => x / TensorPrimitives.Norm(v)))];
        var vectors = new FloatVectorColumn(World.Vector, World.Dim, units);
        await using var world = await World.ReadyAsync();
        world.Insert(10, new RowBatch(World.Id, World.Rows(keys).Columns.SetItem(2, vectors)));

        var upToOne = await world.SearchAsync(10, units, 1,
            change: r => r with { Metric = MetricType.IP, Options = new() { Radius = 0.8f, RangeFilter = 1 } });
        var above = await world.SearchAsync(10, units, 1,
            change: r => r with { Metric = MetricType.IP, Options = new() { Radius = 1, RangeFilter = 2 } });

        Assert.Equal(keys, World.Keys(upToOne.Keys));
        Assert.Equal(1, upToOne.Scores.Max());
        Assert.Empty(above.Scores);
    }
}
