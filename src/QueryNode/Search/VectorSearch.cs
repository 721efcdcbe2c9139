using System.Collections.Immutable;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>A found row: which segment of the read, which row, and its score as users see it.</summary>
/// <param name="Place">Among the rows of the read; the last to decide between equals.</param>
internal readonly record struct Hit(SegmentRows Segment, int Row, PrimaryKey Key, float Score, long Place)
{
    /// <summary>As <see cref="Element"/>: the row itself was found.</summary>
    public const int Whole = -1;

    /// <summary>Which vector of the row's list was found.</summary>
    public int Element { get; init; } = Whole;
}

/// <summary>The hits of some queries, and what they cost.</summary>
internal sealed record TopKResult(IReadOnlyList<List<Hit>> Queries, long Distances);

/// <summary>
/// Top-k of some queries over the segments of a read. All segments offer their rows to one heap a query: graphs for what is linked, exact
/// scans for the rest. Long scans are cut into slices that several threads can take; what comes out does not depend on how many. Where keys
/// repeat, a range cuts or rows at one distance lie across the end, the heap is enlarged until k rows are left or no row is.
/// </summary>
internal sealed class VectorSearch
{
    /// <summary>Rows asked for beyond k, so that equal distances at the end are usually seen whole, and their keys decide (Q5).</summary>
    private const int TieRows = 8;

    /// <summary>Where more rows than this are equally near, the order of segments decides between them.</summary>
    private const int TiedRowsMax = 1024;

    /// <summary>Where more rows than this are nearer than a range begins, to measure all costs less than to search again.</summary>
    private const int NearerRowsMax = 1024;

    private readonly SearchRequest _request;
    private readonly ImmutableArray<VisibleRows> _visibleRows;
    private readonly ImmutableArray<ImmutableArray<SearchTask>> _slices;
    private readonly VectorSpace _space;
    private readonly HnswScratchPool _scratch;
    private readonly int _ef;
    private readonly float _refineK;
    private readonly float _farthest;
    private readonly long _visibleCount;
    private readonly HitOrder _order;
    private readonly SearchPath _path;
    private readonly Timestamp _at;
    private readonly CancellationToken _ct;

    /// <param name="slicesMax">Threads that may be at one query at once.</param>
    public VectorSearch(SearchRequest request, ImmutableArray<VisibleRows> visibleRows, Timestamp at, int dimension,
        QueryNodeOptions options, HnswScratchPool scratch, int slicesMax, CancellationToken ct)
    {
        _request = request;
        (_visibleRows, _at) = (visibleRows, at);
        _space = new VectorSpace(request.Metric, dimension);
        _order = new HitOrder(_space);
        _ct = ct;
        _path = options.SearchPath;
        _scratch = scratch;
        _ef = request.Ef > 0 ? request.Ef : options.EfDefault;
        _refineK = request.RefineK > 0 ? request.RefineK : options.RefineKDefault;
        _farthest = request.Radius is { } radius ? _space.DistanceOfScore(radius) : float.PositiveInfinity;
        var tasks = new List<SearchTask>();
        var parts = new List<VectorPart>();
        for (var i = 0; i < visibleRows.Length; i++)
        {
            var visible = visibleRows[i];
            _visibleCount += visible.Count;
            parts.Clear();
            visible.Segment.AddVectors(request.VectorField, request.Metric, visible.Rows, parts);
            foreach (var part in parts)
            {
                SearchTask.Add(
                    part, Bits(visible, part), ((long)i << 32) + part.FirstRow, request.Probes, Math.Max(_ef, request.TopK), tasks);
            }
        }

        _slices = SearchTask.Slice(tasks, options.SliceFloats, slicesMax);
        IsShort = request.QueryCount * _slices.Max(s => s.Sum(p => p.Cost)) <= 2L * options.SliceFloats;
    }

    /// <summary>Whether each slice is soon done for all queries.</summary>
    public bool IsShort { get; }

    /// <summary>How many threads can share a query.</summary>
    public int Slices => _slices.Length;

    public SearchCost Cost(long distances) =>
        new(distances, _visibleCount, _visibleRows.Count(c => c.Segment.IsGrowing), _visibleRows.Count(c => !c.Segment.IsGrowing));

    /// <summary>What a slice has for the queries first … first + count − 1.</summary>
    public PartialTopK Collect(int slice, int first, int count)
    {
        var stats = default(SearchStats);
        var heaps = Collect([_slices[slice]], first, count, _request.TopK + TieRows, ref stats);
        return new PartialTopK(heaps, stats.DistanceComputations);
    }

    /// <summary>Answers the queries first … first + count − 1 from what all slices have.</summary>
    public TopKResult Finish(int first, int count, IReadOnlyList<PartialTopK> slices)
    {
        var stats = default(SearchStats);
        var k = _request.TopK;
        var answers = new List<List<Hit>>(count);
        for (var i = 0; i < count; i++)
        {
            var wanted = k + TieRows;
            var found = Merge(slices, i);
            while (true)
            {
                var hits = Reduce(found, out var isBeyondRange);
                var isAll = found.Length < wanted || wanted >= _visibleCount;
                var isTied = hits.Count == k && _space.Score(found[^1].Distance) == hits[^1].Score && wanted < TiedRowsMax;
                if ((hits.Count == k && !isTied) || isAll || isBeyondRange)
                {
                    answers.Add(hits);
                    break;
                }

                if (_request.RangeFilter is not null && found.Length - hits.Count >= NearerRowsMax)
                {
                    var page = MeasureAll(first + i);
                    stats.DistanceComputations += page.Distances;
                    answers.Add(page.Queries[0]);
                    break;
                }

                wanted = (int)Math.Min(wanted * 4L, _visibleCount);
                found = Collect(_slices, first + i, 1, wanted, ref stats)[0].DrainSorted();
            }
        }

        return new TopKResult(answers, stats.DistanceComputations + slices.Sum(s => s.Distances));
    }

