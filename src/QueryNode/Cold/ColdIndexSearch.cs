using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Cold;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Storage.Cache;

namespace MiniMilvus.QueryNode.Cold;

// A top-k search of cold segments in four round trips to the bucket (decision 24):
//
//   trip  reads                                        and, if some rows may be invisible
//   1     each manifest and the centroids
//   2     the nearest lists of 1-bit quantized vectors the keys, the ticks, the delete files and the filter's columns
//   3     the full-precision vectors of the best candidates
//   4     the keys and output fields of the top k
//
// Lists and candidates are ranked across all segments. With many segments, most contribute no candidate, so manifests are read on demand
// instead of in trip 1, at the cost of one more round trip.

/// <summary>Searches the cold segments that have a cold index. Scores are exact, but a neighbor may be missed, as with a graph.</summary>
internal sealed class ColdIndexSearch
{
    /// <summary>
    /// The approximate bytes that range reads fetch per hit. If the total would exceed the size of all vectors, the search scans the
    /// vectors instead.
    /// </summary>
    private const long BytesPerHit = 64 << 10;

    /// <summary>Ranges at most this far apart are merged, because reading the gap is cheaper than another request.</summary>
    private const int GapBytesMax = 64 << 10;

    /// <summary>With at most this many segments, all manifests are prefetched, because most segments will contain a candidate.</summary>
    private const int PrefetchedManifestsMax = 32;

    private readonly ColdRead _read;
    private readonly SearchRequest _request;
    private readonly IComputePool _pool;
    private readonly VectorSpace _space;

    /// <summary>Scales the number of lists probed and of candidates reranked. The default is 1; infinity probes every list.</summary>
    private readonly double _effort;

    private readonly int _rerankedMin;
    private readonly ColdTarget[] _targets = [];

    public ColdIndexSearch(ColdRead read, SearchRequest request, CollectionRecord collection, QueryNodeOptions options, IComputePool pool)
    {
        (_read, _request, _pool) = (read, request, pool);

        // The cold index supports only these options. Any other, including one added later, forces a scan instead of being ignored.
        var isSupported = request.Options with { Ef = 0, Probes = 0, IgnoreGrowing = false } == default;
        if (!isSupported || !request.ByteQueries.IsEmpty || options.SearchPath == SearchPath.Scan
            || collection.Indexes.FirstOrDefault(i => i.Field == request.VectorField && i.Metric == request.Metric) is not { } index)
        {
            return;
        }

        var field = collection.Schema.Find(request.VectorField)!;
        var hasLists = IndexFormat.Of(field, index)?.Options.HasFlag(TuningOptions.Probes) == true;
        var probedFraction = hasLists ? (double)request.Options.Probes / IvfOptions.Of(IndexKind.Of(field, index)).Lists : 0;
        _space = new VectorSpace(request.Metric, field.Dim);
        // Increase the effort proportionally if the request exceeds the default ef or probes more than 1/8 of the IVF lists.
        _effort = Math.Max(1, Math.Max(8 * probedFraction, (double)request.Options.Ef / Math.Max(options.EfDefault, request.TopK)));
        var targets = read.Parts
            .SelectMany(p => p.Stored.Record.Indexes.Where(i => i.IndexId == index.Id && i.ColdHeadBytes > 0), (part, file) => (part, file))
            .Select((t, number) => new ColdTarget(read, t.part, t.file, (long)number << 32, pool)).ToArray();
        var vectorBytes = targets.Sum(t => t.Part.Stored.Record.Rows) * field.Dim * sizeof(float);
        _targets = probedFraction < 1 && BytesPerHit * request.TopK * request.QueryCount < vectorBytes ? targets : [];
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
        foreach (var group in SplitIntoGroups())
        {
            using var heads = await _read.Files.Centroids.ReserveAsync(group.Sum(t => t.OpenBytes), ct);
            await ProbeAsync(group, best, ct);
            group.ForEach(t => t.Close());
            if (group.Exists(t => t.IsDamaged))
            {
                return false;
            }
        }

        // A candidate id has the position in _targets in its high 32 bits, and the row in its low 32 bits.
        var queries = best.Select((found, query) =>
            found.Select().Select(key => new Candidate(_targets[key >> 32], (int)key, query)).ToList()).ToList();
        await Concurrently.ForEachAsync(queries.SelectMany(c => c).GroupBy(c => c.Target), ColdRead.Concurrency, RerankAsync, ct);
        var cost = new SearchCost(queries.Sum(c => c.Count), _targets.Sum(t => t.Visible), 0, _targets.Length);
        return !_targets.Any(t => t.IsDamaged)
            && (await TryOfferAsync([.. queries.Select(TopKWithTies)], cost, hits, ct) || await TryOfferAsync(queries, cost, hits, ct));
    }

