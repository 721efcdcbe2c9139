using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Filters;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Compares block-max search with the exhaustive scan, on enough rows to span several blocks and to prune.</summary>
public sealed class BlockMaxTests
{
    private const int SealedRows = 68_000;
    private const int Keys = 200_000; // Few enough that some keys have several rows.
    private static readonly FieldId s_id = new(100), s_vector = new(101);
    private static readonly string[] s_filters = ["", "", "id % 7 < 5", "id < 15000", "id < 300"];
    private static readonly Bm25Weights[] s_weights = [new(1.2, 0.75), new(0, 0.75), new(3, 0), new(3, 1)];

    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c",
        Fields =
        [
            new FieldSchema { Id = s_id, Name = "id", Type = DataType.Int64, IsPrimaryKey = true },
            new FieldSchema { Id = s_vector, Name = "v", Type = DataType.SparseFloatVector },
        ],
    };

    [Theory]
    [InlineData(MetricType.BM25), InlineData(MetricType.IP)]
    [Trait("Speed", "Slow")]
    public void Pruned_search_returns_the_hits_and_scores_of_the_scan(MetricType metric)
    {
        var random = new Random(1);
        var segments = Segments(random, metric);
        Assert.Equal([65_536, SealedRows], SparsePostings.BlocksOf(segments[0], s_vector).Select(b => b.End));
        Assert.InRange(SparsePostings.BlocksOf(segments[1], s_vector).Length, 2, 10);
        var (scoredByScan, scoredByIndex, hits) = (0L, 0L, 0);
        foreach (var k in Enumerable.Repeat<int[]>([1, 10, 100], 10).SelectMany(k => k))
        {
            // The timestamp decides which rows and deletes count, and so changes the IDF and the average length.
            var at = new Timestamp((ulong)random.Next(30, 140));
            var filter = FilterExpression.Parse(s_filters[random.Next(s_filters.Length)], s_schema);
            var weights = s_weights[random.Next(s_weights.Length)];
            ImmutableArray<VisibleRows> visible =
                [.. segments.Select(s => VisibleRows.At(s, at, filter is null ? null : ColumnPredicate.Compile(filter)))];
            ImmutableArray<VisibleRows> live = metric == MetricType.BM25 ? [.. segments.Select(s => VisibleRows.At(s, at, null))] : [];
            var request = new SearchRequest
            {
                Collection = World.Collection, Channels = [], VectorField = s_vector, Metric = metric, TopK = k, Queries = default,
                ByteQueries = [.. Enumerable.Range(0, 3).Select(_ => Vector(random, metric, random.Next(1, 10)))], QueryCount = 3,
                Point = ReadPoint.AtLeast(default),
            };

            var (scanned, pruned) = Compare(request);
            (scoredByScan, scoredByIndex) = (scoredByScan + scanned.Distances, scoredByIndex + pruned.Distances);
            hits += scanned.Queries.Sum(q => q.Count);
            if (scanned.Queries[0] is [_, ..] first)
            {
                // The next page of an iterator, or a range whose bounds are exactly the scores of rows.
                request = request with { ByteQueries = [request.ByteQueries[0]], QueryCount = 1 };
                Compare(random.Next(2) == 0
                    ? request with
                    {
                        Options = request.Options with { IsPage = true, After = new SearchPlace(first[^1].Score, first[^1].Row.Key) },
                    }
                    : request with
                    {
                        Options = request.Options with { Radius = first[^1].Score, RangeFilter = first[first.Count / 4].Score },
                    });
            }

            (ByteSearch Scanned, ByteSearch Pruned) Compare(SearchRequest asked)
            {
                var (expected, found) = (Run(asked, SearchPath.Scan), Run(asked, SearchPath.Auto));
                Assert.Equal(expected.Queries, found.Queries);
                return (expected, found);
            }

            ByteSearch Run(SearchRequest asked, SearchPath path) =>
                ByteSearch.Run(asked, visible, live, weights, new QueryNodeOptions { SearchPath = path });
        }

        Assert.InRange(hits, 2_000, int.MaxValue);
        Assert.InRange(scoredByIndex, 1, scoredByScan / 10);
    }

    [Theory]
    [InlineData("id >= 0"), InlineData("id < 2")]
    public void Bm25_search_of_indexed_rows_does_not_read_their_column(string filter)
    {
        var ids = Enumerable.Range(0, 3_000).Select(id => (long)id).ToArray();
        var vectors = Array.ConvertAll(ids, id => SparseVector.Encode([new(0, 1 + (id % 7)), new(1 + ((uint)id % 20), 1 + (id % 3))]));
        var keys = new ScalarColumn<long>(s_id, DataType.Int64, ids);
        var postings = SegmentPostings.Of(s_schema);
        var whole = SegmentOf(keys, new SparseVectorColumn(s_vector, vectors));
        postings.Find(s_vector)!.Extend(whole, default);

        Assert.Equal(Search(whole, SearchPath.Scan), Search(SegmentOf(keys), SearchPath.Auto));

        SealedSegment SegmentOf(params ImmutableArray<Column> columns) =>
            new(new SegmentId(1), World.Partition, new RowBatch(s_id, columns), ids) { Postings = postings };

        List<Hit> Search(Segment segment, SearchPath path) => ByteSearch.Run(new SearchRequest
        {
            Collection = World.Collection, Channels = [], VectorField = s_vector, Metric = MetricType.BM25, TopK = 50, Queries = default,
            ByteQueries = [vectors[1]], QueryCount = 1, Point = ReadPoint.AtLeast(default),
        }, [VisibleRows.At(segment, Timestamp.Max, ColumnPredicate.Compile(FilterExpression.Parse(filter, s_schema)!))],
            [VisibleRows.At(segment, Timestamp.Max, null)], s_weights[0], new QueryNodeOptions { SearchPath = path }).Queries[0];
    }

    /// <summary>A sealed segment, and a growing one with longer rows, blocks that start at any row, and unindexed rows.</summary>
    private static Segment[] Segments(Random random, MetricType metric)
    {
        var ticks = Enumerable.Range(0, SealedRows).Select(row => 10L + (row / 2_000)).ToArray();
        var sealedSegment = new SealedSegment(new SegmentId(1), World.Partition, Batch(random, metric, SealedRows, 10), ticks)
        {
            Postings = SegmentPostings.Of(s_schema),
        };
        while (sealedSegment.Postings.HasWork(sealedSegment))
        {
            sealedSegment.Postings.Find(s_vector)!.Extend(sealedSegment, default);
        }

        var growing = GrowingSegment.Create(new SegmentId(2), World.Partition, s_schema, _ => default, new QueryNodeOptions());
        for (var tick = 20UL; tick < 100; tick++)
        {
            growing.Append(Batch(random, metric, random.Next(1, 150), 40), new Timestamp(tick), 0);
            if (tick % 11 == 9)
            {
                growing.Postings.Find(s_vector)!.Extend(growing, default);
            }
        }

        Segment[] segments = [sealedSegment, growing];
        for (var tick = 100UL; tick < 140; tick += 5)
        {
            var keys = RandomKeys(random, 10_000);
            Array.ForEach(segments, segment => segment.Delete(keys, new Timestamp(tick), new Timestamp(tick)));
        }

        return segments;
    }

    private static ScalarColumn<long> RandomKeys(Random random, int count) =>
        new(s_id, DataType.Int64, Enumerable.Range(0, count).Select(_ => (long)random.Next(Keys)).ToArray());

    private static RowBatch Batch(Random random, MetricType metric, int rows, int termsMax) => new(s_id,
    [
        RandomKeys(random, rows),
        new SparseVectorColumn(s_vector, Enumerable.Range(0, rows).Select(_ => Vector(random, metric, random.Next(termsMax))).ToArray()),
    ]);

    /// <summary>Terms follow Zipf's law. Many weights are equal, which causes ties; a few are zero or too large for one byte.</summary>
    private static ReadOnlyMemory<byte> Vector(Random random, MetricType metric, int terms)
    {
        var elements = new SparseElement[terms];
        for (var (i, term) = (0, 0u); i < terms; i++)
        {
            term += (uint)Math.Pow(500, random.NextDouble() * (i + 1) / terms);
            elements[i] = new SparseElement(term, random.Next(20_000) switch
            {
                0 => random.Next(250, 1_000),
                < 12_000 => 1,
                _ when metric == MetricType.BM25 => random.Next(1, 6),
                < 13_000 => 0,
                _ => 2 * random.NextSingle(),
            });
        }

        return MemoryMarshal.AsBytes<SparseElement>(elements).ToArray();
    }
}
