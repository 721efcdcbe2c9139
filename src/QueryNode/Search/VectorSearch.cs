using System.Collections.Immutable;
using MiniMilvus.Core.Query;
using MiniMilvus.Index;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Finds the candidates among dense vectors: with an index where there is one, and with a scan for the other rows. The rows are divided
/// into slices that run in parallel, each with one heap per query. If duplicate keys, range bounds, a deferred filter or ties mean that
/// the heap may not contain the full top k, the slice is searched again with a larger heap.
/// </summary>
internal sealed class VectorSearch(
    HitCollector hits, int dimension, ImmutableArray<VisibleRows> visible, ReadServices node, CancellationToken ct)
{
    /// <summary>Rows requested beyond k, so that all rows tied with the last are usually seen and ties are broken by key (Q5).</summary>
    private const int TieRows = 8;

    /// <summary>If more rows than this are tied, ties are broken by segment order instead of by key, except in a page.</summary>
    private const int TiedRowsMax = 1024;

    /// <summary>
    /// A search discards the rows that are closer than its inner bound or fail a deferred filter. Once it has discarded this many, it scans
    /// the slice instead of retrying with a larger heap.
    /// </summary>
    private const int DiscardedRowsMax = 1024;

    /// <summary>A segment has a backlog if its unindexed rows fill this many indexing steps. Steady writes stay well below that.</summary>
    private const int BacklogSteps = 8;

    private const int BlockRows = 64, StackResultsMax = 256;

    private readonly SearchRequest _request = hits.Request;
    private readonly bool _rechecks = visible.Any(rows => rows.Recheck is not null);
    private readonly VectorSpace _space = new(hits.Request.Metric, dimension);

    /// <summary>Plans one work item for each combination of a row slice and a group of queries.</summary>
    /// <param name="willBeIndexed">Whether background indexing will eventually cover the rows of a segment.</param>
    public TimeSlicedWork Plan(Func<Segment, bool> willBeIndexed)
    {
        var (tasks, parts, options) = (new List<SearchTask>(), new List<VectorPart>(), node.Options);
        var backlogRowsMin = BacklogSteps * options.GraphStepOf(dimension);
        var backlogCost = 0L;
        for (var i = 0; i < visible.Length; i++)
        {
            parts.Clear();
            visible[i].Segment.AddVectors(_request.VectorField, _request.Metric, visible[i].Rows, parts);
            foreach (var part in parts)
            {
                // An iterator uses no index, because a row that the index misses would never appear on any page.
                SearchTask.Add(_request.Options.IsPage ? part with { Index = null } : part, visible[i].Slice(part.FirstRow, part.Rows),
                    ((long)i << 32) + part.FirstRow, SearchFor(_request.TopK), tasks);

                // A part's last task scans its unindexed rows.
                var unindexed = part.Rows - (part.Index?.Count ?? 0);
                if (unindexed >= Math.Min(backlogRowsMin, SignBlock.Rows) && willBeIndexed(visible[i].Segment))
                {
                    var isExact = unindexed < SignBlock.Rows || _request.Options.IsPage || options.SearchPath == SearchPath.Scan;
                    tasks[^1] = isExact ? tasks[^1] : tasks[^1].WithSigns();
                    backlogCost += unindexed >= backlogRowsMin ? tasks[^1].Cost : 0;
                }
            }
        }

        var isBacklogScan = backlogCost > 2L * options.SliceFloats && backlogCost > tasks.Sum(task => task.Cost) / 2;
        var threads = isBacklogScan ? options.BacklogScanThreads : options.SearchThreads;
        var groups = (_request.QueryCount + options.QueriesPerJob - 1) / options.QueriesPerJob;
        var slices = SearchTask.Slice(tasks, options.SliceFloats, Math.Max(1, threads / groups));
        return new TimeSlicedWork((long)groups * slices.Length, part =>
        {
            var (slice, first, count) = PartOf(part);
            var stats = default(SearchStats);
            try
            {
                var heaps = NeedsEveryDistance ? null : FindNearest(slice, first, count, (long)_request.TopK + TieRows, ref stats);
                Collect(heaps, slice, first, count, ref stats);
            }
            catch (OperationCanceledException)
            {
                hits.Add(new SearchCost { DistancesComputed = stats.DistanceComputations }); // How far a read got before its timeout.
                throw;
            }

            return options.SliceFloats; // Each work item counts as a full time slice.
        })
        {
            IsShort = !isBacklogScan && _request.QueryCount * slices.Max(s => s.Sum(task => task.Cost)) <= 2L * options.SliceFloats,
            AsBacklogScan = isBacklogScan ? part => InSteps(PartOf(part)) : null,
            IsParallel = groups * slices.Length > 1,
        };

        Part PartOf(long part)
        {
            var first = (int)(part / slices.Length) * options.QueriesPerJob;
            return new Part(slices[(int)(part % slices.Length)], first, Math.Min(options.QueriesPerJob, _request.QueryCount - first));
        }
    }

    private BacklogScan InSteps(Part part)
    {
        var ((slice, first, count), stats) = (part, default(SearchStats));
        var heaps = NeedsEveryDistance ? null : NewHeaps(slice, count, (long)_request.TopK + TieRows);
        return new BacklogScan(
            heaps is null ? [] : slice.SelectMany(task => task.Split(node.Options.SliceFloats)),
            task => Run(task, first, heaps!, ref stats),
            () => Collect(heaps, slice, first, count, ref stats),
            count * slice.Sum(task => task.SteadyCost));
    }

    /// <summary>A page cannot use a heap of the nearest rows if it may discard any number of them.</summary>
    private bool NeedsEveryDistance =>
        _request.Options.IsPage && (_rechecks || _request.Options is not { After: null, RangeFilter: null });

    private int Ef => _request.Options.Ef > 0 ? _request.Options.Ef : node.Options.EfDefault;

    // Under a deferred filter, the hits may be the last rows of the heap, so the beam must reach well beyond it.
    private IndexSearch SearchFor(int k) => new(k, Math.Max(_rechecks ? 3 * k : k, Ef))
    {
        Options = _request.Options,
        Farthest = _request.Options.Radius is { } radius ? _space.DistanceOfScore(radius) : float.PositiveInfinity,
        Path = node.Options.SearchPath,
    };

    /// <param name="heaps">Null if <see cref="NeedsEveryDistance"/>.</param>
    private void Collect(TopKHeap[]? heaps, ImmutableArray<SearchTask> slice, int first, int count, ref SearchStats stats)
    {
        for (var i = 0; i < count; i++)
        {
            hits.Add(first + i, heaps is null ? ScanAll(slice, first + i, ref stats) : Offer(heaps[i], slice, first + i, ref stats));
        }

        hits.Add(new SearchCost { DistancesComputed = stats.DistanceComputations });
    }

    private TopHits Offer(TopKHeap heap, ImmutableArray<SearchTask> slice, int query, ref SearchStats stats)
    {
        var (top, nearest) = (hits.NewPart(query), heap.DrainSorted());
        foreach (var neighbor in nearest)
        {
            Offer(top, neighbor.Key, neighbor.Distance);
        }

        var found = top.Sorted().Count;
        if (nearest.Length < heap.K || top.IsTooFar(_space.Score(nearest[^1].Distance))
            || (found == _request.TopK && heap.K >= TiedRowsMax && !_request.Options.IsPage))
        {
            return top;
        }

        var discardsMany = (_rechecks || _request.Options.RangeFilter is not null) && nearest.Length - found >= DiscardedRowsMax;
        return discardsMany || _request.Options.IsPage
            ? ScanAll(slice, query, ref stats)
            : Offer(FindNearest(slice, query, 1, 4L * heap.K, ref stats)[0], slice, query, ref stats);
    }

    private void Offer(TopHits top, long segmentAndRow, float distance)
    {
        var (rows, row) = (visible[(int)(segmentAndRow >> 32)], (int)segmentAndRow);
        if (top.Wants(_space.Score(distance)) && rows.Recheck?.Invoke(row) != false)
        {
            top.Offer(new Hit(FoundRow.Of(rows.Segment, row), _space.Score(distance)));
        }
    }

    private TopHits ScanAll(ImmutableArray<SearchTask> slice, int query, ref SearchStats stats)
    {
        var (top, prepared, distances) = (hits.NewPart(query), new float[dimension], new float[BlockRows]);
        _space.Prepare(_request.Queries.Span.Slice(query * dimension, dimension), prepared);
        foreach (var task in slice)
        {
            for (var row = task.First; row < task.End && (row = task.Allowed?.NextSet(row) ?? row) >= 0 && row < task.End;)
            {
                ct.ThrowIfCancellationRequested();
                var block = distances.AsSpan(0, Math.Min(BlockRows, task.End - row));
                while (task.Allowed?.Get(row + block.Length - 1) == false)
                {
                    block = block[..^1];
                }

                RowDistances.Measure(task.Source, row, prepared, block);
                stats.DistanceComputations += block.Length;
                for (var i = 0; i < block.Length; i++, row++)
                {
                    if (task.Allowed?.Get(row) != false)
                    {
                        Offer(top, task.KeyBase + row, float.IsNaN(block[i]) ? float.PositiveInfinity : block[i]); // As in a heap.
                    }
                }
            }
        }

        return top;
    }

    /// <returns>One heap per query. If a heap is not full, there are no more candidates.</returns>
    private TopKHeap[] FindNearest(ImmutableArray<SearchTask> slice, int first, int count, long k, ref SearchStats stats)
    {
        var heaps = NewHeaps(slice, count, k);
        var queues = slice.Length > 1 ? Array.ConvertAll(heaps, _ => new RerankQueue()) : null;
        foreach (var task in slice)
        {
            Run(task, first, heaps, ref stats, task.Index is QuantizedGraph ? queues : null);
        }

        for (var i = 0; i < queues?.Length; i++)
        {
            var query = _request.Queries.Span.Slice((first + i) * dimension, dimension);
            queues[i].Finish(_space, query, SearchFor(heaps[i].K).Farthest, ref heaps[i], ref stats);
        }

        return heaps;
    }

    private static TopKHeap[] NewHeaps(ImmutableArray<SearchTask> slice, int count, long k)
    {
        // The + 1 leaves a slot free when the heap has every row, which tells the caller that no candidates remain.
        var (heaps, size) = (new TopKHeap[count], (int)Math.Min(k, slice.Sum(task => (long)task.Rows) + 1));
        for (var i = 0; i < count; i++)
        {
            heaps[i] = new TopKHeap(size);
        }

        return heaps;
    }

    private void Run(in SearchTask task, int firstQuery, TopKHeap[] heaps, ref SearchStats stats, RerankQueue[]? queues = null)
    {
        ct.ThrowIfCancellationRequested();
        var search = SearchFor(heaps[0].K);
        var queries = _request.Queries.Span.Slice(firstQuery * dimension, heaps.Length * dimension);
        if (task.Index is not { } index)
        {
            stats.DistanceComputations += (long)heaps.Length * (task.Allowed?.Count(task.First, task.Rows) ?? task.Rows);
            if (task.UsesSigns)
            {
                stats.DistanceComputations += SignScan.ScanBatch(
                    task.Source, task.First, task.Rows, queries, task.Allowed, heaps, task.KeyBase, search.Ef, InstructionSets.Chosen);
            }
            else
            {
                ExactScan.ScanBatch(task.Source, task.First, task.Rows, queries, task.Allowed, heaps, task.KeyBase);
            }

            return;
        }

        var results = search.K <= StackResultsMax ? stackalloc Neighbor[search.K] : new Neighbor[search.K];
        for (var i = 0; i < heaps.Length; i++)
        {
            ct.ThrowIfCancellationRequested();
            search = search with { Allowed = task.Allowed, RowLimit = task.Rows, PruneBeyond = heaps[i].Threshold, Reranking = queues?[i] };
            search.Reranking?.KeyBase = task.KeyBase;
            var found = index.Search(queries.Slice(i * dimension, dimension), search, node.Scratch, results, ref stats);
            foreach (var neighbor in results[..found])
            {
                heaps[i].Push(task.KeyBase + neighbor.Key, neighbor.Distance);
            }
        }
    }

    private readonly record struct Part(ImmutableArray<SearchTask> Slice, int FirstQuery, int Queries);
}
