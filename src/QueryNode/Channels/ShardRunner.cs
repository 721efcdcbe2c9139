using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Streaming;
using MiniMilvus.QueryNode.Dispatch;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>The loading phase of a shard.</summary>
internal enum ShardPhase
{
    Loading,
    CatchingUp,
    Ready,
}

internal enum OpenReason
{
    /// <summary>The shard is newly assigned, and loads its local segments before it is ready.</summary>
    Preload,

    /// <summary>The shard is newly assigned, and has unflushed data or is to be prewarmed.</summary>
    Assignment,

    /// <summary>The shard was closed, so clients already see it as loaded.</summary>
    Use,
}

/// <summary>
/// Keeps one vchannel loaded. It loads the target (the flushed segments in the catalog), then replays the log from the checkpoint while it
/// watches the catalog. After any failure it reloads the shard, with backoff. In the meantime, reads fail rather than return partial
/// results.
/// </summary>
internal sealed class ShardRunner(
    VChannel channel, OpenReason openReason, LogDispatcher log, CatalogView catalog, ShardParts parts, ReaderPositions positions,
    TimeProvider time, ILogger logger)
{
    /// <summary>Deletes may exceed the growing quota by this share, so that they do not stop the reads that find more (Q15).</summary>
    private const double DeleteReserve = 1.0 / 8;

    /// <summary>A shard with at most this share of the quota has a reserve too, so that a bulk load does not stop it (Q17).</summary>
    private const double LightShare = 1.0 / 256, LightReserve = DeleteReserve / 2;

    /// <summary>A memory shortage counts as a persistent failure once the shard has been failing for this long.</summary>
    private static readonly TimeSpan s_capacityWait = TimeSpan.FromSeconds(10);

    private readonly Lock _useGate = new();
    private int _holds;
    private bool _isClosing;
    private volatile ShardFeed? _feed;

    private volatile LoadedShard? _shard;
    private volatile Exception? _failure;
    private volatile LazyLoader? _lazyLoader;
    private volatile SegmentHandoff? _handoff;
    private long _failingSince;
    private CatchUpProgress? _catchUp;
    private readonly AsyncSignal _phaseChanged = new();
    private int _phase;
    private volatile int _loadedPercent;

    public VChannel Channel => channel;

    public CollectionId Collection => channel.Collection;

    public OpenReason OpenReason => openReason;

    /// <summary>When the shard was last read or written, on the clock of <see cref="EvictionPolicy"/>.</summary>
    public TimeSpan UsedAt { get; private set; } = parts.Eviction.Now;

    /// <summary>When the shard last became ready.</summary>
    public long ReadySince { get; private set; }

    /// <summary>Set by each read, and cleared by <see cref="ShardDrain"/>.</summary>
    public bool WasRead { get; set; }

    public ShardPhase Phase => (ShardPhase)Volatile.Read(ref _phase);

    /// <summary>Completes when the phase changes.</summary>
    public Task PhaseChanged => _phaseChanged.Next;

    /// <summary>The shard's state, or null until the target is loaded.</summary>
    public LoadedShard? LoadedShard => _shard;

    /// <summary>
    /// The shard's state if it can serve reads, otherwise null. The state is read before the phase, so a reloaded shard that is still
    /// catching up is never paired with the Ready phase of its predecessor.
    /// </summary>
    public LoadedShard? Ready => _shard is { } shard && Phase == ShardPhase.Ready ? shard : null;

    /// <summary>The cause of the last reload, or null if there was none or the shard has since caught up.</summary>
    public Exception? Failure => _failure;

    /// <summary>
    /// The last failure, if retrying is unlikely to fix it: corruption, or a memory shortage that has persisted. A brief shortage does not
    /// count, because releasing another collection may resolve it.
    /// </summary>
    public MiniMilvusException? PersistentFailure => _failure is MiniMilvusException failure
        && (failure.Kind == ErrorKind.Corrupted || (failure.Reason == ErrorReason.CapacityExceeded
            && time.GetElapsedTime(Interlocked.Read(ref _failingSince)) >= s_capacityWait))
        ? failure
        : null;

    /// <summary>Whether the shard keeps failing to load, or a segment's files cannot be read.</summary>
    public bool IsFailing => PersistentFailure is not null || _handoff?.IsStuck == true
        || (_failure is not null && time.GetElapsedTime(Interlocked.Read(ref _failingSince)) >= s_capacityWait)
        || _shard?.Snapshot.Cold.Any(s => s.HasFailedToLoad) == true;

    public PrewarmProgress Prewarm =>
        Ready is not null && _lazyLoader is { } lazy ? lazy.Prewarm : new(At: default, Percent: 0, Failure: null);

    /// <summary>Load progress in percent: up to 50 for loading the segments, and the rest for replaying the log.</summary>
    public int Progress => Phase switch
    {
        ShardPhase.Ready => 100,
        ShardPhase.CatchingUp => 50 + (Volatile.Read(ref _catchUp)?.Percent / 2 ?? 0),
        _ => _loadedPercent / 2,
    };

    /// <summary>Whether the shard could close: it is flushed, and no read, load or move needs it.</summary>
    public bool IsIdle => _holds == 0 && Ready is { } shard && parts.Eviction.CanClose(shard) && !IsFailing && !_lazyLoader!.IsLoading
        && !catalog.Current.ReplicasOf(channel).Any(r => r.State == ReplicaState.Loading);

    /// <summary>Keeps the shard open until <see cref="Release"/> (Q18). False if it is already closing.</summary>
    public bool TryHold()
    {
        lock (_useGate)
        {
            (_holds, WasRead) = (_holds + 1, true);
            return !_isClosing;
        }
    }

    public void Release()
    {
        lock (_useGate)
        {
            (_holds, UsedAt) = (_holds - 1, parts.Eviction.Now);
        }
    }

    /// <summary>If this returns true, the caller must stop the runner.</summary>
    public bool TryClose()
    {
        lock (_useGate)
        {
            return _isClosing = IsIdle;
        }
    }

    public async Task RunAsync(CancellationToken ct)
    {
        var backoff = new Backoff(time, parts.Options.RetryDelay, parts.Options.RetryDelayMax);
        do
        {
            var shard = new LoadedShard(channel, Schema, GrowingSearchOf, parts);
            Exception failure;
            try
            {
                await RunOnceAsync(shard, ct);
                failure = MiniMilvusException.Unavailable($"{channel}: the log ended");
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                var reason = _isClosing ? ErrorReason.CollectionNotFullyLoaded : ErrorReason.CollectionNotLoaded;
                Reset(shard, MiniMilvusException.Unavailable(reason, $"{channel}: released"));
                Log.ShardStopped(logger, channel);
                break;
            }
            catch (Exception e)
            {
                failure = e;
            }

            if (Phase == ShardPhase.Ready)
            {
                backoff.Reset();
            }

            Reset(shard, failure is MiniMilvusException { Kind: ErrorKind.Corrupted }
                ? failure
                : MiniMilvusException.Unavailable(
                    ErrorReason.CollectionNotFullyLoaded, $"{channel}: reloading after a failure: {failure.Message}", failure));
            if (_failure is null)
            {
                Interlocked.Exchange(ref _failingSince, time.GetTimestamp());
            }

            _failure = failure;
            Log.ShardFailed(logger, failure, channel, backoff.Next);
        }
        while (await Task.WhenAny(backoff.WaitAsync(ct)) is { IsCanceled: false });

        positions.Remove(channel);
    }

    private async Task RunOnceAsync(LoadedShard shard, CancellationToken ct)
    {
        var view = catalog.Current;
        var from = view.CheckpointOf(channel)?.Position ?? LogPosition.Beginning;
        // Subscribe at once, so that the shards that open together share one read. Their messages are queued while they load.
        var feed = _feed = log.Subscribe(channel, from, shard.SafeTime);

        // The log must not be truncated past the position (S3).
        var start = from;
        await positions.SetAsync(channel, () => start, isRetry: _failure is not null, ct);

        // Refresh the catalog after registering, because the checkpoint may have advanced. Replaying from a stale checkpoint would reload
        // the rows of segments that compaction has already replaced (S8).
        view = await catalog.RefreshAsync(ct);
        from = view.CheckpointOf(channel)?.Position ?? from;
        var publisher = new SegmentPublisher(shard, catalog, parts, logger);
        var preloads = openReason == OpenReason.Preload;
        var lazy = _lazyLoader = new LazyLoader(shard, Collection, catalog, publisher, parts, time, logger) { Preloads = preloads };
        var handoff = _handoff = new SegmentHandoff(channel, Collection, shard, lazy, publisher, parts, time, logger);
        var damaged = await handoff.LoadTargetAsync(view, percent => _loadedPercent = percent, ct);
        shard.SetInitialCheckpoint(from, damaged.Segments.Select(d => d.Record.Id).ToHashSet());
        if (!damaged.IsNone)
        {
            from = LogPosition.Min(from, damaged.Start);
            start = await ReportDamageAsync(damaged, from, ct) ? from : start;
        }

        if (from != feed.From)
        {
            feed.Dispose();
            feed = _feed = log.Subscribe(channel, from, shard.SafeTime);
        }

        await positions.SetAsync(channel, Needed, isRetry: false, ct);
        Volatile.Write(
            ref _catchUp, new CatchUpProgress(
                damaged.Segments.Count > 0
                    ? damaged.Segments.Min(d => d.Record.MinTick)
                    : view.CheckpointOf(channel)?.Tick ?? Record.CreatedAt, time));
        Volatile.Write(ref _phase, (int)ShardPhase.CatchingUp);
        _shard = shard;
        Log.TargetLoaded(logger, channel, shard.Snapshot.Sealed.Length + shard.Snapshot.Cold.Length, from);
        view = CatalogSnapshot.Empty; // This method runs as long as the shard, and would keep records that are dropped later.
        await Concurrently.UntilFirstEndsAsync(
            stop => [TailAsync(shard, feed, damaged, stop), handoff.FollowAsync(catalog, catalog.Current, stop), lazy.RunAsync(stop)], ct);

        LogPosition Needed() => LogPosition.Min(feed.Needed, handoff.NeedsLogFrom(catalog.Current)) is var position && position > start
            ? position
            : start;
    }

    /// <summary>Has damaged files rebuilt. Throws if replaying the log cannot replace them meanwhile.</summary>
    /// <returns>Whether the log is now retained from <paramref name="from"/>.</returns>
    private async Task<bool> ReportDamageAsync(TargetDamage damaged, LogPosition from, CancellationToken ct)
    {
        if (damaged.IsStale(catalog.Current, channel, Collection))
        {
            throw MiniMilvusException.Unavailable(
                $"{channel}: segment files disappeared during loading: {damaged.Problem.Message}", damaged.Problem);
        }

        var holdsLog = PersistentFailure is null || damaged.AwaitsRebuild(catalog.Current); // A lost file must not hold back the log.
        await (holdsLog ? positions.SetAsync(channel, () => from, isRetry: true, ct) : default);
        foreach (var segment in damaged.Segments)
        {
            // Report only after registering the position, so that the log retains the rows needed to rebuild the files.
            await parts.Damage.ReportAsync(segment.Record, ct);
        }

        foreach (var deletes in damaged.Deletes)
        {
            Log.DeletesDamaged(logger, channel, deletes.Record.Path, deletes.Record.From, deletes.Problem.Message);
        }

        await parts.Damage.ReportAsync(damaged.Deletes, ct);
        return !damaged.IsInherited ? holdsLog
            : throw MiniMilvusException.Corrupted($"{damaged.Name} is damaged ({damaged.Problem.Message}); a fork cannot load "
                + $"until the collection that wrote its shared files has rebuilt them; if it cannot, {ShardStatus.RepairAdvice}",
                damaged.Problem); // F6
    }

    private async Task TailAsync(LoadedShard shard, ShardFeed feed, TargetDamage damaged, CancellationToken ct)
    {
        try
        {
            while (true)
            {
                if (await feed.NextAsync(ct) is { } message)
                {
                    Volatile.Read(ref _catchUp)?.Reached(message.CommitTick);
                    await ApplyAsync(shard, message, ct);
                    message.Buffer?.Release();
                    shard.SafeTime.AdvanceTo(LogEvent.Of(message).Reached);
                    continue;
                }

                ReadySince = time.GetTimestamp();
                CheckRebuilt(shard, damaged.Segments);
                shard.CaughtUp();
                Volatile.Write(ref _phase, (int)ShardPhase.Ready);
                _phaseChanged.Pulse();
                _failure = null;
                Log.CaughtUp(logger, channel);
            }
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound && !damaged.IsNone)
        {
            // Retrying cannot recover these rows until an operator restores the files.
            throw MiniMilvusException.Corrupted(
                $"{damaged.Name} is damaged ({damaged.Problem.Message}), and the log no longer contains its rows at {damaged.Start}; "
                + ShardStatus.RepairAdvice, damaged.Problem);
        }
    }

    private static void CheckRebuilt(LoadedShard shard, IReadOnlyList<DamagedSegment> damaged)
    {
        foreach (var (record, problem) in damaged)
        {
            if (shard.GrowingRowsOf(record) is { } rows && rows != record.Rows)
            {
                var why = record.CompactedFrom.IsEmpty
                    ? $"the log holds {rows} of its {record.Rows} rows"
                    : "it is a compaction output, so its files must be rebuilt first";
                throw MiniMilvusException.Corrupted(
                    $"segment {record.Id} is damaged ({problem.Message}), and {why}; if this lasts, {ShardStatus.RepairAdvice}", problem);
            }
        }
    }

    private async ValueTask ApplyAsync(LoadedShard shard, LogMessage message, CancellationToken ct)
    {
        UsedAt = parts.Eviction.Now;
        var bytes = shard.BytesOf(message);
        if (bytes == 0 && message.Body is InsertBody skipped)
        {
            catalog.Current.FindSegment(Collection, skipped.Segment)?.RequireContains(message);
        }

        while (parts.Unflushed.MustWait(channel, bytes))
        {
            await Task.Delay(parts.Options.RetryDelay, time, ct);
        }

        var (excess, quota) = (parts.Growing.Used + bytes - parts.Growing.BytesMax, parts.Growing.BytesMax);
        var usesReserve = message.Body is DeleteBody
            ? excess <= quota * DeleteReserve
            : excess > 0 && excess <= quota * LightReserve && bytes + shard.Snapshot.Growing.Sum(g => g.Bytes) <= quota * LightShare;
        var reserved = bytes == 0 || usesReserve ? parts.Growing.Charge(bytes) : parts.Growing.TryReserve(bytes);
        if (reserved is null)
        {
            Log.GrowingFull(logger, channel, parts.Growing.Used, parts.Growing.BytesMax);
        }

        using var memory = reserved ?? await parts.Growing.ReserveAsync(bytes, ct);
        shard.Apply(message, memory);
        if (message.Body is InsertBody insert)
        {
            parts.Metrics.RowsConsumed.Add(insert.Rows.Count);
        }
    }

    private void Reset(LoadedShard shard, Exception reason)
    {
        _feed?.Dispose();
        (_shard, _feed, _loadedPercent) = (null, null, 0);
        parts.Unflushed.Set(channel, isFailing: false);
        Volatile.Write(ref _phase, (int)ShardPhase.Loading);
        _phaseChanged.Pulse();
        shard.Close(reason);
    }

    private CollectionRecord Record => catalog.Current.FindCollection(Collection)
        ?? throw MiniMilvusException.NotFound(ErrorReason.CollectionNotFound, $"collection not found: {Collection} was dropped");

    private CollectionSchema Schema() => Record.Schema;

    // A field without an index is not searched, so any metric will do. A later search with another metric falls back to a scan.
    private GrowingSearch GrowingSearchOf(FieldId field)
    {
        var record = Record;
        return record.Indexes.FirstOrDefault(i => i.Field == field) is { } index
            ? GrowingSearch.Of(record.Schema.Find(field)!, index, parts.Options)
            : new GrowingSearch(MetricType.Cosine, new());
    }
}
