using System.Buffers;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index;
using MiniMilvus.Index.Postings;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests.Cold;

/// <summary>Two cold segments of synthetic text, in which keys repeat. The reference is a node that scans the columns.</summary>
[Trait("Speed", "Slow")]
public sealed class ColdTextTests
{
    private const int Rows = 1500;
    private static readonly FieldSchema s_terms = new() { Id = new(106), Name = "s", Type = DataType.SparseFloatVector, IsNullable = true };
    private static readonly QueryNodeOptions s_scan = LazyNode.AlwaysCold with { SearchPath = SearchPath.Scan };

    private static readonly FieldSchema s_text = new()
    {
        Id = new(105),
        Name = "t",
        Type = DataType.VarChar,
        IsNullable = true,
        TypeParams = ImmutableSortedDictionary<string, string>.Empty.Add("enable_analyzer", "true").Add("enable_match", "true"),
    };

    private static readonly TextAnalyzer s_analyzer = TextAnalyzer.Of(s_text);

    [Theory]
    [InlineData(null, true), InlineData("\"w2 w3\"", true), InlineData(null, false), InlineData("\"w2 w3\"", false)]
    public async Task Postings_give_the_results_of_a_scan_without_reading_the_columns(string? defaultText, bool hasPositions)
    {
        await using var world = await FilledAsync(defaultText, hasPositions);
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        await using var scan = await LazyNode.StartAsync(world, s_scan);
        await CompareAsync(50, "");
        await CompareAsync(11, "id > 100");
        world.Delete(60, [.. Enumerable.Range(0, 100).Select(i => 3L * i)]);
        foreach (var filter in new[]
        {
            "", """text_match(t, "w2 row8")""", """not text_match(t, "w2")""", """not text_match(t, "none") and id < 20""",
            """text_match(t, "w2 w3 w4", minimum_should_match=2)""", """text_match(t, "row8") or id == 5""",
            """not phrase_match(t, "w2 none")""",
        })
        {
            await CompareAsync(60, filter);
        }

        Assert.False(HasReadColumns());
        await CompareAsync(60, """phrase_match(t, "w2 w3")""");
        await CompareAsync(60, """not phrase_match(t, "w3 w2")""");
        await CompareAsync(60, """phrase_match(t, "w1 w2 w1", 3) or text_match(t, "w77")""");
        Assert.Equal(!hasPositions, HasReadColumns());
        await CompareAsync(60, """text_match(t, "w9") and t like "w1%" """);

        bool HasReadColumns() => lazy.Bucket.Reads.Any(r => Path.GetFileName(r.Key).Split('-')[0] is "105" or "106");

        async Task CompareAsync(ulong at, string filter)
        {
            string[] queries = ["w1", "w2 w2 w30 w400", "row8 none", "none"];
            var expected = await SearchAsync(world, scan, at, filter, queries);
            Assert.NotEmpty(expected.Scores);
            ColdReadTests.AssertSame(expected, await SearchAsync(world, lazy, at, filter, queries));

            // Null rows have no BM25 score, so only a dense search shows how the filter treats them.
            ColdReadTests.AssertSame(await DenseAsync(scan), await DenseAsync(lazy));

            Task<SearchResult> DenseAsync(LazyNode on) =>
                world.SearchAsync(at, World.VectorOf(1), 100, filter, r => r.Exact(), on.Node);
        }
    }

    [Fact]
    public async Task Rare_word_costs_a_few_pages_and_no_keys_of_a_segment_without_it()
    {
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        Assert.Single((await SearchAsync(world, lazy, 50, "", "row8")).Scores);
        Assert.InRange(lazy.Bucket.Reads.Where(r => Path.GetExtension(r.Key) == ".cold").Sum(r => r.Bytes), 1, 48_000);
        Assert.Single((await SearchAsync(world, lazy, 50, """text_match(t, "row8")""", "row8 w1")).Scores);
        var columns = lazy.Bucket.Reads.Where(r => Path.GetExtension(r.Key) == ".col");
        Assert.Single(columns.DistinctBy(r => Path.GetDirectoryName(r.Key)));
    }

