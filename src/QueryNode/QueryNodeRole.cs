using System.Collections.Immutable;
using System.Text;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Recall;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode;

/// <summary>
/// The query node: keeps the shards of loaded collections current from the log, and answers searches and queries at a guarantee timestamp.
/// All its state can be rebuilt. If its store is a <see cref="CachingObjectStore"/>, it loads flushed segments on demand.
/// <code>
/// log   → growing segments ─┬─────────────┐
/// files → sealed segments  ─┘             ↓
/// search → wait for tSafe ≥ guarantee → snapshot → visible rows → top k → output fields
/// </code>
/// </summary>
public sealed class QueryNodeRole : IQueryNode, IGrowingGraphs, IDisposable
{
    private readonly CatalogView _catalog;
    private readonly ICoordinator _coordinator;
    private readonly TimeProvider _time;
    private readonly QueryNodeOptions _options;
    private readonly ILogger _logger;
    private readonly QueryNodeMetrics _metrics = new();
    private readonly ShardParts _parts;
    private readonly ReaderPositions _positions;
    private readonly SafeTimeWaiter _safeTimeWaiter;
    private readonly ReadServices _reads;
    private readonly ShardRunners _shards;
    private readonly ShardAssignments _assignments;
    private readonly PlanCache<CompiledFilter?> _filters = new();

    /// <summary>This node's id, or 0 until it is registered.</summary>
    private long _node;

    private RecallSampler? _recall;

