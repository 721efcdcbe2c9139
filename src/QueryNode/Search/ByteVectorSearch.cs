using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Postings;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Searches sparse vectors (including BM25 text), binary vectors or vector lists. The work is divided into parts that can run on different
/// threads.
/// </summary>
/// <remarks>
/// As in Milvus, a sparse row that shares no term with the query is not a hit. Inverted indexes select the candidates, which are then
/// scored exactly. Unindexed rows are all scored, so the result does not depend on indexing progress.
/// </remarks>
internal sealed class ByteVectorSearch
{
    /// <summary>The approximate cost of scoring one sparse or binary vector, in floats scanned.</summary>
    private const int FloatsPerRow = 64;

    /// <summary>The approximate cost of reading one posting, in floats scanned.</summary>
    private const int FloatsPerPosting = 2;

    /// <summary>The number of rows sampled across a segment to estimate the length of its vector lists.</summary>
    private const int SampleRows = 16;

    private readonly SearchRequest _request;
    private readonly ImmutableArray<VisibleRows> _visibleRows;
    private readonly ImmutableArray<VisibleRows> _texts;
    private readonly Timestamp _at;
    private readonly HitOrder _order;
    private readonly Bm25 _bm25;
    private readonly List<Part> _parts;
    private readonly List<Part> _textParts;
    private readonly QueryHits[] _queries;
    private readonly int _listDim;
    private readonly int _vectorsOfQuery;
    private readonly VectorListQuery[]? _lists;
    private long _distances;
    private long _hits;

    /// <param name="request">The search request.</param>
    /// <param name="visibleRows">The rows that may be returned.</param>
    /// <param name="texts">The rows from which BM25 statistics are computed.</param>
    /// <param name="weights">The BM25 parameters k1 and b.</param>
    /// <param name="at">The read timestamp.</param>
    /// <param name="options">Determines whether indexes are used, and the size of a part.</param>
    /// <param name="listDim">The dimension of the vectors in a list, or 0 if the field is not a vector list.</param>
    /// <param name="statistics">BM25 statistics that are shared with searches of other segments.</param>
    public ByteVectorSearch(SearchRequest request, ImmutableArray<VisibleRows> visibleRows, ImmutableArray<VisibleRows> texts,
        Bm25Weights weights, Timestamp at, QueryNodeOptions options, int listDim = 0, Bm25? statistics = null)
    {
        (_request, _visibleRows, _texts, _at, _listDim) = (request, visibleRows, texts, at, listDim);
        if (listDim > 0)
        {
            var space = new VectorSpace(request.Metric.OfVectors() ?? request.Metric, listDim);
            _lists = [.. request.ByteQueries.Select(q => new VectorListQuery(space, MemoryMarshal.Cast<byte, float>(q.Span)))];
            _vectorsOfQuery = _lists.Max(q => q.Count);
        }

        _order = new HitOrder(new VectorSpace(request.Metric.IsDistance() ? MetricType.L2 : MetricType.IP, 1));
        _bm25 = statistics ?? new Bm25(weights, request.ByteQueries);
        _parts = SplitIntoParts(visibleRows, options);
        _textParts = texts == visibleRows ? _parts : SplitIntoParts(texts, options);
        _queries = [.. request.ByteQueries.Select(_ => new QueryHits(new BestHits(request.TopK, _order), _parts.Count))];
    }

    /// <summary>Checked for each row, because the cost of a part grows with the length of the query.</summary>
    public CancellationToken Stop { get; init; }

    /// <summary>The number of parts in the first pass, which collects BM25 statistics.</summary>
    public int TextParts => _textParts.Count;

    /// <summary>The number of parts in the scoring pass.</summary>
    public long Parts => (long)_parts.Count * _queries.Length;

    /// <summary>The number of hits of the queries completed so far.</summary>
    public long Hits => Interlocked.Read(ref _hits);

    public TopKResult Result => new([.. _queries.Select(q => q.Best.Take())], _distances);

    public SearchCost Cost => new(
        _distances, _visibleRows.Sum(c => (long)c.Count), _visibleRows.Count(c => c.Segment.IsGrowing),
        _visibleRows.Count(c => !c.Segment.IsGrowing));

    /// <summary>Collects BM25 statistics for one part.</summary>
    /// <returns>The cost, in floats scanned.</returns>
    public long Count(int part)
    {
        var (segment, first, end, block) = _textParts[part];
        var counted = _bm25.Begin();
        long cost = 1;
        if (block is not null)
        {
            cost += (long)FloatsPerPosting * counted.Count(block, _texts[segment]);
        }
        else
        {
            foreach (var (row, vector) in Vectors(_texts[segment], first, end))
            {
                counted.Count(vector.Span);
                cost += FloatsPerRow;
            }
        }

        _bm25.Add(counted);
        return cost;
    }

