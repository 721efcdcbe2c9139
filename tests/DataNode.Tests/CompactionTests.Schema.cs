using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Tests;

public sealed partial class CompactionTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Rows_that_predate_a_field_are_null_after_compaction_and_repair(bool newerAreDeleted, bool isRepaired)
    {
        var (added, vectors) = (new FieldId(200), new FieldId(201));
        await using var world = Compacting(Eager);
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(Collection.Value);
        var older = await world.CreateSegmentAsync(shard);
        world.Log.Append(shard, World.Insert(shard, older, 1, 2));
        var newer = await world.CreateSegmentAsync(shard, schemaVersion: 2);
        var insert = World.Insert(shard, newer, 3, 4);
        world.Log.Append(shard, insert with
        {
            SchemaVersion = 2,
            Rows = new RowBatch(insert.Rows.PrimaryKeyColumn.Field,
            [
                .. insert.Rows.Columns, new ScalarColumn<long>(added, DataType.Int64, new long[] { 30, 40 }),
                new FloatVectorColumn(vectors, 2, new float[] { 3, 0, 4, 0 }),
            ]),
        });
        if (newerAreDeleted)
        {
            world.Log.Append(shard, World.Delete(shard, 3, 4));
        }

        await world.ManualFlushAsync(shard, older, newer);
        var output = Assert.Single(Flushed(await world.UntilAsync(s => Flushed(s).Count == 1 && Flushed(s)[0].CompactedFrom.Length > 1)));
        if (isRepaired)
        {
            var damaged = output with { IsDamaged = true };
            await world.Coordinator.PutAsync(CatalogKeys.Segment(Collection, output.Id), CatalogCodec.Encode(damaged));
            output = Flushed(await world.UntilAsync(s => Flushed(s)[0].ManifestPath != damaged.ManifestPath))[0];
        }

        var rows = await (await SegmentReader.OpenAsync(world.Objects, output.ManifestPath, default)).ReadRowsAsync(default);
        Assert.Equal(2, output.SchemaVersion);
        var values = Enumerable.Range(0, rows.Count).Select(i => (rows.KeyAt(i).Number, rows.Find(added)!.TextAt(i)));
        Assert.Equal(newerAreDeleted ? [(1, "null"), (2, "null")] : [(1, "null"), (2, "null"), (3, "30"), (4, "40")], values);
        var floats = Assert.IsType<FloatVectorColumn>(rows.Find(vectors));
        Assert.Equal(newerAreDeleted ? [true, true] : [true, true, false, false], Enumerable.Range(0, rows.Count).Select(floats.IsNull));
        Assert.Equal(newerAreDeleted ? 0 : 4, floats.Row(rows.Count - 1)[0]);
    }
}
