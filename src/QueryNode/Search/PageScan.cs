using System.Collections.Immutable;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Scan;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// A page of a search iterator: the first k rows behind a place in the order of score and key. Every visible row is measured and no index
/// is asked: what a graph passes over would be in no page at all. So the pages together have each key once, also among equal scores.
/// </summary>
internal sealed class PageScan
{
    private const int BlockRows = 1024;

    private readonly SearchRequest _request;
    private readonly ImmutableArray<VisibleRows> _visibleRows;
    private readonly Timestamp _at;
    private readonly List<(int Segment, VectorPart Part)> _parts = [];
    private readonly VectorSpace _space;
    private readonly HitOrder _order;
    private readonly float[] _query;
    private readonly CancellationToken _ct;
    private long _distances;

    public PageScan(SearchRequest request, ImmutableArray<VisibleRows> visibleRows, Timestamp at, int dimension, CancellationToken ct)
    {
        (_request, _visibleRows, _at, _space, _ct) = (request, visibleRows, at, new VectorSpace(request.Metric, dimension), ct);
        _order = new HitOrder(_space);
        _query = new float[dimension];
        _space.Prepare(request.Queries.Span, _query);
        var parts = new List<VectorPart>();
        for (var i = 0; i < visibleRows.Length; i++)
        {
            parts.Clear();
            visibleRows[i].Segment.AddVectors(request.VectorField, request.Metric, visibleRows[i].Rows, parts);
            _parts.AddRange(parts.Select(p => (i, p)));
        }
    }

    public SearchCost Cost => new(
        _distances, _visibleRows.Sum(c => (long)c.Count), _visibleRows.Count(c => c.Segment.IsGrowing),
        _visibleRows.Count(c => !c.Segment.IsGrowing));

    public TopKResult Run()
    {
        for (var wanted = _request.TopK; ; wanted = (int)Math.Min(2L * wanted, Array.MaxLength))
        {
            var hits = Collect(wanted);
            var isAll = hits.Count < wanted;
            hits.RemoveAll(IsRepeated);
            if (isAll || hits.Count >= _request.TopK)
            {
                hits.RemoveRange(Math.Min(hits.Count, _request.TopK), Math.Max(0, hits.Count - _request.TopK));
                return new TopKResult([hits], _distances);
            }
        }
    }

    private List<Hit> Collect(int wanted)
    {
        var best = new List<Hit>();
        var distances = new float[BlockRows];
        float? last = null; // the score of the last of the best, when there are enough
        foreach (var (segment, part) in _parts)
        {
            for (var first = 0; first < part.Rows; first += BlockRows)
            {
                _ct.ThrowIfCancellationRequested();
                var block = distances.AsSpan(0, Math.Min(BlockRows, part.Rows - first));
                RowDistances.Measure(part.Source, first, _query, block);
                _distances += block.Length;
                for (var i = 0; i < block.Length; i++)
                {
                    var (row, score) = (part.FirstRow + first + i, _space.Score(block[i]));
                    if ((last is { } worst && _order.CompareScores(worst, score) < 0) || !_visibleRows[segment].Contains(row)
                        || !IsInRange(score))
                    {
                        continue;
                    }

                    var hit = HitOf(segment, row, score);
                    if (IsBehind(hit))
                    {
                        best.Add(hit);
                    }
                }

                if (best.Count >= 2L * wanted)
                {
                    last = KeepFirst(best, wanted);
                }
            }
        }

        KeepFirst(best, wanted);
        return best;
    }

    private float? KeepFirst(List<Hit> hits, int count)
    {
        hits.Sort(_order);
        hits.RemoveRange(Math.Min(hits.Count, count), Math.Max(0, hits.Count - count));
        return hits.Count == count ? hits[^1].Score : null;
    }

    private Hit HitOf(int segment, int row, float score) =>
        new(_visibleRows[segment].Segment, row, _visibleRows[segment].Segment.KeyOf(row), score, ((long)segment << 32) + row);

    private bool IsBehind(Hit hit)
    {
        if (_request.After is not { } after)
        {
            return true;
        }

        var order = _order.CompareScores(after.Score, hit.Score);
        return order < 0 || (order == 0 && after.Key is { } key && key.CompareTo(hit.Key) < 0);
    }

    /// <summary>Whether another visible row of the key comes first: an insert may bring a key that is there.</summary>
    private bool IsRepeated(Hit hit)
    {
        _ct.ThrowIfCancellationRequested();
        var rows = new List<int>();
        for (var segment = 0; segment < _visibleRows.Length; segment++)
        {
            rows.Clear();
            _visibleRows[segment].Segment.FindKey(hit.Key, _at.Plus(1), _at, rows);
            foreach (var row in rows)
            {
                if (_visibleRows[segment].Contains(row) && !(_visibleRows[segment].Segment == hit.Segment && row == hit.Row)
                    && ScoreOf(segment, row) is { } score && IsInRange(score) && _order.Compare(HitOf(segment, row, score), hit) < 0)
                {
                    return true;
                }
            }
        }

        return false;
    }

    private float? ScoreOf(int segment, int row)
    {
        var (_, part) = _parts.Find(p => p.Segment == segment && row >= p.Part.FirstRow && row < p.Part.FirstRow + p.Part.Rows);
        if (part.Source is null)
        {
            return null;
        }

        Span<float> distance = stackalloc float[1];
        RowDistances.Measure(part.Source, row - part.FirstRow, _query, distance);
        return _space.Score(distance[0]);
    }

    // L2: RangeFilter ≤ s < Radius; IP, COSINE: Radius < s ≤ RangeFilter.
    private bool IsInRange(float score) =>
        (_request.Radius is not { } radius || _order.CompareScores(score, radius) < 0)
        && (_request.RangeFilter is not { } bound || _order.CompareScores(bound, score) <= 0);
}