    /// <summary>
    /// Splits the segments into groups whose index heads (the centroids) fit in memory and can be fetched in one round trip. A group's
    /// memory is reserved in one step, because searches that held some heads while waiting for others could deadlock.
    /// </summary>
    private IEnumerable<List<ColdTarget>> SplitIntoGroups()
    {
        var (group, bytes) = (new List<ColdTarget>(), 0L);
        foreach (var target in _targets)
        {
            bytes += target.OpenBytes;
            if (group.Count > 0 && (bytes > _read.Files.Centroids.BytesMax || group.Count == CachingObjectStore.RequestsMax))
            {
                yield return group;
                (group, bytes) = ([], target.OpenBytes);
            }

            group.Add(target);
        }

        yield return group;
    }

    private async Task ProbeAsync(List<ColdTarget> group, ColdCandidates[] best, CancellationToken ct)
    {
        var hasFilter = _read.Resident.Filter is not null;
        await Concurrently.ForEachAsync(group, group.Count, (target, token) => Task.WhenAll(
            target.OpenAsync(_space, token),
            hasFilter || _targets.Length <= PrefetchedManifestsMax ? _read.OpenAsync(target.Part.Stored, token) : Task.CompletedTask), ct);

        // With a filter, probe every list, because the nearest matching rows may be in any of them. Without one, a second pass does so if
        // most of the scanned rows turn out to be invisible.
        var effort = hasFilter ? double.PositiveInfinity : _effort;
        while (group.Count > 0 && !group.Exists(t => t.IsDamaged))
        {
            var plan = await _pool.RunAsync(
                () => new ColdPlan([.. group.Select(t => t.Head!)], _request.Queries, _request.TopK, effort, GapBytesMax, ct), ct);
            var probes = group.Zip(plan.Probes, (target, probe) => (Target: target, Probe: probe)).ToList();
            await Concurrently.ForEachAsync(
                probes.Where(p => p.Probe.Ranges.Count > 0), group.Count, (p, token) => p.Target.ScanAsync(p.Probe, best, token), ct);
            group = plan.IsSparse() ? [.. probes.Where(p => !p.Probe.IsExhaustive).Select(p => p.Target)] : [];
            effort = double.PositiveInfinity;
        }
    }

    private async Task RerankAsync(IGrouping<ColdTarget, Candidate> candidates, CancellationToken ct)
    {
        await candidates.Key.VerifyAsync(ct);
        if (candidates.Key.IsDamaged)
        {
            return;
        }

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

    /// <summary>
    /// Returns the top k and any candidates tied with the k-th. Ties are broken later, once the primary keys have been fetched.
    /// </summary>
    private List<Candidate> TopKWithTies(List<Candidate> candidates)
    {
        var last = candidates.Select(c => c.Distance).Order().Take(_request.TopK).LastOrDefault();
        return candidates.FindAll(c => c.Distance <= last);
    }

    /// <summary>
    /// Fetches the candidates' keys and adds the hits. Adds nothing and returns false if a query has fewer than k distinct keys while other
    /// visible rows remain.
    /// </summary>
    private async Task<bool> TryOfferAsync(List<List<Candidate>> queries, SearchCost cost, HitCollector hits, CancellationToken ct)
    {
        var runOf = await _read.FetchAsync([.. queries.SelectMany(c => c, (_, c) => c.Location)], ct);
        var tops = queries.Select((_, query) => hits.NewPart(query)).ToList();
        foreach (var candidate in queries.SelectMany(c => c))
        {
            var (columns, first, _) = runOf(candidate.Location); // Column 0 has the keys, and column 1 the ticks.
            var tick = new Timestamp((ulong)((ScalarColumn<long>)columns[1]).Values.Span[candidate.Row - first]);
            var row = candidate.Location with { Key = RowBatch.KeyOf(columns[0], candidate.Row - first), Tick = tick };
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

    private sealed record Candidate(ColdTarget Target, int Row, int Query)
    {
        public float Distance { get; set; }

        public FoundRow Location => new(Target.Part.Stored.Id, Row, default, default, Target.Part.Stored.Record.Partition.Whole);
    }
}