    [Theory]
    [InlineData(0, "head"), InlineData(0, "lengths"), InlineData(0, "lost"), InlineData(0, "swapped"), InlineData(1, "lengths")]
    public async Task Damaged_postings_change_no_result_and_are_rebuilt(int index, string damage)
    {
        const string Filter = """text_match(t, "w2")""";
        await using var world = await FilledAsync();
        await using var lazy = await LazyNode.StartAsync(world, LazyNode.AlwaysCold);
        var expected = await SearchAsync(world, lazy, 50, Filter, "w3 w4");
        var files = world.Catalog.Current.SegmentsOf(World.Collection).Values.Select(s => s.Indexes[index]).ToList();
        var paths = files.ConvertAll(f => ObjectPaths.ColdIndexOf(f.Path));
        var bytes = (await world.Objects.GetAsync(paths[damage == "swapped" ? 1 : 0], default)).ToArray();
        bytes[damage switch { "head" => 32, "lengths" => files[0].ColdHeadBytes, _ => bytes.Length - 1 }] ^= 1;
        await world.Objects.PutAsync(paths[0], new ReadOnlySequence<byte>(bytes), PutCondition.Always, default);
        await (damage == "lost" ? world.Objects.DeleteAsync(paths[0], default) : default);

        ColdReadTests.AssertSame(expected, await SearchAsync(world, lazy, 50, Filter, "w3 w4"));
        await lazy.Journal.WaitAsync(6011);
        Assert.Equal(files[0].Path, Assert.IsType<DiscardIndex>(Assert.Single(world.Coordinator.Commits)).Path);
    }

    private static Task<SearchResult> SearchAsync(World world, LazyNode lazy, ulong at, string filter, params string[] queries) =>
        world.SearchAsync(at, [], 40, filter, r => r.Exact() with
        {
            VectorField = s_terms.Id,
            Metric = MetricType.BM25,
            QueryCount = queries.Length,
            ByteQueries = [.. queries.Select(q => TokenCounts.Of(s_analyzer, q))],
        }, lazy.Node);

    private static async Task<World> FilledAsync(string? defaultText = null, bool hasPositions = true)
    {
        var (world, random) = (await World.StartAsync(run: false), new Random(1));
        await world.PutAsync(world.Record with
        {
            Schema = World.Schema with { Fields = [.. World.Schema.Fields, s_text with { DefaultValueJson = defaultText }, s_terms] },
            Indexes = [new IndexRecord { Id = 10, Name = "s", Field = s_terms.Id, IndexType = "AUTOINDEX", Metric = MetricType.BM25 }],
        });
        for (var segment = 1; segment <= 2; segment++)
        {
            int[] rows = [.. Enumerable.Range((segment - 1) * Rows, Rows)];
            var (values, valid) = (Array.ConvertAll(rows, TextOf), Array.ConvertAll(rows, row => row % 9 != 0));
            var texts = new StringColumn(s_text.Id, values, valid: valid);
            var terms = new SparseVectorColumn(s_terms.Id, Array.ConvertAll(values, t => TokenCounts.Of(s_analyzer, t)), valid: valid);
            var others = World.Rows([.. rows.Select(row => row % 400L)]).Columns;
            world.Insert((ulong)(10 + segment), new RowBatch(World.Id, [.. others, texts, terms]), segment: segment);
            var record = await world.WriteFilesAsync(segment);
            record = await IndexAsync(record, 10, terms, await PostingFile.BuildAsync(terms.Values, world.Pool, default));
            var (id, bytesMax) = hasPositions ? (MatchIndexes.IdOf(s_text.Id), int.MaxValue) : (1_000_000_000_000_000 + s_text.Id.Value, 0);
            var content = await TextPostingsWriter.BuildAsync(texts, s_analyzer, bytesMax, world.Pool, default);
            record = await IndexAsync(record, id, texts, content);
            await world.PutAsync(CatalogKeys.Segment(World.Collection, record.Id), CatalogCodec.Encode(record));
        }

        world.Tick(50);
        return world;

        // Row 1 has a term frequency that the index file cannot store exactly.
        string TextOf(int row) => row % 9 == 0 ? "" : string.Concat(row == 1 ? Enumerable.Repeat("w1 ", 301)
            : Enumerable.Range(0, random.Next(5, 30)).Select(_ => $"w{(int)Math.Pow(500, random.NextDouble())} ")) + $"row{row}";

        async Task<SegmentRecord> IndexAsync(SegmentRecord record, long id, Column column, ReadOnlyMemory<byte> content)
        {
            var checksum = (await SegmentReader.OpenAsync(world.Objects, record.ManifestPath, default)).Indexed(column.Field).Checksum;
            var (file, head) = await ColdPostingsWriter.BuildAsync(column, content, checksum, world.Pool, default);
            var path = ObjectPaths.IndexFile(World.Collection, World.Partition, record.Id, id, 1);
            await world.Objects.PutAsync(ObjectPaths.ColdIndexOf(path), new ReadOnlySequence<byte>(file), PutCondition.Always, default);
            var index = new SegmentIndexRecord(id, column.Field, path, 0) { ColdHeadBytes = head, ColdBytes = file.Length };
            return record with { Indexes = record.Indexes.Add(index) };
        }
    }
}
