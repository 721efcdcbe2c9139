using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Loads a sealed segment with sparse vectors, whose index file is intact, damaged or absent.</summary>
public sealed class StoredPostingsTests : IAsyncLifetime
{
    private const int Rows = 500;
    private const long IndexId = 11;
    private static readonly FieldId s_sparse = new(104);

    private World _world = null!;
    private ShardParts _parts = null!;
    private CollectionRecord _collection = null!;
    private SegmentRecord _record = null!;
    private SealedSegment _segment = null!;

    public async ValueTask InitializeAsync()
    {
        _world = await World.StartAsync(run: false);
        var field = new FieldSchema { Id = s_sparse, Name = "s", Type = DataType.SparseFloatVector };
        _collection = _world.Record with
        {
            Schema = World.Schema with { Fields = World.Schema.Fields.Add(field) },
            Indexes = [new IndexRecord { Id = IndexId, Name = "s", Field = s_sparse, IndexType = "AUTOINDEX", Metric = MetricType.IP }],
        };
        var dense = World.Rows([.. Enumerable.Range(0, Rows).Select(key => (long)key)]);
        _world.Insert(10, new RowBatch(World.Id, dense.Columns.Add(new SparseVectorColumn(s_sparse, Vectors(Rows)))));
        _record = await _world.WriteFilesAsync(1);
        _parts = BareShard.PartsOf(_world.Options, _world);
        _segment = await _parts.LoadAsync(_record);
        _segment.Postings = SegmentPostings.Of(_collection.Schema);
    }

    public async ValueTask DisposeAsync() => await _world.DisposeAsync();

    [Fact]
    public async Task Stored_postings_are_searched_without_a_build_and_are_freed_with_the_segment()
    {
        var record = await WriteIndexAsync();
        Assert.Equal(1, await _parts.Loader.LoadIndexesAsync(_segment, record, _collection, default));
        Assert.Equal(0, await _parts.Loader.LoadIndexesAsync(_segment, record, _collection, default));

        Assert.False(_segment.Postings.HasWork(_segment));
        Assert.InRange(SearchAndCountScoredRows(_segment), 3, Rows / 10);
        Assert.Equal(_segment.DataBytes + record.Indexes[0].Bytes, _parts.Sealed.Used);
        _segment.Release();
        Assert.Equal(0, _parts.Sealed.Used);
    }

    [Fact]
    public async Task Segment_without_the_file_builds_postings_in_memory_and_frees_them_when_the_file_arrives()
    {
        Assert.Equal(0, await _parts.Loader.LoadIndexesAsync(_segment, _record, _collection, default));
        var built = _segment.Postings.Find(s_sparse)!;
        built.Extend(_segment, default);
        Assert.InRange(SearchAndCountScoredRows(_segment), 3, Rows / 10);

        await _parts.Loader.LoadIndexesAsync(_segment, await WriteIndexAsync(), _collection, default);
        Assert.True(built.HasWork(_segment));
        built.Extend(_segment, default);
        Assert.Equal(0, built.Bytes);
        Assert.InRange(SearchAndCountScoredRows(_segment), 3, Rows / 10);
    }

    [Fact]
    public async Task Fork_uses_the_postings_of_the_loaded_source()
    {
        await _parts.Loader.LoadIndexesAsync(_segment, await WriteIndexAsync(), _collection, default);
        Assert.True(_segment.TryAcquire());
        var fork = new SealedSegment(new SegmentId(2), World.Partition, _segment);
        _segment.Release();

        Assert.InRange(SearchAndCountScoredRows(fork), 3, Rows / 10);
    }

    [Theory]
    [InlineData("flipped"), InlineData("truncated"), InlineData("missing"), InlineData("other rows")]
    public async Task Damaged_file_is_reported_for_rebuilding_and_changes_no_result(string damage)
    {
        var record = await WriteIndexAsync(damage);

        Assert.Equal(0, await _parts.Loader.LoadIndexesAsync(_segment, record, _collection, default));

        Assert.IsType<DiscardIndex>(Assert.Single(_world.Coordinator.Commits));
        Assert.Equal(_segment.DataBytes, _parts.Sealed.Used);
        Assert.Equal(Rows, SearchAndCountScoredRows(_segment));
        Assert.True(_segment.Postings.HasWork(_segment));
    }

    /// <summary>Row r has the weight r for the term r % 10.</summary>
    private static ReadOnlyMemory<byte>[] Vectors(int rows) =>
        [.. Enumerable.Range(0, rows).Select(row => SparseVector.Encode([KeyValuePair.Create((uint)row % 10, (float)row)]))];

    private static long SearchAndCountScoredRows(SealedSegment segment)
    {
        var request = new SearchRequest
        {
            Collection = World.Collection, Channels = [], VectorField = s_sparse, Metric = MetricType.IP, TopK = 3, Queries = default,
            ByteQueries = [Vectors(8)[7]], QueryCount = 1, Point = ReadPoint.AtLeast(default),
        };
        var at = new Timestamp(long.MaxValue);
        var search = ByteSearch.Run(request, [VisibleRows.At(segment, at, null)], [], default, new QueryNodeOptions());
        Assert.Equal([497, 487, 477], search.Queries[0].Select(hit => hit.Row.Row));
        return search.Distances;
    }

    private async Task<SegmentRecord> WriteIndexAsync(string damage = "")
    {
        var reader = await SegmentReader.OpenAsync(_world.Objects, _record.ManifestPath, default);
        var content = await PostingFile.BuildAsync(Vectors(damage == "other rows" ? Rows - 1 : Rows), new TestPool(), default);
        var file = IndexFile.Encode(IndexId, reader.Indexed(s_sparse), content).ToArray();
        file[file.Length / 2] ^= (byte)(damage == "flipped" ? 1 : 0);
        var path = ObjectPaths.IndexFile(World.Collection, World.Partition, _record.Id, IndexId, 1);
        if (damage != "missing")
        {
            var stored = new ReadOnlySequence<byte>(damage == "truncated" ? file[..^9] : file);
            await _world.Objects.PutAsync(path, stored, PutCondition.Always, default);
        }

        return _record with { Indexes = [new SegmentIndexRecord(IndexId, s_sparse, path, file.Length)] };
    }
}
