using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>Finds the candidates among sparse vectors (including BM25 text), binary vectors or vector lists.</summary>
/// <remarks>
/// As in Milvus, a sparse row that shares no term with the query is not a hit. Inverted indexes select the candidates, which are then
/// scored exactly. Unindexed rows are all scored, so the result does not depend on indexing progress.
/// </remarks>
internal sealed class ByteVectorSearch
{
    /// <summary>The approximate cost of scoring one sparse vector, in floats scanned.</summary>
    private const int FloatsPerRow = 64;

    /// <summary>The approximate cost of reading one posting, in floats scanned.</summary>
    private const int FloatsPerPosting = 2;

    /// <summary>A vector list is in the CPU cache after its first query vector, so this many of them cost as much as one scan.</summary>
    private const int QueryVectorsPerScan = 4;

    /// <summary>The number of rows sampled across a segment to estimate the length of its vector lists.</summary>
    private const int SampleRows = 16;

    private readonly SearchRequest _request;
    private readonly Bm25? _bm25;
    private readonly List<Part> _parts = [];

    /// <summary>In a search by element, the size of one vector in a row's list. Otherwise 0: the row is scored as a whole.</summary>
    private readonly int _elementBytes;

    private readonly int _scansPerQuery;
    private readonly VectorListQuery[]? _listQueries;
    private readonly CancellationToken _ct;

    /// <summary>Divides the rows into parts: one per inverted index block, then fixed-size ranges of unindexed rows.</summary>
    public ByteVectorSearch(SearchRequest request, FieldSchema field, ImmutableArray<VisibleRows> segments, Bm25? bm25,
        QueryNodeOptions options, CancellationToken ct)
    {
        (_request, _bm25, _elementBytes, _ct) = (request, bm25, request.Options.IsByElement ? sizeof(float) * field.Dim : 0, ct);
        if (field.IsVectorList)
        {
            var space = new VectorSpace(request.Metric.OfVectors() ?? request.Metric, field.Dim);
            _listQueries = [.. request.ByteQueries.Select(q => new VectorListQuery(space, MemoryMarshal.Cast<byte, float>(q.Span)))];
            _scansPerQuery = (_listQueries.Max(q => q.Count) + QueryVectorsPerScan - 1) / QueryVectorsPerScan;
        }

        foreach (var visible in segments)
        {
            var (first, rowsPerPart) = (0, (int)Math.Max(1, options.SliceFloats / EstimateRowCost(visible)));
            var blocks = options.SearchPath == SearchPath.Scan ? [] : SparsePostings.BlocksOf(visible.Segment, field.Id);
            foreach (var block in blocks.Where(b => b.FirstRow < visible.Rows))
            {
                _parts.Add(new Part(visible, block.FirstRow, Math.Min(block.End, visible.Rows), block));
                first = block.End;
            }

            for (; first < visible.Rows; first += rowsPerPart)
            {
                _parts.Add(new Part(visible, first, Math.Min(visible.Rows, first + rowsPerPart), null));
            }
        }
    }

    /// <summary>The first pass of a BM25 search, which collects the corpus statistics.</summary>
    public TimeSlicedWork PlanStatistics() => new(_parts.Count, number =>
    {
        var (part, statistics) = (_parts[(int)number], _bm25!.Begin());
        var cost = 1 + (part.Block is { } block ? (long)FloatsPerPosting * statistics.Count(block, part.Visible) : 0);
        foreach (var (_, vector) in part.Block is null ? Vectors(part) : [])
        {
            statistics.Count(vector.Span);
            cost += FloatsPerRow;
        }

        _bm25.Add(statistics);
        return cost;
    });

    /// <summary>
    /// Plans the scoring pass, with one work item for each combination of part and query. A batch finishes one part before the next, so the
    /// part stays in the CPU cache, and each query has the threshold of its earlier parts.
    /// </summary>
    public TimeSlicedWork Plan(HitCollector hits) => new((long)_parts.Count * _request.QueryCount, number =>
    {
        var query = (int)(number % _request.QueryCount);
        var top = hits.NewPart(query, hits.ThresholdOf(query));
        var (cost, distances) = Search(_parts[(int)(number / _request.QueryCount)], query, top);
        hits.Add(query, top);
        hits.Add(new SearchCost { DistancesComputed = distances });
        return cost;
    });

    private bool IsBinary => _request.Metric is MetricType.Hamming or MetricType.Jaccard;

    private (long Cost, long Distances) Search(Part part, int query, TopHits top)
    {
        if (IsBinary)
        {
            var scan = new BinaryScan(_request, query, part.Visible, top);
            return (scan.Run(part.First, part.End, _ct), scan.Distances);
        }

        var search = new PartSearch(this, query, part, top);
        return (search.Run(), search.Distances);
    }

    private long EstimateRowCost(VisibleRows visible)
    {
        if (IsBinary)
        {
            return BinaryScan.RowCost(_request.ByteQueries[0].Length);
        }

        return _listQueries is null ? FloatsPerRow : Enumerable.Range(0, SampleRows)
            .Max(i => Math.Max(FloatsPerRow, ScoringCostOf(VectorAt(visible.Segment, (int)((long)i * visible.Rows / SampleRows)))));
    }