    /// <summary>Scores one part for one query.</summary>
    /// <returns>The cost, in floats scanned.</returns>
    public long Search(long part)
    {
        var (number, place) = ((int)(part / _parts.Count), (int)(part % _parts.Count));
        var query = _queries[number];
        var found = new PartSearch(this, number, _parts[place], new BestHits(_request.TopK, _order, query.Last));
        var cost = found.Run();
        Interlocked.Add(ref _distances, found.Distances);
        if (query.Add(found.Best) is var count and > 0)
        {
            Interlocked.Add(ref _hits, count);
        }

        return cost;
    }

    /// <summary>Divides the rows into parts: one per inverted index block, then fixed-size ranges of unindexed rows.</summary>
    private List<Part> SplitIntoParts(ImmutableArray<VisibleRows> visibleRows, QueryNodeOptions options)
    {
        var parts = new List<Part>();
        for (var segment = 0; segment < visibleRows.Length; segment++)
        {
            var (rows, indexed) = (visibleRows[segment].Rows, 0);
            var rowsOfPart = (int)Math.Max(1, options.SliceFloats / FloatsOfRow(segment, rows));
            var isScanned = _request.Metric.IsDistance() || _lists is not null || options.SearchPath == SearchPath.Scan;
            foreach (var block in isScanned ? [] : SparsePostings.BlocksOf(visibleRows[segment].Segment, _request.VectorField))
            {
                if (block.FirstRow < rows)
                {
                    parts.Add(new Part(segment, block.FirstRow, Math.Min(block.End, rows), block));
                    indexed = block.End;
                }
            }

            for (var first = indexed; first < rows; first += rowsOfPart)
            {
                parts.Add(new Part(segment, first, Math.Min(rows, first + rowsOfPart), null));
            }
        }

        return parts;
    }

    private long FloatsOfRow(int segment, int rows)
    {
        if (_lists is null)
        {
            return FloatsPerRow;
        }

        var looked = Math.Min(rows, SampleRows);
        return Enumerable.Range(0, looked).Select(i => FloatsOf(VectorAt(segment, (int)((long)i * rows / looked))))
            .Append(FloatsPerRow).Max();
    }

    private long FloatsOf(ReadOnlySpan<byte> vector) =>
        _lists is null ? FloatsPerRow : (long)vector.Length / sizeof(float) * _vectorsOfQuery;

    private IEnumerable<(int Row, ReadOnlyMemory<byte> Vector)> Vectors(VisibleRows visible, int first, int end)
    {
        for (var row = visible.Next(first); row < end; row = visible.Next(row))
        {
            var run = visible.Segment.RunOf(row);
            var column = HitColumnGather.Find(run.Columns, _request.VectorField) as BytesColumn;
            var runEnd = Math.Min(end, run.FirstRow + run.Rows);
            for (; row < runEnd; row = visible.Next(row + 1))
            {
                if (column is not null)
                {
                    yield return (row, column.Values.Span[row - run.FirstRow]);
                }
            }
        }
    }

    private ReadOnlySpan<byte> VectorAt(int segment, int row)
    {
        var run = _visibleRows[segment].Segment.RunOf(row);
        return HitColumnGather.Find(run.Columns, _request.VectorField) is BytesColumn column
            ? column.Values.Span[row - run.FirstRow].Span
            : default;
    }

    private Hit HitOf(int segment, int row, float score) =>
        new(_visibleRows[segment].Segment, row, _visibleRows[segment].Segment.KeyOf(row), score, ((long)segment << 32) + row);

    /// <summary>For an iterator: whether the hit ranks after the previous page, and no better row has the same key.</summary>
    private bool BelongsToPage(int query, Hit hit)
    {
        if (_request.After is not { } after)
        {
            return true;
        }

        var order = _order.CompareScores(after.Score, hit.Score);
        if (order > 0 || (order == 0 && !(after.Key is { } key && key.CompareTo(hit.Key) < 0)))
        {
            return false;
        }

        var rows = new List<int>();
        for (var segment = 0; segment < _visibleRows.Length; segment++)
        {
            rows.Clear();
            _visibleRows[segment].Segment.FindKey(hit.Key, _at.Plus(1), _at, rows);
            foreach (var row in rows)
            {
                if (_visibleRows[segment].Contains(row) && Score(query, VectorAt(segment, row)) is var score && IsHit(score)
                    && _order.Compare(HitOf(segment, row, score), hit) < 0)
                {
                    return false;
                }
            }
        }

        return true;
    }

