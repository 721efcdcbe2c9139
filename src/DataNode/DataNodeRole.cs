using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.DataNode.Deletes;
using MiniMilvus.DataNode.Flush;
using MiniMilvus.DataNode.Garbage;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.DataNode.Planning;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode;

/// <summary>
/// The data node: turns the log into segment, delete and index files, so that the log can be truncated (stations 15 to 20).
/// The caller must run the <see cref="CatalogView"/> that it passes in.
/// <code>
/// log → buffer → upload → catalog commit ─┬→ checkpoint → log truncation
///                                         └→ indexing, compaction, garbage collection
/// </code>
/// </summary>
public sealed class DataNodeRole : IDisposable
{
    /// <summary>After this many attempts at one file, a job gives up its slot and its inputs, and starts again later.</summary>
    private const int FileAttemptsMax = 6;

    private readonly ICoordinator _coordinator;
    private readonly DataNodeOptions _options;
    private readonly Retry _retry;
    private readonly ILogger _log;
    private readonly MemoryQuota _budget;
    private readonly Metrics _metrics;
    private readonly NodeContext _context;
    private readonly IndexBuildJob _indexBuild;
    private readonly LiveAttempts _live = new();
    private readonly RetryingObjectStore _files;
    private readonly LoadGate _gate;
    private readonly CompactionJob _compaction;
    private readonly IComputePool _compute;
    private (LeaseSet Leases, GarbageCollector Collector) _run;
    private JobScheduler? _scheduler;

    /// <param name="flushing">A compute pool reserved for flushes, because delayed flushes eventually block writes.</param>
    /// <param name="compute">The compute pool for index builds and compactions.</param>
    public DataNodeRole(
        ILogReader logReader, ICoordinator coordinator, CatalogView catalog, IObjectStore objects, IComputePool flushing,
        IComputePool compute, ISealRequester seals, IGrowingGraphs graphs,
        MemoryBudget memory, TimeProvider time, IStationSink stations, ILoggerFactory logs, DataNodeOptions options)
    {
        options.Check();
        _coordinator = coordinator;
        _options = options;
        _log = logs.CreateLogger("MiniMilvus.DataNode");
        _retry = new Retry(time, options.RetryDelayMin, options.RetryDelayMax)
        {
            Failed = (what, pause, e) => Log.WillRetry(_log, what, pause, e.Message),
        };
        _budget = memory.NewQuota(options.BufferBytesMax);
        _budget.FullChanged += memory.AskForRelief; // Wakes every channel, to free its buffers or to resume reading.
        _metrics = new Metrics(_budget);
        var files = _files = new RetryingObjectStore(
            objects, new Retry(time, options.RetryDelayMin, options.RetryDelayMax, FileAttemptsMax) { Failed = _retry.Failed });
        var slots = new MemoryQuota(options.FlushConcurrency); // Used as a semaphore: one unit per running flush.
        var replay = new SegmentReplay(logReader, _retry);
        var evicted = new EvictedRows(replay, memory, options.BufferBytesMax / 4, _log);
        var flusher = new SegmentFlusher(
            catalog, files, flushing, replay, evicted, _live, _budget, slots, _retry, time, stations, _metrics, _log, options);
        var deletes = new DeleteFlusher(files, flushing, replay, _live, time, _metrics, _log);
        _context = new NodeContext(
            logReader, catalog, flusher, deletes, seals, _budget, memory, _retry, time, stations, _metrics, _log, options);
        _indexBuild = new IndexBuildJob(catalog, files, graphs, compute, _live, memory, _retry, time, stations, _metrics, _log, options);
        _compute = compute;
        _gate = new LoadGate(_budget, options, time);
        _compaction = new CompactionJob(files, compute, _live, _gate, memory, time, stations, _metrics, _log, options);
    }

    /// <summary>Peak buffer usage. It may slightly exceed <see cref="DataNodeOptions.BufferBytesMax"/>.</summary>
    public long BufferedBytesPeak => _budget.Peak;

    /// <inheritdoc cref="GarbageCollector.FindServed"/>
    internal ServedSegments FindServed { get; init; } = (_, _) => Task.FromResult(new HashSet<SegmentId>());

    /// <summary>Runs this node's channels until cancelled. An error from a file fails only the job that needs it.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var leases = new LeaseSet();
        _run = (leases, new(_context.Catalog, leases, _files, _live, _context.Time, _metrics, _log, _options) { FindServed = FindServed });
        using var collector = _run.Collector;
        _metrics.ObserveChannels(leases.Count);
        var node = await _retry.RunAsync(
            "registration", token => _coordinator.RegisterAsync(NodeSession.DataNode, _options.Address, token), stop.Token);
        var merger = new DeleteMerger(_files, _compute, _live, _gate, _log, _options);
        var runner = new JobRunner(_context, _files, _compute, _gate, _indexBuild, _compaction, merger);
        _scheduler = new JobScheduler(_context, leases, runner);
        List<Task> running =
        [
            new ChannelSupervisor(node, leases, _coordinator, _context).RunAsync(stop.Token),
            _scheduler.RunAsync(stop.Token),
            new FileRepair(_context, leases, _compaction).RunAsync(stop.Token),
            _run.Collector.RunAsync(stop.Token),
        ];
        Task first;
        do
        {
            first = await Task.WhenAny(running);
            running.Remove(first);
        }
        // A task that is disabled in the options completes at once; keep waiting for the others.
        while (first.IsCompletedSuccessfully);

        stop.Cancel();
        foreach (var task in running)
        {
            try
            {
                await task;
            }
            catch (Exception e) when (e is OperationCanceledException or MiniMilvusException)
            {
                // Ignored: the role is already stopping.
            }
        }

        await first;
    }

    public void Dispose() => _metrics.Dispose();

    /// <inheritdoc cref="ChannelLease.DrainAsync"/>
    internal async Task DrainAsync(PChannel channel, Timestamp until, CancellationToken ct)
    {
        ChannelLease? lease;
        for (var added = _run.Leases.Added; (lease = _run.Leases.Find(channel)) is null; added = _run.Leases.Added)
        {
            await added.WaitAsync(ct);
        }

        await lease.DrainAsync(until, ct);
    }

    /// <inheritdoc cref="JobScheduler.IsReclaiming"/>
    internal bool IsReclaiming => _scheduler?.IsReclaiming != false;

    /// <inheritdoc cref="GarbageCollector.CollectDueAsync"/>
    internal Task CollectGarbageAsync(bool isFullScan, CancellationToken ct) => _run.Collector.CollectDueAsync(isFullScan, ct);
}
