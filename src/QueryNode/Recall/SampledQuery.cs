using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Scan;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Recall;

/// <summary>
/// One query of a finished search, with the keys that it returned. It keeps the search's view, so an exact scan sees the same rows
/// regardless of later writes. The scan has its own loop, so that no optimization of the search can also change its reference.
/// </summary>
internal sealed class SampledQuery : IDisposable
{
    private const int BlockRows = 1024;

    private readonly SearchRequest _request;
    private readonly FieldSchema _field;
    private readonly VectorSpace _space;
    private readonly ScoreCeiling _ceiling;
    private readonly float[] _prepared;
    private readonly HashSet<PrimaryKey> _returned;
    private readonly ReadView _view;

    public SampledQuery(SearchRequest request, int query, SearchResult result, ReadView view)
    {
        _request = request with { Queries = default };
        _field = view.Schema.Find(request.VectorField)!;
        _space = new VectorSpace(request.Metric, _field.Dim);
        _ceiling = ScoreCeiling.Of(request, _field, query);
        _prepared = new float[_field.Dim];
        _space.Prepare(request.Queries.Span.Slice(query * _field.Dim, _field.Dim), _prepared);
        var hits = Enumerable.Range(result.Counts.Take(query).Sum(), result.Counts[query]);
        _returned = [.. hits.Select(hit => RowBatch.KeyOf(result.Keys, hit))];
        _view = view.Over(view.Segments);
        _view.Profile = null; // The exact scan is not a part of the read.
    }

    /// <summary>
    /// The fraction of the exact result that the search found. Hits are matched by their exact scores, so tied rows can replace each
    /// other, but not a closer row.
    /// </summary>
    /// <returns>Null if no row matches, or if the scan was abandoned.</returns>
    public double? MeasureRecall(Func<bool> isAbandoned, CancellationToken ct)
    {
        var (exact, found, distances) = (new TopHits(_request, _ceiling), new TopHits(_request, _ceiling), new float[BlockRows]);
        var uncheckedRows = BlockRows;
        foreach (var (segment, part, first, rows) in _view.FindVisibleRows(_field, keys: null, wanted: null, ct).SelectMany(BlocksOf))
        {
            if (uncheckedRows >= BlockRows && (ct.IsCancellationRequested || isAbandoned()))
            {
                return null;
            }

            uncheckedRows = (uncheckedRows % BlockRows) + rows;
            RowDistances.Measure(part.Source, first - part.FirstRow, _prepared, distances.AsSpan(0, rows));
            for (var i = 0; i < rows; i++)
            {
                if (_space.Score(distances[i]) is var score && exact.Wants(score))
                {
                    var hit = new Hit(FoundRow.Of(segment, first + i), score);
                    exact.Offer(hit);
                    if (_returned.Contains(hit.Row.Key))
                    {
                        found.Offer(hit);
                    }
                }
            }
        }

        var (expected, foundByScore) = (exact.Sorted(), found.Sorted().ToLookup(hit => hit.Score));
        var correct = expected.CountBy(hit => hit.Score).Sum(tied => Math.Min(tied.Value, foundByScore[tied.Key].Count()));
        return expected.Count == 0 ? null : (double)correct / expected.Count;
    }

    public void Dispose() => _view.Dispose();

    /// <summary>Divides a segment's visible rows into blocks of consecutive rows.</summary>
    private IEnumerable<(Segment Segment, VectorPart Part, int First, int Rows)> BlocksOf(VisibleRows visible)
    {
        var parts = new List<VectorPart>();
        visible.Segment.AddVectors(_field.Id, _request.Metric, visible.Rows, parts);
        foreach (var part in parts)
        {
            var end = part.FirstRow + part.Rows;
            for (var row = visible.Next(part.FirstRow); row < end; row = visible.Next(row))
            {
                var first = row;
                while (row < end && row - first < BlockRows && visible.Contains(row))
                {
                    row++;
                }

                yield return (visible.Segment, part, first, row - first);
            }
        }
    }
}
