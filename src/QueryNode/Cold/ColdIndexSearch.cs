using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Cold;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Cold;

// A top-k search of cold segments in four round trips to the bucket (decision 24):
//
//   trip  reads                                        and, if some rows may be invisible
//   1     each manifest and the centroids
//   2     the nearest lists of 1-bit codes             the keys, the ticks, the delete files and the filter's columns
//   3     the vectors of the best candidates overall
//   4     the keys and output fields of the top k

/// <summary>Searches the cold segments that have a cold index. Scores are exact, but a neighbor may be missed, as with a graph.</summary>
internal sealed class ColdIndexSearch
{
    /// <summary>The approximate bytes of range reads for each hit. A search that would read more than all vectors scans them.</summary>
    private const long BytesPerHit = 64 << 10;

    /// <summary>If deletes leave fewer rows per hit in the probed lists, all lists are read.</summary>
    private const int RowsPerHitMin = 8;

    private readonly ColdRead _read;
    private readonly SearchRequest _request;
    private readonly IComputePool _pool;
    private readonly VectorSpace _space;
    private readonly double _effort;
    private readonly int _rerankedMin;
    private readonly Target[] _targets = [];

    public ColdIndexSearch(ColdRead read, SearchRequest request, CollectionRecord collection, QueryNodeOptions options, IComputePool pool)
    {
        (_read, _request, _pool) = (read, request, pool);

        // Any other option, including a new one, makes the search scan the segments, so that it cannot be ignored.
        var isPlain = request.Options with { Ef = 0, Probes = 0, RefineK = 0, IgnoreGrowing = false } == default;
        if (!isPlain || !request.ByteQueries.IsEmpty || options.SearchPath == SearchPath.Scan
            || collection.Indexes.FirstOrDefault(i => i.Field == request.VectorField && i.Metric == request.Metric) is not { } index)
        {
            return;
        }

        var field = collection.Schema.Find(request.VectorField)!;
        var hasLists = IndexFormat.Of(field, index)?.Options.HasFlag(TuningOptions.Probes) == true;
        var probed = hasLists ? (double)request.Probes / IvfOptions.Of(IndexKind.Of(field, index)).Lists : 0;
        _space = new VectorSpace(request.Metric, field.Dim);
        // A request for more than the default ef, or for more than an eighth of the IVF lists, gets proportionally more here too.
        _effort = Math.Max(1, Math.Max(8 * probed, (double)request.Ef / Math.Max(options.EfDefault, request.TopK)));
        var targets = read.Parts.SelectMany(
            p => p.Stored.Record.Indexes.Where(i => i.IndexId == index.Id && i.ColdHeadBytes > 0), (p, i) => new Target(p, i)).ToArray();
        var vectorBytes = targets.Sum(t => t.Part.Stored.Record.Rows) * field.Dim * sizeof(float);
        _targets = probed < 1 && BytesPerHit * request.TopK * request.QueryCount < vectorBytes ? targets : [];
        _rerankedMin = request.TopK;
        if (options.IsColdSearchExact)
        {
            (_targets, _effort, _rerankedMin) = (targets, double.PositiveInfinity, int.MaxValue);
        }
    }

    /// <summary>The segments that this search covers.</summary>
    public IEnumerable<ColdPart> Parts => _targets.Select(t => t.Part);

    /// <returns>False if the segments must be scanned instead: an index is damaged, or there are too few distinct keys.</returns>
    public async Task<bool> TryRunAsync(HitCollector hits, CancellationToken ct)
    {
        if (_targets.Length == 0)
        {
            return true;
        }

        ColdCandidates[] best = [.. Enumerable.Range(0, _request.QueryCount).Select(_ => new ColdCandidates(_rerankedMin, _effort))];
        await Concurrently.ForEachAsync(
            _targets.Index(), ColdRead.SegmentsAtOnce, (t, token) => ProbeAsync(t.Item, (long)t.Index << 32, best, token), ct);
        if (_targets.Any(t => t.IsDamaged))
        {
            return false;
        }

        var queries = best.Select((found, query) =>
            found.Select().Select(key => new Candidate(_targets[key >> 32], (int)key, query)).ToList()).ToList();
        await Concurrently.ForEachAsync(queries.SelectMany(c => c).GroupBy(c => c.Target), ColdRead.SegmentsAtOnce, RerankAsync, ct);
        var cost = new SearchCost(queries.Sum(c => c.Count), _targets.Sum(t => t.Visible), 0, _targets.Length);
        return await TryOfferAsync([.. queries.Select(Nearest)], cost, hits, ct) || await TryOfferAsync(queries, cost, hits, ct);
    }

