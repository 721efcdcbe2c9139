using System.Buffers;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Loads a sealed segment with an enable_match field, whose index file is intact, damaged or absent.</summary>
public sealed class StoredTextPostingsTests : IAsyncLifetime
{
    private static readonly string[] s_texts = ["Red fox", "red hen", "fox red", "owl"];
    private static readonly FieldSchema s_field = new()
    {
        Id = new FieldId(104), Name = "body", Type = DataType.VarChar,
        TypeParams = ImmutableSortedDictionary<string, string>.Empty.Add("enable_match", "true"),
    };

    private World _world = null!;
    private ShardParts _parts = null!;
    private CollectionRecord _collection = null!;
    private SegmentRecord _record = null!;
    private SealedSegment _segment = null!;

    public async ValueTask InitializeAsync()
    {
        _world = await World.StartAsync(run: false);
        _collection = _world.Record with { Schema = World.Schema with { Fields = World.Schema.Fields.Add(s_field) } };
        _world.Insert(10, new RowBatch(World.Id, World.Rows([0, 1, 2, 3]).Columns.Add(new StringColumn(s_field.Id, s_texts))));
        _record = await _world.WriteFilesAsync(1);
        _parts = BareShard.PartsOf(_world.Options, _world);
        _segment = await _parts.LoadAsync(_record);
        _segment.Postings = SegmentPostings.Of(_collection.Schema);
    }

    public async ValueTask DisposeAsync() => await _world.DisposeAsync();

    [Fact]
    public async Task Stored_postings_serve_a_segment_and_its_fork_without_a_build_and_are_freed_with_them()
    {
        var record = await WriteIndexAsync();
        Assert.Equal(1, await _parts.Loader.LoadIndexesAsync(_segment, record, _collection, default));
        Assert.Equal(0, await _parts.Loader.LoadIndexesAsync(_segment, record, _collection, default));
        var fork = new SealedSegment(new SegmentId(2), World.Partition, _segment);

        Assert.False(_segment.Postings.HasWork(_segment));
        Assert.Equal(0, FilterAndCountAnalyzedRows(_segment));
        Assert.Equal(0, FilterAndCountAnalyzedRows(fork));
        Assert.Equal(_segment.DataBytes + record.Indexes[0].Bytes, _parts.Sealed.Used);
        fork.Release();
        Assert.Equal(0, _parts.Sealed.Used);
    }

    [Fact]
    public async Task Postings_in_memory_are_freed_when_the_file_arrives()
    {
        var built = _segment.Postings.Find(s_field.Id)!;
        built.Extend(_segment, default);
        Assert.Equal(0, FilterAndCountAnalyzedRows(_segment));

        await _parts.Loader.LoadIndexesAsync(_segment, await WriteIndexAsync(), _collection, default);
        Assert.True(built.HasWork(_segment));
        built.Extend(_segment, default);
        Assert.Equal(0, built.Bytes);
        Assert.Equal(0, FilterAndCountAnalyzedRows(_segment));
    }

    [Fact]
    public async Task File_of_an_earlier_release_serves_until_its_replacement_is_built()
    {
        var old = await WriteIndexAsync(hasPositions: false);
        Assert.Equal(1, await _parts.Loader.LoadIndexesAsync(_segment, old, _collection, default));
        Assert.Equal(2, FilterAndCountAnalyzedRows(_segment));

        var both = old with { Indexes = old.Indexes.AddRange((await WriteIndexAsync()).Indexes) };
        Assert.Equal(1, await _parts.Loader.LoadIndexesAsync(_segment, both, _collection, default));
        Assert.Equal(0, await _parts.Loader.LoadIndexesAsync(_segment, both, _collection, default));
        Assert.Equal(0, FilterAndCountAnalyzedRows(_segment));
    }

    [Fact]
    public async Task Segment_loaded_without_the_column_skips_the_file()
    {
        var partial = new SealedSegment(_record.Id, World.Partition, World.Rows([0, 1, 2, 3]), new long[4]);

        Assert.Equal(0, await _parts.Loader.LoadIndexesAsync(partial, await WriteIndexAsync(), _collection, default));
        Assert.Empty(_world.Coordinator.Commits);
    }

    [Theory]
    [InlineData("flipped"), InlineData("missing"), InlineData("other rows")]
    public async Task Damaged_file_is_reported_for_rebuilding_and_changes_no_result(string damage)
    {
        Assert.Equal(0, await _parts.Loader.LoadIndexesAsync(_segment, await WriteIndexAsync(damage), _collection, default));

        Assert.IsType<DiscardIndex>(Assert.Single(_world.Coordinator.Commits));
        Assert.Equal(_segment.DataBytes, _parts.Sealed.Used);
        Assert.Equal(s_texts.Length, FilterAndCountAnalyzedRows(_segment));
        Assert.True(_segment.Postings.HasWork(_segment));
    }

    /// <summary>Without positions, the two rows that contain both words are analyzed for their order.</summary>
    private int FilterAndCountAnalyzedRows(SealedSegment segment)
    {
        var analyzed = new List<string>();
        var analyzer = new TextAnalyzer(text =>
        {
            analyzed.Add(text);
            return TextAnalyzer.Of(s_field).Analyze(text);
        });
        var filter = TextFilter.WithAnalyzers(FilterExpression.Parse("phrase_match(body, 'red FOX')", _collection.Schema)!, _ => analyzer);
        Assert.Equal(0b0001UL, VisibleRows.At(segment, new Timestamp(long.MaxValue), ColumnPredicate.Compile(filter)).Allowed!.Words[0]);
        return s_texts.Count(analyzed.Contains);
    }

    private async Task<SegmentRecord> WriteIndexAsync(string damage = "", bool hasPositions = true)
    {
        var reader = await SegmentReader.OpenAsync(_world.Objects, _record.ManifestPath, default);
        var id = hasPositions ? MatchIndexes.IdOf(s_field.Id) : 1_000_000_000_000_000 + s_field.Id.Value;
        var texts = new StringColumn(s_field.Id, s_texts.AsMemory(damage == "other rows" ? 1 : 0));
        var bytesMax = hasPositions ? int.MaxValue : 0;
        var content = await TextPostingsWriter.BuildAsync(texts, TextAnalyzer.Of(s_field), bytesMax, new TestPool(), default);
        var file = IndexFile.Encode(id, reader.Indexed(s_field.Id), content).ToArray();
        file[file.Length / 2] ^= (byte)(damage == "flipped" ? 1 : 0);
        var path = ObjectPaths.IndexFile(World.Collection, World.Partition, _record.Id, id, 1);
        if (damage != "missing")
        {
            await _world.Objects.PutAsync(path, new ReadOnlySequence<byte>(file), PutCondition.Always, default);
        }

        return _record with { Indexes = [new SegmentIndexRecord(id, s_field.Id, path, file.Length)] };
    }
}