    private TopKResult MeasureAll(int query)
    {
        var alone = _request with { Queries = _request.Queries.Slice(query * _space.Dimension, _space.Dimension), QueryCount = 1 };
        return new PageScan(alone, _visibleRows, _at, _space.Dimension, _ct).Run();
    }

    private static Neighbor[] Merge(IReadOnlyList<PartialTopK> slices, int query)
    {
        ref var heap = ref slices[0].Heaps[query];
        for (var slice = 1; slice < slices.Count; slice++)
        {
            foreach (var neighbor in slices[slice].Heaps[query].DrainSorted())
            {
                heap.Push(neighbor.Key, neighbor.Distance);
            }
        }

        return heap.DrainSorted();
    }

    private TopKHeap[] Collect(ImmutableArray<ImmutableArray<SearchTask>> slices, int first, int count, int k, ref SearchStats stats)
    {
        var bounded = (int)Math.Max(1, Math.Min(k, _visibleCount));
        var heaps = new TopKHeap[count];
        for (var i = 0; i < count; i++)
        {
            heaps[i] = new TopKHeap(bounded);
        }

        var queries = _request.Queries.Span.Slice(first * _space.Dimension, count * _space.Dimension);
        var results = new Neighbor[bounded];
        foreach (var task in slices.Length == 1 ? slices[0] : [.. slices.SelectMany(s => s)])
        {
            _ct.ThrowIfCancellationRequested();
            if (task.Index is not { } index)
            {
                stats.DistanceComputations += (long)count * (task.Allowed?.Count(task.First, task.Rows) ?? task.Rows);
                ExactScan.ScanBatch(task.Source, task.First, task.Rows, queries, task.Allowed, heaps, task.KeyBase);
                continue;
            }

            for (var i = 0; i < count; i++)
            {
                _ct.ThrowIfCancellationRequested();
                var search = new IndexSearch(bounded, Math.Max(_ef, bounded))
                {
                    Allowed = task.Allowed, RowLimit = task.Rows, RefineK = _refineK, Probes = _request.Probes, Path = _path,
                    // What is farther than all that the heap holds won't enter it. Lists would take that for a range, and scan more.
                    Farthest = index is InvertedLists ? _farthest : Math.Min(_farthest, heaps[i].Threshold),
                };
                var found = index.Search(queries.Slice(i * _space.Dimension, _space.Dimension), search, _scratch, results, ref stats);
                foreach (var neighbor in results.AsSpan(0, found))
                {
                    heaps[i].Push(task.KeyBase + neighbor.Key, neighbor.Distance);
                }
            }
        }

        return heaps;
    }

    // Best first; equal distances by key, then by age: the same order every time (Q5).
    private List<Hit> Reduce(Neighbor[] found, out bool isBeyondRange)
    {
        isBeyondRange = false;
        var hits = new List<Hit>(found.Length);
        var hasTies = false;
        foreach (var neighbor in found)
        {
            var segment = _visibleRows[(int)(neighbor.Key >> 32)].Segment;
            var row = (int)(uint)neighbor.Key;
            var score = _space.Score(neighbor.Distance);
            if (IsTooFar(score))
            {
                isBeyondRange = true;
                break;
            }

            if (!IsTooNear(score))
            {
                hasTies |= hits.Count > 0 && hits[^1].Score == score;
                hits.Add(new Hit(segment, row, segment.KeyOf(row), score, neighbor.Key));
            }
        }

        if (hasTies)
        {
            hits.Sort(_order); // Otherwise they are already in order.
        }

        var (seen, kept) = (new HashSet<PrimaryKey>(hits.Count), 0);
        for (var i = 0; i < hits.Count && kept < _request.TopK; i++)
        {
            if (seen.Add(hits[i].Key))
            {
                hits[kept++] = hits[i];
            }
        }

        hits.RemoveRange(kept, hits.Count - kept);
        return hits;
    }

    // L2: RangeFilter ≤ s < Radius; IP, COSINE: Radius < s ≤ RangeFilter.
    private bool IsTooFar(float score) =>
        _request.Radius is { } radius && (_space.LargerScoreIsBetter ? !(score > radius) : !(score < radius));

    private bool IsTooNear(float score) =>
        _request.RangeFilter is { } bound && (_space.LargerScoreIsBetter ? score > bound : score < bound);

    private static BitSet? Bits(VisibleRows visible, in VectorPart part)
    {
        if (visible.Allowed is null || (part.FirstRow & 63) == 0)
        {
            return visible.Slice(part.FirstRow, part.Rows);
        }

        // Parts made from single batches begin anywhere.
        var bits = new BitSet(part.Rows);
        for (var row = 0; row < part.Rows; row++)
        {
            bits.Set(row, visible.Allowed.Get(part.FirstRow + row));
        }

        return bits;
    }
}
