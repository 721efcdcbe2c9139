using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Values;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Searches and filters by inverted indexes beside those that read every row.</summary>
public sealed class PostingTests
{
    private static readonly FieldId s_id = new(100), s_text = new(101), s_counts = new(102), s_weights = new(103);

    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c",
        Fields =
        [
            new FieldSchema { Id = s_id, Name = "id", Type = DataType.Int64, IsPrimaryKey = true },
            new FieldSchema
            {
                Id = s_text, Name = "text", Type = DataType.VarChar, IsNullable = true,
                TypeParams = ImmutableSortedDictionary<string, string>.Empty.Add("enable_match", "true"),
            },
            new FieldSchema { Id = s_counts, Name = "counts", Type = DataType.SparseFloatVector },
            new FieldSchema { Id = s_weights, Name = "weights", Type = DataType.SparseFloatVector },
        ],
    };

    private static readonly ImmutableArray<ValueIndex> s_values = [new(new IndexedValue(s_schema.PrimaryKey, []), Fullness: null)];

    private static readonly TextAnalyzer s_analyzer = TextAnalyzer.Of(s_schema.Find(s_text)!);

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3)]
    [Trait("Speed", "Slow")]
    public void A_search_by_inverted_indexes_finds_what_a_scan_finds(int seed)
    {
        var random = new Random(seed);
        var segments = Segments(random);
        var found = 0;
        for (var search = 0; search < 60; search++)
        {
            var at = new Timestamp((ulong)random.Next(20, 140));
            var expired = new Timestamp((ulong)(random.Next(3) == 0 ? random.Next(1, 60) : 0));
            var isRanked = random.Next(2) == 0;
            var filter = random.Next(3) switch { 0 => "id % 7 < 5", 1 => "id < 20", _ => "" };
            var predicate = FilterExpression.Parse(filter, s_schema) is { } parsed ? ColumnPredicate.Compile(parsed) : null;
            ImmutableArray<VisibleRows> Rows(ColumnPredicate? p) => [.. segments.Select(s => VisibleRows.At(s, at, p, expired))];
            var (visible, texts) = (Rows(predicate), isRanked ? Rows(null) : []);
            var queries = Enumerable.Range(0, random.Next(1, 4)).Select(_ => isRanked
                ? TokenCounts.Of(s_analyzer, Text(random, random.Next(0, 12)))
                : Weights(random, random.Next(0, 12))).ToImmutableArray();
            var (field, metric) = isRanked ? (s_counts, MetricType.BM25) : (s_weights, MetricType.IP);
            var request = Request(field, metric, random.Next(1, 30), queries) with
            {
                Options = new()
                {
                    Radius = random.Next(4) == 0 ? random.NextSingle() : null,
                    RangeFilter = random.Next(4) == 0 ? 2 : null,
                    After = random.Next(4) == 0 ? new SearchPlace(random.NextSingle() * 2, new PrimaryKey(random.Next(400))) : null,
                },
            };

            ByteSearch Run(SearchPath path)
            {
                var options = new QueryNodeOptions { SearchPath = path, SliceFloats = random.Next(64, 100_000) };
                return ByteSearch.Run(request, visible, texts, new Bm25Weights(1.2, 0.75), options);
            }

            var (scanned, looked) = (Run(SearchPath.Scan), Run(SearchPath.Auto));
            Assert.Equal(scanned.Queries, looked.Queries);
            found += scanned.Queries.Sum(q => q.Count);
        }

        Assert.InRange(found, 200, int.MaxValue);
    }

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3)]
    [Trait("Speed", "Slow")]
    public void A_filter_by_inverted_indexes_passes_what_reading_the_texts_passes(int seed)
    {
        var random = new Random(seed);
        var found = 0;
        foreach (var segment in Segments(random))
        {
            for (var search = 0; search < 40; search++)
            {
                var text = Text(random, random.Next(0, 5));
                var part = random.Next(3) switch
                {
                    0 => $"text_match(text, '{text}')",
                    1 => $"text_match(text, '{text}', minimum_should_match={random.Next(1, 5)})",
                    _ => $"phrase_match(text, '{text}', {random.Next(4)})",
                };
                var keys = random.Next(2) == 0 ? "id > 3" : $"id < {random.Next(20)}"; // Few rows are found by their values first.
                var filter = FilterExpression.Parse($"{(random.Next(3) == 0 ? "not " : "")}{part} and {keys}", s_schema)!;
                var predicate = ColumnPredicate.Compile(filter);
                var at = new Timestamp((ulong)random.Next(20, 140));
                var looked = VisibleRows.At(segment, at, predicate);
                var postings = segment.Postings;
                segment.Postings = SegmentPostings.None;
                var scanned = VisibleRows.At(segment, at, predicate);
                segment.Postings = postings;
                Assert.Equal(scanned.Allowed!.Words.ToArray(), looked.Allowed!.Words.ToArray());
                found += scanned.Count;
            }
        }

        Assert.InRange(found, 200, int.MaxValue);
    }

    [Theory]
    [InlineData("phrase_match(text, 'red fox')", null)]
    [InlineData("phrase_match(text, 'fox red', 2)", 10)]
    [InlineData("id >= 100 and phrase_match(text, 'blue whale')", 10)]
    [InlineData("not phrase_match(text, 'red fox')", null)]
    [InlineData("phrase_match(text, 'fox red') or id == 7", 10)]
    public void Phrase_analyzes_only_the_rows_that_have_no_index(string text, int? wanted)
    {
        const int Rows = 12_000;
        var segment = GrowingSegment.Create(new SegmentId(1), World.Partition, s_schema, _ => default, new QueryNodeOptions());
        Append(0, Rows);
        while (segment.Postings.HasWork(segment))
        {
            Extend(segment);
        }

        Append(Rows, 20); // These rows have no index.
        var analyzed = 0;
        var analyzer = new TextAnalyzer(row =>
        {
            analyzed++;
            return s_analyzer.Analyze(row);
        });
        var filter = ColumnPredicate.Compile(TextFilter.WithAnalyzers(FilterExpression.Parse(text, s_schema)!, _ => analyzer));

        analyzed = 0;
        var found = VisibleRows.At(segment, Timestamp.Max, filter, wanted: wanted);

        Assert.InRange(analyzed, 1, 20);
        Assert.Null(found.Recheck);
        segment.Postings = SegmentPostings.None;
        Assert.Equal(VisibleRows.At(segment, Timestamp.Max, filter).Allowed!.Words.ToArray(), found.Allowed!.Words.ToArray());

        void Append(int first, int count) => segment.Append(Batch([.. Enumerable.Range(first, count)],
            i => i % 23 == 1 ? "a blue whale" : i % 3 == 0 ? "a fox red" : "a red fox", _ => default), new Timestamp(9), 0);
    }

    [Fact]
    public void A_search_measures_the_rows_that_may_be_good_enough_alone()
    {
        var segment = GrowingSegment.Create(new SegmentId(1), World.Partition, s_schema, _ => default, new QueryNodeOptions());
        var rare = Sparse((7, 1), (9, 1));
        segment.Append(Batch([.. Enumerable.Range(0, 5000).Select(i => (long)i)],
            _ => "", i => i % 1000 == 0 ? rare : Sparse((9, 0.001f))), new Timestamp(5), 0);
        segment.Postings.Find(s_weights)!.Extend(segment, default);
        var request = Request(s_weights, MetricType.IP, 5, [Sparse((7, 1))]);
        var search = ByteSearch.Run(request, [VisibleRows.At(segment, new Timestamp(9), null)], [], default, new QueryNodeOptions());
        Assert.Equal((5, 5), (search.Queries[0].Count, search.Distances));
    }

    [Fact]
    public async Task Indexes_count_as_memory_of_sealed_segments_and_are_left_out_where_there_is_none()
    {
        foreach (var bytesMax in new long[] { 0, 1 << 20 })
        {
            var options = new QueryNodeOptions { SealedBytesMax = bytesMax };
            var parts = BareShard.PartsOf(options);
            var builder = parts.Postings;
            var segment = new SealedSegment(new SegmentId(9), World.Partition, Batch(new Random(1), 300), new long[300]);
            await builder.CompleteAsync(segment, SegmentPostings.Of(s_schema), default);
            Assert.Equal(3, segment.Postings.Fields.Length);
            Assert.All(segment.Postings.Fields, f => Assert.Equal(bytesMax > 0 ? 300 : 0, f.Rows));
            Assert.Equal(segment.Postings.Fields.Sum(f => f.Bytes), parts.Sealed.Used);
            segment.Release();
            Assert.Equal(0, parts.Sealed.Used);
        }
    }

    /// <summary>Else each segment that comes to a full node would have all of them built once more.</summary>
    [Fact]
    public async Task Indexes_give_way_to_a_segment_only_as_far_as_it_needs_room()
    {
        await using var world = await World.StartAsync(run: false);
        world.Insert(10, [1, 2, 3]);
        var record = await world.WriteFilesAsync(1);
        var schema = World.Schema with { Fields = World.Schema.Fields.Add(s_schema.Find(s_text)! with { Id = new FieldId(104) }) };
        var needed = (await SegmentReader.OpenAsync(world.Objects, record.ManifestPath, default)).Manifest.Bytes;
        var (probe, only) = await LoadAsync(1, long.MaxValue);
        var (parts, segments) = await LoadAsync(2, (2 * probe.Sealed.Used) + needed - 1);
        await parts.LoadAsync(record);
        Assert.Equal([0, 3], segments.Select(s => s.Postings.Fields.Single().Rows).Order());

        var (full, kept) = await LoadAsync(1, probe.Sealed.Used + needed - only[0].Postings.Fields.Single().Bytes - 1);
        await Assert.ThrowsAsync<MiniMilvusException>(() => full.LoadAsync(record));
        Assert.Equal(3, kept[0].Postings.Fields.Single().Rows); // To give them up would not have been enough.

        async Task<(ShardParts Parts, List<SealedSegment> Segments)> LoadAsync(int count, long bytesMax)
        {
            var options = new QueryNodeOptions { SealedBytesMax = bytesMax };
            var parts = BareShard.PartsOf(options, world);
            var builder = parts.Postings;
            var segments = new List<SealedSegment>();
            for (var i = 0; i < count; i++)
            {
                segments.Add(await parts.LoadAsync(record));
                await builder.CompleteAsync(segments[i], SegmentPostings.Of(schema), default);
            }

            return (parts, segments);
        }
    }

    private static SearchRequest Request(FieldId field, MetricType metric, int k, ImmutableArray<ReadOnlyMemory<byte>> queries) => new()
    {
        Collection = World.Collection, Channels = [], VectorField = field, Metric = metric, TopK = k, Queries = default,
        ByteQueries = queries, QueryCount = queries.Length, Point = ReadPoint.AtLeast(default),
    };

    /// <summary>Growing ones whose indexes have come half way, and a sealed one whose rows are not in the order of their ticks.</summary>
    private static List<Segment> Segments(Random random)
    {
        var segments = new List<Segment>();
        for (var number = 0; number < 3; number++)
        {
            var growing = GrowingSegment.Create(new SegmentId(number), World.Partition, s_schema, _ => default, new QueryNodeOptions());
            growing.Postings.IndexValues(s_values);
            for (var tick = 10; tick < 100; tick++)
            {
                growing.Append(Batch(random, random.Next(1, 12)), new Timestamp((ulong)tick), 0);
                if (number < 2 && tick < 80 && random.Next(number == 0 ? 1 : 9) == 0)
                {
                    Extend(growing);
                }
            }

            segments.Add(growing);
        }

        var ticks = Enumerable.Range(0, 500).Select(_ => (long)random.Next(10, 100)).ToArray();
        var sealedSegment = new SealedSegment(new SegmentId(9), World.Partition, Batch(random, ticks.Length), ticks)
        {
            Postings = SegmentPostings.Of(s_schema, s_values),
        };
        Extend(sealedSegment);
        segments.Add(sealedSegment);
        foreach (var segment in segments)
        {
            for (var tick = 60UL; tick < 130; tick += 7)
            {
                var keys = new ScalarColumn<long>(s_id, DataType.Int64, new long[] { random.Next(400), random.Next(400) });
                segment.Delete(keys, new Timestamp(tick), new Timestamp(tick));
            }
        }

        return segments;
    }

    private static void Extend(Segment segment)
    {
        foreach (var field in segment.Postings.Fields)
        {
            field.Extend(segment, default);
        }
    }

    private static RowBatch Batch(Random random, int rows)
    {
        var texts = Enumerable.Range(0, rows).Select(_ => Text(random, random.Next(0, 20))).ToArray();
        return Batch([.. texts.Select(_ => (long)random.Next(400))], i => texts[i], _ => Weights(random, random.Next(0, 20)));
    }

    private static RowBatch Batch(long[] keys, Func<int, string> textOf, Func<int, ReadOnlyMemory<byte>> weightsOf)
    {
        var texts = keys.Select((_, i) => textOf(i)).ToArray();
        return new RowBatch(s_id,
        [
            new ScalarColumn<long>(s_id, DataType.Int64, keys),
            new StringColumn(s_text, texts, [.. keys.Select(k => k % 10 != 0)]),
            new SparseVectorColumn(s_counts, texts.Select(t => TokenCounts.Of(s_analyzer, t)).ToArray()),
            new SparseVectorColumn(s_weights, keys.Select((_, i) => weightsOf(i)).ToArray()),
        ]);
    }

    /// <summary>A few words are in most texts, most in few.</summary>
    private static string Text(Random random, int words) =>
        string.Join(' ', Enumerable.Range(0, words).Select(_ => $"w{(int)(60 * Math.Pow(random.NextDouble(), 3))}"));

    private static ReadOnlyMemory<byte> Weights(Random random, int elements) => SparseVector.Encode(new SortedDictionary<uint, float>(
        Enumerable.Range(0, elements).Select(_ => (uint)(60 * Math.Pow(random.NextDouble(), 3))).Distinct()
            .ToDictionary(i => i, _ => random.Next(5) == 0 ? 1 : random.NextSingle())));

    private static ReadOnlyMemory<byte> Sparse(params (uint Index, float Value)[] elements) =>
        SparseVector.Encode(elements.ToDictionary(e => e.Index, e => e.Value));
}