    private float Score(int query, ReadOnlySpan<byte> vector) => _request.Metric switch
    {
        _ when _lists is not null => _lists[query].MaxSim(MemoryMarshal.Cast<byte, float>(vector)),
        MetricType.BM25 => _bm25.Score(_request.ByteQueries[query].Span, vector),
        MetricType.Hamming => BinaryVector.Hamming(_request.ByteQueries[query].Span, vector),
        MetricType.Jaccard => BinaryVector.Jaccard(_request.ByteQueries[query].Span, vector),
        _ => SparseVector.InnerProduct(_request.ByteQueries[query].Span, vector),
    };

    // For distances, RangeFilter ≤ score < Radius. For similarities, Radius < score ≤ RangeFilter. An empty list is not a hit.
    private bool IsHit(float score) =>
        (_lists is not null ? !float.IsNaN(score) : score > 0 || _request.Metric.IsDistance())
        && (_request.Radius is not { } radius || _order.CompareScores(score, radius) < 0)
        && (_request.RangeFilter is not { } bound || _order.CompareScores(bound, score) <= 0);

    /// <param name="Block">The inverted index of the rows, or null if they must be scanned.</param>
    private readonly record struct Part(int Segment, int First, int End, PackedPostings? Block);

    /// <summary>The hits of one query, merged from the parts completed so far.</summary>
    private sealed class QueryHits(BestHits best, int parts)
    {
        private readonly Lock _gate = new();
        private int _open = parts;

        public BestHits Best => best;

        /// <summary>The current score threshold for entering the top k.</summary>
        public float? Last
        {
            get
            {
                lock (_gate)
                {
                    return best.Last;
                }
            }
        }

        /// <returns>The number of hits if this was the last part, otherwise 0.</returns>
        public int Add(BestHits found)
        {
            lock (_gate)
            {
                best.Add(found);
                return --_open == 0 ? best.Take().Count : 0;
            }
        }
    }

    /// <summary>Searches one part for one query.</summary>
    private sealed class PartSearch(ByteVectorSearch search, int query, Part part, BestHits best) : ICandidates
    {
        private long _floats = 1;

        public BestHits Best => best;

        public long Distances { get; private set; }

        public float Least => Math.Max(best.RefreshLast() ?? 0, search._request.Radius ?? 0);

        public long Run()
        {
            var visible = search._visibleRows[part.Segment];
            if (part.Block is { } block)
            {
                var vector = search._request.ByteQueries[query];
                var (terms, saturation) = search._request.Metric == MetricType.BM25
                    ? search._bm25.Prepare(vector.Span)
                    : (Array.ConvertAll(SparseVector.Elements(vector.Span).ToArray(), e => new QueryTerm(e.Index, e.Value)),
                        default(Saturation?));
                // If the filter leaves few rows, scoring them directly is cheaper than reading the postings.
                long rows = visible.Allowed?.Count(part.First, part.End - part.First) ?? part.End - part.First;
                if (BlockMaxSearch.Run(block, terms, saturation, this, rows * FloatsPerRow / FloatsPerPosting) is { } postings)
                {
                    return (postings * FloatsPerPosting) + _floats;
                }
            }

            foreach (var (row, vector) in search.Vectors(visible, part.First, part.End))
            {
                ScoreRow(row, vector.Span);
            }

            return _floats;
        }

        public void Offer(int row)
        {
            if (search._visibleRows[part.Segment].Contains(row))
            {
                ScoreRow(row, search.VectorAt(part.Segment, row));
            }
        }

        private void ScoreRow(int row, ReadOnlySpan<byte> vector)
        {
            search.Stop.ThrowIfCancellationRequested();
            Distances++;
            _floats += search.FloatsOf(vector);
            if (!search._request.IsByElement)
            {
                Keep(row, search.Score(query, vector));
                return;
            }

            var size = sizeof(float) * search._listDim;
            for (var element = 0; element < vector.Length / size; element++)
            {
                Keep(row, search.Score(query, vector.Slice(element * size, size)), element);
            }
        }

        private void Keep(int row, float score, int element = Hit.Whole)
        {
            if (search.IsHit(score) && best.Wants(score) && search.HitOf(part.Segment, row, score) is var hit
                && search.BelongsToPage(query, hit))
            {
                best.Add(hit with { Element = element });
            }
        }
    }
}