    private async Task ProbeAsync(Target target, long keyBase, ColdCandidates[] best, CancellationToken ct)
    {
        var stored = target.Part.Stored;
        using var centroids = await _read.Files.Centroids.ReserveAsync(3L * target.File.ColdHeadBytes, ct); // As stored, and as floats.
        var opening = _read.OpenAsync(stored, ct);
        var filtering = FindVisibleAsync(target.Part, ct);
        await Task.WhenAll(opening, filtering, TryScanAsync());
        target.Visible = (await filtering)?.Count() ?? stored.Record.Rows;

        async Task TryScanAsync()
        {
            try
            {
                await _read.Files.Store.RefetchingAsync(stored.Record, ScanAsync);
            }
            catch (MiniMilvusException e) when (SegmentStore.IsDamage(e))
            {
                target.IsDamaged = true;
                stored.ReportDamage(new DamagedIndex(target.File, e.Message));
            }
        }

        async Task<int> ScanAsync()
        {
            try
            {
                var head = await _read.Files.Store.Objects.GetRangeAsync(target.Path, 0, target.File.ColdHeadBytes, ct);
                var reader = await opening;
                var index = ColdIndex.Open(head, _space, reader.Manifest.Rows, reader.Indexed(_request.VectorField).Checksum);
                // The nearest rows that pass a filter may be in any list.
                var (seen, isAll) = await ScanListsAsync(index, _read.Resident.Filter is null ? _effort : double.PositiveInfinity);
                var isSparse = await filtering is { } allowed
                    && (2 * allowed.Count() < allowed.Length || seen < RowsPerHitMin * _request.TopK);
                return isSparse && !isAll ? (await ScanListsAsync(index, double.PositiveInfinity)).Seen : seen;
            }
            catch (InvalidDataException e)
            {
                throw MiniMilvusException.Corrupted($"{target.Path}: {e.Message}", e);
            }
        }

        async Task<(int Seen, bool IsAll)> ScanListsAsync(ColdIndex index, double effort)
        {
            var probe = await _pool.RunAsync(() => index.Probe(_request.Queries, _request.TopK, effort), ct);
            using var lease = await _read.Files.Ranges.ReserveAsync(probe.Ranges.Sum(r => (long)r.Bytes), ct);
            var lists = await Task.WhenAll(
                probe.Ranges.Select(r => _read.Files.Store.Objects.GetRangeAsync(target.Path, r.Offset, r.Bytes, ct).AsTask()));
            var allowed = await filtering;
            return (await _pool.RunAsync(() => probe.Scan(lists, allowed, keyBase, best), ct), probe.IsExhaustive);
        }
    }

    /// <returns>Null if all rows are visible.</returns>
    private async Task<BitSet?> FindVisibleAsync(ColdPart part, CancellationToken ct)
    {
        if (_read.SeesAllOf(part))
        {
            return null;
        }

        using var view = await _read.LoadAsync(part, FilterFields.Of(_read.Resident.Filter), ct);
        var rows = view.Segments[0].Rows;
        return await view.RunAsync(_pool, false, () => view.FindVisibleRows(ct), ct) is [var visible]
            ? visible.Count == rows ? null : (visible.Allowed ?? new BitSet(visible.Rows, true)).Extend(rows, false)
            : new BitSet(rows);
    }

    private async Task RerankAsync(IGrouping<Target, Candidate> candidates, CancellationToken ct)
    {
        int[] rows = [.. candidates.Select(c => c.Row).Distinct().Order()];
        var columns = await _read.ReadRowsAsync(candidates.Key.Part.Stored, [_request.VectorField], rows, ct);
        var vectors = ContiguousVectors.Of(_request.Metric, columns[0]);
        var (query, distance) = (new float[_space.Dimension], new float[1]);
        foreach (var candidate in candidates)
        {
            _space.Prepare(_request.Queries.Span.Slice(candidate.Query * query.Length, query.Length), query);
            RowDistances.Measure(vectors, Array.BinarySearch(rows, candidate.Row), query, distance);
            candidate.Distance = distance[0];
        }
    }

    /// <summary>The top k and any rows tied with the last, because keys break ties.</summary>
    private List<Candidate> Nearest(List<Candidate> candidates)
    {
        var last = candidates.Select(c => c.Distance).Order().Take(_request.TopK).LastOrDefault();
        return candidates.FindAll(c => c.Distance <= last);
    }

    private async Task<bool> TryOfferAsync(List<List<Candidate>> queries, SearchCost cost, HitCollector hits, CancellationToken ct)
    {
        var runOf = await _read.FetchAsync([.. queries.SelectMany(c => c, (_, c) => c.Place)], ct);
        var tops = queries.ConvertAll(_ => new TopHits(_request));
        foreach (var candidate in queries.SelectMany(c => c))
        {
            var (columns, first, _) = runOf(candidate.Place);
            var tick = new Timestamp((ulong)((ScalarColumn<long>)columns[1]).Values.Span[candidate.Row - first]);
            var row = candidate.Place with { Key = RowBatch.KeyOf(columns[0], candidate.Row - first), Tick = tick };
            tops[candidate.Query].Offer(new Hit(row, _space.Score(candidate.Distance)));
        }

        if (tops.Zip(queries).Any(q => q.First.Sorted().Count < _request.TopK && q.Second.Count < cost.RowsVisible))
        {
            return false;
        }

        hits.Add(cost);
        foreach (var (query, top) in tops.Index())
        {
            hits.Add(query, top);
        }

        return true;
    }

    private sealed class Target(ColdPart part, SegmentIndexRecord file)
    {
        public ColdPart Part => part;
        public SegmentIndexRecord File => file;
        public string Path { get; } = ObjectPaths.ColdIndexOf(file.Path);
        public long Visible { get; set; }
        public bool IsDamaged { get; set; }
    }

    private sealed record Candidate(Target Target, int Row, int Query)
    {
        public float Distance { get; set; }

        public FoundRow Place => new(Target.Part.Stored.Id, Row, default, default);
    }
}
