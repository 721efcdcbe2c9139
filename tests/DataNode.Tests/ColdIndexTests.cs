using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Index.Cold;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Tests;

public sealed class ColdIndexTests
{
    private const int Dim = 1024;
    private const int Rows = 300;

    [Theory]
    [InlineData(false, Rows)]
    [InlineData(true, 10)]
    public async Task Cold_index_is_omitted_if_switched_off_or_the_column_is_small(bool isOn, int rows)
    {
        await using var world = new World { Dim = Dim };
        var segment = await IndexAsync(world, isOn, rows);
        Assert.DoesNotContain("cold", JsonSerializer.Serialize(segment, CatalogJson.Default.SegmentRecord).ToLowerInvariant());
        Assert.Single(await world.Objects.ListAsync(segment.Indexes[0].Path, default).ToListAsync());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Committed_record_describes_a_cold_index_of_the_column()
    {
        await using var world = new World { Dim = Dim };
        var segment = await IndexAsync(world, true, Rows);
        var index = segment.Indexes[0];
        var file = await world.Objects.GetAsync(ObjectPaths.ColdIndexOf(index.Path), default);
        var reader = await SegmentReader.OpenAsync(world.Objects, segment.ManifestPath, default);
        var cold = ColdIndex.Open(file[..index.ColdHeadBytes], new(MetricType.L2, Dim), Rows, reader.Indexed(FakeLog.Vector).Checksum);
        Assert.Equal(index.ColdHeadBytes, Assert.Single(cold.Probe(new float[Dim], Rows, 1).Ranges).Offset);
        Assert.Equal(file.Length, index.ColdBytes);

        SegmentCommit commit = new CommitIndex(segment.Channel, new Term(1), segment.Id, index);
        var wire = CatalogJson.Default.SegmentCommit;
        Assert.Equal(commit, JsonSerializer.Deserialize(JsonSerializer.Serialize(commit, wire), wire));
    }

    [Fact]
    public async Task Scrub_discards_the_index_of_a_damaged_or_missing_cold_index()
    {
        await using var world = new World { Dim = Dim };
        var segment = await IndexAsync(world, true, Rows);
        var key = ObjectPaths.ColdIndexOf(segment.Indexes[0].Path);
        var entry = new MetaEntry(CatalogKeys.Segment(segment.Collection, segment.Id), CatalogCodec.Encode(segment), 1, 1, 1, 0);
        var check = new ObjectCheck(world.Objects, _ => new(new MetaRange([entry], 1)));
        Assert.Empty(await DamagedAsync());

        var file = (await world.Objects.GetAsync(key, default)).ToArray();
        file[^100] ^= 1;
        await world.Objects.PutAsync(key, new ReadOnlySequence<byte>(file), PutCondition.Always, default);
        Assert.Equal([key], await DamagedAsync());
        await world.Objects.DeleteAsync(key, default);
        Assert.Equal([key], await DamagedAsync());
        Assert.Equal(segment.Indexes[0].Path, Assert.IsType<DiscardIndex>(DamageReports.Find(world.View.Current, key)).Path);

        ValueTask<List<string>> DamagedAsync() => check.CheckAsync(default).Where(f => f.Problem != null).Select(f => f.Key).ToListAsync();
    }

    private static async Task<SegmentRecord> IndexAsync(World world, bool isOn, int rows)
    {
        world.Options = world.Options with { WritesColdIndexes = isOn };
        await using var node = world.Start();
        var shard = await world.CreateCollectionAsync(10, new IndexRecord
        {
            Id = 500, Name = "v", Field = FakeLog.Vector, IndexType = "HNSW", Metric = MetricType.L2,
            Params = ImmutableSortedDictionary<string, string>.Empty,
        });
        var (collection, segment) = (World.CollectionOf(shard), await world.CreateSegmentAsync(shard));
        long[] keys = [.. Enumerable.Range(1, rows)];
        world.Log.Append(shard, World.Insert(shard, segment, keys) with { Rows = FakeLog.Rows(Dim, keys) });
        await world.ManualFlushAsync(shard, segment);
        return (await world.UntilAsync(s => s.FindSegment(collection, segment)?.Indexes.Length > 0)).FindSegment(collection, segment)!;
    }
}