    public QueryNodeRole(
        ILogReader log, CatalogView catalog, IObjectStore store, ICoordinator coordinator, IComputePool pool, IComputePool building,
        MemoryBudget memory, TimeProvider time,
        IStationSink stations, ILoggerFactory loggers, QueryNodeOptions options)
    {
        _catalog = catalog;
        _coordinator = coordinator;
        _time = time;
        _options = options;
        _logger = loggers.CreateLogger("MiniMilvus.QueryNode");
        _parts = new ShardParts(catalog, store, coordinator, pool, building, memory, time, stations, _metrics, _logger, options);
        var backlog = new BacklogScans(pool, options, _parts.Builder.OnBacklogScanned);
        _reads = new ReadServices(options, pool, memory.Messages, new HnswScratchPool(), backlog);
        var budget = _parts.Growing;
        // When the growing quota is full, shards stop reading the log and reads stall, so writes must be throttled earlier.
        memory.Watch(() => (double)budget.Used / budget.BytesMax);
        _positions = new ReaderPositions(coordinator, catalog, options, time, _logger);
        _assignments = new ShardAssignments(log, catalog, _parts, _positions, time, _logger);
        _shards = _assignments.Runners;
        _safeTimeWaiter = new SafeTimeWaiter(options, new OracleClock(coordinator, time), time, _metrics, stations);
        _metrics.ObserveGrowing(budget);
        _metrics.ObserveSegments(() => _shards.All.Select(s => s.LoadedShard?.Snapshot ?? ShardSnapshot.Empty));
        _metrics.ObserveLag(() => _shards.All.Select(s => s.LoadedShard).OfType<LoadedShard>()
            .Select(s => Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds() - s.SafeTime.Value.UnixMilliseconds) / 1000.0)
                .DefaultIfEmpty(0).Max());
    }

    /// <summary>Creates a client for another query node's address, to compare a shard with the replica that it replaces.</summary>
    public Func<string, IQueryNode>? ConnectToPeer { get; init; }

    /// <summary>Whether any shard can be read here, including one that has moved and still receives reads.</summary>
    public bool IsServing => _shards.All.Any(s => s.Ready is not null);

    /// <summary>Asks a shard's streaming node to seal its growing segments.</summary>
    internal Func<VChannel, CancellationToken, ValueTask> RequestSeal { get; init; } =
        static (_, _) => throw MiniMilvusException.Unavailable("no streaming node is connected");

    internal QueryNodeMetrics Metrics => _metrics;

    internal IEnumerable<VChannel> FailingShards => _shards.All.Where(s => s.IsFailing).Select(s => s.Channel);

    /// <summary>The segments in memory. Rows include the deleted ones, which are read first and so never exceed them.</summary>
    internal IEnumerable<(int Deleted, LoadedSegment Segment)> ResidentSegments =>
        _shards.All.SelectMany(s => s.LoadedShard?.Snapshot.Segments ?? []).Select(s => (s.Deletes.Count, s.Describe()));

    /// <summary>Bytes of growing rows and their graphs.</summary>
    internal long GrowingBytes => _parts.Growing.Used;

    /// <summary>The share of the growing quota that rows take, without their graphs.</summary>
    internal double GrowingRowShare =>
        (double)_shards.All.Sum(s => s.LoadedShard?.Snapshot.Growing.Sum(g => g.Bytes) ?? 0) / _parts.Growing.BytesMax;

    internal long SealedBytes => _parts.Sealed.Used + _parts.Cold.UsedBytes;

    internal long PageBytes => _parts.Pages.UsedBytes;

    internal long SignCodeBytes => _parts.Sealed.Codes.Used;

    /// <summary>Loads and releases shards as the catalog changes, until cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        var node = await _coordinator.RegisterAsync(NodeSession.QueryNode, _options.Address, _options.Labels, ct);
        Volatile.Write(ref _node, _positions.Node = node);
        var seals = new SealRequests(_shards, RequestSeal, _logger);
        await Concurrently.UntilFirstEndsAsync(stop => // A loop exits only on failure, which then fails the role.
        [
            _parts.Builder.RunAsync(stop), _parts.SavedGraphs.RunAsync(stop), _parts.Postings.RunAsync(stop), _positions.RunAsync(stop),
            new Reclaimer(_shards, _parts, _time).RunAsync(stop), _assignments.RunAsync(node, stop),
            new ReplicaReporter(node, _catalog, _coordinator, _shards, _parts, seals, _time, _logger).RunAsync(ConnectToPeer, stop),
        ], ct);
        ct.ThrowIfCancellationRequested();
    }

    public async ValueTask<SearchResult> SearchAsync(SearchRequest request, CancellationToken ct)
    {
        var record = await FindLoadedAsync(request.Collection, request.SchemaVersion, ct);
        var field = record.Schema.Find(request.VectorField);
        var hasByteQueries = field is { Type: DataType.SparseFloatVector or DataType.BinaryVector }
            && request.ByteQueries.Length == request.QueryCount;
        var isDense = field is { Type: DataType.FloatVector } && request.Queries.Length == (long)request.QueryCount * field.Dim;
        if (!(isDense || hasByteQueries) || request.TopK < 1 || request.QueryCount < 1
            || (request.Options.IsPage && request.QueryCount != 1))
        {
            throw MiniMilvusException.Invalid(
                $"search: expected top-k ≥ 1 and query vectors that match the field's type and dimension ({field?.Dim ?? 0}), "
                + $"found top-k {request.TopK} and {request.Queries.Length} floats for {request.QueryCount} queries on field "
                + $"{request.VectorField}");
        }

        using var held = new HeldShards(_shards, _options.LoadWait, _time);
        var shards = await held.OpenAsync(record, request.Channels, ct);
        using var view = await OpenViewAsync(record, shards, request, [request.VectorField], isUse: true, ct);
        using var segments = ColdRead.Over(view, record, [request.VectorField], request.OutputFields, isUse: true, _parts, _reads);
        await _parts.Postings.WhenIndexedAsync(view, ct);
        using var searching = ReadProfile.Enter(ReadPhase.Searching);
        var result = await new SearchJobs(request, record, view, segments, _parts.Pages, _reads).RunAsync(ct);
        if (request.CountsTerms)
        {
            return result;
        }

        _metrics.Searches.Add(1);
        _metrics.Distances.Add(result.Cost.DistancesComputed);
        _recall?.Offer(request, record, segments, result);
        if (_parts.Stations.IsEnabled)
        {
            _parts.Stations.Emit(new StationEvent(
                Station.SegmentsSearched, shards[0].Channel.Name, result.Snapshot, LogPosition.Beginning, result.Keys.Count));
        }

        return result;
    }

    public async ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest request, CancellationToken ct)
    {
        if (request.PageBytes > 0)
        {
            await _catalog.RefreshAsync(ct); // C2: a subscriber would never receive the rows that an outdated time to live hides.
        }

        var record = await FindLoadedAsync(request.Collection, request.SchemaVersion, ct);
        if (request.Offset < 0 || request.Limit < 0)
        {
            throw MiniMilvusException.Invalid($"query: expected offset and limit ≥ 0, found {request.Offset} and {request.Limit}");
        }

        var isUse = !request.CountOnly || !request.Where.IsNone; // Admin pages count the rows of every collection.
        isUse &= request.Addresses.IsEmpty; // The search that found the addresses was the use, and range reads suffice.
        using var held = new HeldShards(_shards, _options.LoadWait, _time);
        var shards = await held.OpenAsync(record, request.Channels, ct);
        var sorted = request.Order?.Fields ?? [];
        using var view = await OpenViewAsync(record, shards, request, sorted, isUse, ct);
        using var segments = ColdRead.Over(view, record, sorted, request.OutputFields, isUse, _parts, _reads);
        await _parts.Postings.WhenIndexedAsync(view, ct);
        _metrics.Searches.Add(1);
        using var searching = ReadProfile.Enter(ReadPhase.Searching);
        return await (request.Addresses.IsEmpty
            ? new SegmentRetriever(request, view, segments, _reads).RunAsync(ct)
            : AddressedRows.ReadAsync(request, view, segments, _reads, ct));
    }

    public async ValueTask<Timestamp> ReachAsync(
        CollectionId collection, ImmutableArray<VChannel> channels, Timestamp guarantee, CancellationToken ct)
    {
        using var held = new HeldShards(_shards, _options.LoadWait, _time);
        var shards = await held.OpenAsync(await FindLoadedAsync(collection, schemaVersion: 0, ct), channels, ct);
        return await _safeTimeWaiter.WaitUntilReachedAsync(shards, ReadPoint.AtLeast(guarantee), ct);
    }

    public ValueTask<LoadStatus> GetLoadStatusAsync(CollectionId collection, CancellationToken ct)
    {
        if (_catalog.Current.FindCollection(collection) is not { IsLoaded: true, State: DdlState.Created } record)
        {
            return ValueTask.FromResult(new LoadStatus(0, []));
        }

        var assigned = _shards.Of(collection);
        var (runners, closed) = (assigned.Values.OfType<ShardRunner>().ToList(), assigned.Keys.Where(c => assigned[c] is null).ToList());
        var progress = (int)assigned.Values.Select(r => r is null or { OpenReason: OpenReason.Use, Failure: null } ? 100 : r.Progress)
            .DefaultIfEmpty().Average(); // Q18
        var shards = runners.ConvertAll(r => r.LoadedShard?.Snapshot ?? ShardSnapshot.Empty);
        var segments = _catalog.Current.SegmentsOf(collection).Values
            .Where(s => s.State == SegmentState.Flushed && closed.Contains(s.Channel) && record.Partitions.Any(p => p.Id == s.Partition))
            .Select(s => StoredSegment.Describe(s, record))
            .Concat(shards.SelectMany(
                shard => shard.Cold.Select(s => StoredSegment.Describe(s.Record, record))
                    .Concat(shard.Segments.Select(s => s.Describe()))));
        var prewarms = runners.Select(r => r.Prewarm)
            .Concat(closed.Where(_ => record.Prewarm is not null).Select(c => new PrewarmProgress(
                record.Prewarm!.At, 0, _parts.Eviction.IsPrewarmed(record) ? null : $"{c} was closed; prewarm it again")))
            .DefaultIfEmpty(new PrewarmProgress(default, 0, null));
        return ValueTask.FromResult(new LoadStatus(progress, [.. segments])
        {
            Failure = runners.Select(r => r.PersistentFailure).FirstOrDefault(f => f is not null),
            Prewarm = new PrewarmProgress(prewarms.Min(p => p.At), (int)prewarms.Average(p => p.Percent),
                prewarms.Select(p => p.Failure).FirstOrDefault(f => f is not null)),
        });
    }

    public async ValueTask<GrowingGraph?> ExportAsync(SegmentRecord segment, IndexRecord index, CancellationToken ct)
    {
        var snapshot = _shards.Find(segment.Channel)?.LoadedShard?.Snapshot;
        if (MatchIndexes.IsMatchIndex(index.Id))
        {
            return snapshot?.Segments.FirstOrDefault(s => s.Id == segment.Id && s.Rows == segment.Rows) is { } complete
                ? await _parts.Postings.ExportAsync(complete, index.Field, ct)
                : null;
        }

        var field = _catalog.Current.FindCollection(segment.Collection)?.Schema.Find(index.Field);
        return field is not null && snapshot?.GrowingFormOf(segment.Id) is { } growing
            ? await _parts.Builder.ExportGraphAsync(growing, index, HnswOptions.Of(IndexKind.Of(field, index)), ct)
            : null;
    }

    public void Dispose() => _metrics.Dispose();

    internal IEnumerable<ShardFigures> CountOpenShards() => _shards.All.Select(runner => ShardFigures.Of(runner, _catalog.Current));

    internal IEnumerable<ShardFigures> CountOpenShards(CollectionId collection) =>
        _shards.Of(collection).Values.OfType<ShardRunner>().Select(runner => ShardFigures.Of(runner, _catalog.Current));

    /// <summary>The rows of each log that are searchable, but wait for a graph.</summary>
    internal Dictionary<PChannel, long> GraphBacklogs() => _shards.All
        .Where(runner => runner.Ready?.Snapshot.Growing.Any(g => g.Vectors.Any(v => v.HasBacklog)) == true)
        .Select(runner => ShardFigures.Of(runner, _catalog.Current))
        .GroupBy(shard => shard.Shard.PChannel, shard => shard.GraphBacklog.Values.DefaultIfEmpty().Max())
        .ToDictionary(log => log.Key, log => log.Sum());

    /// <summary>Starts sampling searches. The caller disposes the sampler before the pool.</summary>
    internal RecallSampler MeasureRecall(IComputePool pool, Random random)
    {
        _recall = new RecallSampler(pool, FindServed, _options.SealedBytesMax, _time, random, _logger);
        _metrics.ObserveRecall(_recall.Report);
        return _recall;

        CollectionRecord? FindServed(CollectionId id) => _catalog.Current.FindCollection(id) is { IsLoaded: true } record
            && record.Channels.Any(c => _shards.Find(c) is not null) ? record : null;
    }

    private CompiledFilter? Compile(ReadFilter filter, CollectionSchema schema)
    {
        if (filter.Expression is not { } parsed)
        {
            return filter.IsNone ? null : CompileEncoded(filter.Encoded, schema);
        }

        // Several nodes in one process may share a filter, and each has its own metrics.
        if (filter.Compiled is not CompiledFilter compiled || compiled.OnScanned?.Target != _metrics.RowsScanned)
        {
            compiled = CompiledFilter.Of(parsed, _metrics.RowsScanned.Add);
            filter.Compiled = compiled;
        }

        return compiled;
    }

    private CompiledFilter? CompileEncoded(byte[] encoded, CollectionSchema schema)
    {
        const long compiledBytesPerByte = 12;
        new ScratchMemory(_reads.Messages.Current).Add(compiledBytesPerByte * encoded.Length);
        return encoded.Length > PlanCache<CompiledFilter>.KeyLengthMax
            ? Decode()
            : _filters.GetOrParse(schema, [Encoding.Latin1.GetString(encoded)], Decode);

        CompiledFilter Decode() => CompiledFilter.Of(FilterDecoder.Decode(encoded, schema), _metrics.RowsScanned.Add);
    }

    /// <summary>
    /// Waits for the guarantee and takes the snapshots. If compaction may have purged rows visible at the read timestamp, the read retries
    /// at a later timestamp, or fails if it requires that exact one (Q7, Q6).
    /// </summary>
    /// <param name="isUse">False if the read must neither load segments nor keep them in memory.</param>
    private async ValueTask<ReadView> OpenViewAsync(CollectionRecord record, ImmutableArray<LoadedShard> shards, IReadRequest request,
        ImmutableArray<FieldId> searched, bool isUse, CancellationToken ct)
    {
        var point = request.Point;
        for (var began = _parts.Eviction.Now; ;)
        {
            var reached = await _safeTimeWaiter.WaitUntilReachedAsync(shards, point, ct);
            var residencyChanged = _parts.ResidencyChanged.Next;
            var at = point.IsExact ? point : ReadPoint.Exactly(reached);
            var view = Open(at, _catalog.Current);
            if (view.IsCatalogStale)
            {
                view.Dispose();
                view = Open(at, await _catalog.RefreshAsync(ct));
            }

            if (isUse)
            {
                _parts.Eviction.Touch(view);
            }

            if (isUse && !view.Cold.IsEmpty && _parts.Eviction.RequestLoads(ColdRead.FindCopied(view, searched), began))
            {
                view.Dispose();
                using var loading = ReadProfile.Enter(ReadPhase.Loading);
                await residencyChanged.TryWaitAsync(began + _options.LoadWait - _parts.Eviction.Now, _time, ct);
                continue;
            }

            if (view.Horizon == Timestamp.Zero)
            {
                foreach (var shard in view.FilterKeys.Length > 0 ? shards : [])
                {
                    shard.OnFiltered(view.FilterKeys);
                }

                foreach (var segment in view.Segments)
                {
                    _parts.Postings.Offer(segment); // Indexing may have skipped it under memory pressure.
                }

                return view;
            }

            view.Dispose();
            point = !point.IsExact ? ReadPoint.AtLeast(view.Horizon)
                : throw MiniMilvusException.Unavailable(ErrorReason.RowsPurged,
                    $"snapshot read at {point.Timestamp}: rows deleted up to {view.Horizon} have been purged; retry the read");
        }

        ReadView Open(ReadPoint at, CatalogSnapshot catalog) => ReadView.Of(
            shards, request.Partitions, request.IgnoreGrowing, at, record.Schema, Compile(request.Where, record.Schema),
            TimeToLive.ExpiredAt(record, at.Timestamp), (catalog.FindCollection(record.Id) ?? record).Partitions);
    }

    /// <summary>
    /// Whether each of the collection's shards assigned to this node has loaded or failed permanently, or will be loaded on first use.
    /// </summary>
    public bool IsSettled(CollectionId collection)
    {
        var (view, node, shards) = (_catalog.Current, Volatile.Read(ref _node), _shards.Of(collection));
        return view.FindCollection(collection) is not { IsLoaded: true } record || (node != 0 && record.Channels.All(c =>
            _assignments.IsAssigned(view, c, node)
                ? shards.TryGetValue(c, out var runner) && (runner is not { OpenReason: OpenReason.Preload, Progress: < 100 }
                    || runner.Failure is MiniMilvusException { Kind: ErrorKind.Corrupted })
                : !view.ReplicasOf(c).IsEmpty));
    }

    private async ValueTask<CollectionRecord> FindLoadedAsync(CollectionId collection, int schemaVersion, CancellationToken ct)
    {
        var catalog = _catalog.Current;
        if (catalog.FindCollection(collection) is not { IsLoaded: true } known || known.Schema.Version < schemaVersion)
        {
            // The proxy's catalog may be newer: it may have the collection, or a new field that this node would treat as a dynamic key.
            catalog = await _catalog.RefreshAsync(ct);
        }

        var record = catalog.FindCollection(collection)
            ?? throw MiniMilvusException.NotFound(ErrorReason.CollectionNotFound, $"collection not found[collection={collection}]");
        if (!record.IsLoaded)
        {
            throw MiniMilvusException.Invalid(ErrorReason.CollectionNotLoaded, $"collection {record.Name}: not loaded");
        }

        if (_assignments.Reconciled is { } reconciled && !ReferenceEquals(reconciled.FindCollection(collection), record))
        {
            using var loading = ReadProfile.Enter(ReadPhase.Loading);
            await _assignments.WaitUntilReconciledAsync(ct);
        }

        return record;
    }
}
