using System.Collections.Immutable;
using MiniMilvus.Analysis;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Index.Postings;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Tests;

public sealed class TextIndexTests
{
    private static readonly CollectionId s_collection = new(10);
    private static readonly FieldSchema s_english = Field(202, "english");
    private static readonly string[] s_texts = ["a hen", "running foxes"];

    [Fact]
    public async Task Text_is_indexed_with_the_analyzer_of_its_field_and_the_file_survives_garbage_collection()
    {
        await using var world = new World();
        var segment = await FlushAsync(world, s_english);

        using var lease = await GarbageTests.LeaseAsync(world);
        await GarbageTests.Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default);

        var file = Assert.Single((await world.View.RefreshAsync(default)).FindSegment(s_collection, segment.Id)!.Indexes);
        var (content, view) = await IndexFile.ViewAsync(world.Objects, file.Path, MatchIndexes.IdOf(s_english.Id), null, default);
        using (view)
        {
            var query = TextQuery.AnyOf(FieldAnalyzers.DefaultOf(s_english), "run", 1);
            Assert.Equal(0b10UL, TextPostings.Open(content, 2).Find(query).Words[0]);
        }
    }

    [Theory]
    [InlineData("running foxes", 0, "running")]
    [InlineData("running hens", 0, "run")]
    [InlineData("running foxes", 4, "run")]
    public async Task Index_of_a_query_node_is_stored_only_if_it_is_whole_and_of_the_same_texts(string text, int lostBytes, string token)
    {
        // This analyzer does not stem, so the stored tokens tell which index was stored.
        var standard = FieldAnalyzers.DefaultOf(Field(202, "standard"));
        var texts = new StringColumn(s_english.Id, new[] { s_texts[0], text });
        await using var world = new World();
        var offered = await TextPostingsWriter.BuildAsync(texts, standard, world, default);
        var checksum = TextPostingsWriter.ChecksumOf([(texts, 0), (texts, 1)], default);
        world.Graphs = new Offered(new GrowingGraph(2, checksum, offered[..^lostBytes]));

        var file = Assert.Single((await FlushAsync(world, s_english)).Indexes);

        var (content, view) = await IndexFile.ViewAsync(world.Objects, file.Path, MatchIndexes.IdOf(s_english.Id), null, default);
        using (view)
        {
            Assert.Equal(0b10UL, TextPostings.Open(content, 2).Find(TextQuery.AnyOf(standard, token, 1)).Words[0]);
        }
    }

    [Theory]
    [InlineData(true, true), InlineData(true, false), InlineData(false, true)]
    public async Task Cold_postings_are_written_for_a_bucket_unless_the_column_is_small(bool isBucket, bool writesSmall)
    {
        await using var world = new World();
        world.Options = world.Options with { WritesColdIndexes = isBucket, WritesSmallColdIndexes = writesSmall };

        var file = Assert.Single((await FlushAsync(world, s_english)).Indexes);

        Assert.Equal(isBucket && writesSmall, file.ColdHeadBytes > 0);
        Assert.Equal(file.ColdHeadBytes > 0 ? 2 : 1, await world.Objects.ListAsync(file.Path, default).CountAsync());
    }

    [Fact]
    public async Task Existing_segment_without_the_file_gets_one()
    {
        await using var world = new World();
        var segment = await FlushAsync(world, s_english);
        await world.Coordinator.PutAsync(CatalogKeys.Segment(s_collection, segment.Id), CatalogCodec.Encode(segment with { Indexes = [] }));

        await using var node = world.Start();

        await world.UntilAsync(s => s.FindSegment(s_collection, segment.Id)!.Indexes is [var file] && file.Path != segment.Indexes[0].Path);
    }

    [Fact]
    public async Task File_of_an_earlier_release_is_kept_until_it_has_been_built_again()
    {
        await using var world = new World();
        var segment = await FlushAsync(world, s_english);
        var old = segment.Indexes[0] with { IndexId = 1_000_000_000_000_000 + s_english.Id.Value };
        segment = segment with { Indexes = [old] };
        await world.Coordinator.PutAsync(CatalogKeys.Segment(s_collection, segment.Id), CatalogCodec.Encode(segment));
        Assert.Equal(old, await CollectAsync());

        await using (world.Start())
        {
            await world.UntilAsync(s => s.FindSegment(s_collection, segment.Id)!.Indexes.Any(file => file != old));
        }

        Assert.Equal(MatchIndexes.IdOf(s_english.Id), (await CollectAsync()).IndexId);

        async Task<SegmentIndexRecord> CollectAsync()
        {
            using var lease = await GarbageTests.LeaseAsync(world);
            await GarbageTests.Collector(world, lease, new LiveAttempts()).CollectAsync(lease, default);
            return Assert.Single((await world.View.RefreshAsync(default)).FindSegment(s_collection, segment.Id)!.Indexes);
        }
    }

    [Fact]
    public async Task Field_with_an_unsupported_analyzer_is_skipped()
    {
        await using var world = new World();

        var segment = await FlushAsync(world, Field(200, "unknown"), s_english);

        Assert.Equal(s_english.Id, Assert.Single(segment.Indexes).Field);
        Assert.False(segment.IsDamaged);
    }

    private static FieldSchema Field(long id, string analyzer) => new()
    {
        Id = new FieldId(id), Name = $"text{id}", Type = DataType.VarChar, AnalyzerVersion = AnalyzerVersions.Current,
        TypeParams = ImmutableSortedDictionary<string, string>.Empty
            .Add("enable_match", "true").Add("analyzer_params", $$"""{"type": "{{analyzer}}"}"""),
    };

    /// <summary>Runs a data node until the segment has an index file. The collection declares no index.</summary>
    private static async Task<SegmentRecord> FlushAsync(World world, params FieldSchema[] fields)
    {
        var shard = await world.CreateCollectionAsync(s_collection.Value);
        var collection = (await world.View.RefreshAsync(default)).FindCollection(s_collection)!;
        var schema = World.Schema with { Fields = World.Schema.Fields.AddRange(fields) };
        await world.Coordinator.PutAsync(CatalogKeys.Collection(s_collection), CatalogCodec.Encode(collection with { Schema = schema }));
        await using var node = world.Start();
        var id = await world.CreateSegmentAsync(shard);
        var insert = World.Insert(shard, id, 1, 2);
        var texts = fields.Select(f => new StringColumn(f.Id, s_texts));
        world.Log.Append(shard, insert with { Rows = new RowBatch(FakeLog.Key, [.. insert.Rows.Columns, .. texts]) });
        await world.ManualFlushAsync(shard, id);
        return (await world.UntilAsync(s => !s.FindSegment(s_collection, id)!.Indexes.IsEmpty)).FindSegment(s_collection, id)!;
    }

    private sealed class Offered(GrowingGraph given) : IGrowingGraphs
    {
        public ValueTask<GrowingGraph?> ExportAsync(SegmentRecord segment, IndexRecord index, CancellationToken ct) => new(given);
    }
}