    private long ScoringCostOf(ReadOnlySpan<byte> vector) =>
        _listQueries is null ? FloatsPerRow : (long)vector.Length / sizeof(float) * _scansPerQuery;

    private IEnumerable<(int Row, ReadOnlyMemory<byte> Vector)> Vectors(Part part)
    {
        for (var row = part.Visible.Next(part.First); row < part.End;)
        {
            var run = part.Visible.Segment.RunOf(row);
            var column = run.Find(_request.VectorField) as BytesColumn;
            for (var end = Math.Min(part.End, run.FirstRow + run.Rows); row < end; row = part.Visible.Next(row + 1))
            {
                if (column is not null)
                {
                    yield return (row, column.At(row - run.FirstRow));
                }
            }
        }
    }

    private ReadOnlySpan<byte> VectorAt(Segment segment, int row)
    {
        var run = segment.PointRunOf(row);
        return run.Find(_request.VectorField) is BytesColumn column ? column.At(row - run.FirstRow).Span : default;
    }

    /// <returns>NaN if the row is not a hit: an empty list, or a sparse vector without a common term.</returns>
    private float Score(int query, ReadOnlySpan<byte> vector)
    {
        if (_listQueries is not null)
        {
            return _listQueries[query].MaxSim(MemoryMarshal.Cast<byte, float>(vector));
        }

        var score = _bm25?.QueryAt(query).Score(vector) ?? SparseVector.InnerProduct(_request.ByteQueries[query].Span, vector);
        return score > 0 ? score : float.NaN;
    }

    /// <param name="Block">The inverted index of the rows, or null if they must be scanned.</param>
    private readonly record struct Part(VisibleRows Visible, int First, int End, PackedPostings? Block);

    /// <summary>Searches one part for one query.</summary>
    private sealed class PartSearch(ByteVectorSearch search, int query, Part part, TopHits top) : ICandidates
    {
        private readonly float _radius = search._request.Options.Radius ?? 0;
        private readonly Bm25.Query? _bm25 = search._bm25?.QueryAt(query);
        private TermFrequencies? _frequencies;
        private long _cost = 1;

        public long Distances { get; private set; }

        public float Least => Math.Max(top.Refresh() ?? 0, _radius);

        /// <returns>The cost, in floats scanned.</returns>
        public long Run()
        {
            if (part.Block is not { } block)
            {
                foreach (var (row, vector) in search.Vectors(part))
                {
                    ScoreRow(row, vector.Span);
                }

                return _cost;
            }

            var terms = _bm25?.Terms ?? Array.ConvertAll(
                SparseVector.Elements(search._request.ByteQueries[query].Span).ToArray(), e => new QueryTerm(e.Index, e.Value));

            // If the filter leaves few rows, scoring them directly is cheaper than reading all postings.
            long rows = part.Visible.Allowed?.Count(part.First, part.End - part.First) ?? part.End - part.First;
            if (rows > 0 && BlockMaxSearch.Run(block, terms, _bm25?.Saturation, this, rows * FloatsPerRow / FloatsPerPosting) is { } cost)
            {
                return (cost * FloatsPerPosting) + _cost;
            }

            for (var row = part.Visible.Next(part.First); row < part.End; row = part.Visible.Next(row + 1))
            {
                Offer(row);
            }

            return _cost;
        }

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public void Offer(int row)
        {
            if (!part.Visible.Contains(row))
            {
                return;
            }

            if (_bm25 is null || !(_frequencies ??= new TermFrequencies(part.Block!, _bm25.Terms)).TryRead(row - part.First))
            {
                ScoreRow(row, search.VectorAt(part.Visible.Segment, row));
                return;
            }

            CountRow(FloatsPerRow);
            if (_bm25.ScoreFrequencies(_frequencies.Values, part.Block!.Lengths[row - part.First]) is > 0 and var score)
            {
                OfferHit(row, score, element: 0);
            }
        }

        private void ScoreRow(int row, ReadOnlySpan<byte> vector)
        {
            CountRow(search.ScoringCostOf(vector));
            var size = search._elementBytes > 0 ? search._elementBytes : vector.Length;
            for (var element = 0; element * size < vector.Length; element++)
            {
                if (search.Score(query, vector.Slice(element * size, size)) is var score and not float.NaN)
                {
                    OfferHit(row, score, element);
                }
            }
        }

        private void CountRow(long cost)
        {
            search._ct.ThrowIfCancellationRequested(); // Checked per row, because scoring a long query can be slow.
            Distances++;
            _cost += cost;
        }

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        private void OfferHit(int row, float score, int element)
        {
            if (top.Wants(score) && part.Visible.Recheck?.Invoke(row) != false)
            {
                top.Offer(new Hit(FoundRow.Of(part.Visible.Segment, row), score, element));
            }
        }
    }
}
