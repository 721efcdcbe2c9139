using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Compaction;
using MiniMilvus.Woodpecker.GarbageCollection;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Reading;
using MiniMilvus.Woodpecker.Writing;

namespace MiniMilvus.Woodpecker;

// Opening a log takes it over from the previous writer, which may still be running. Fencing therefore comes before recovery:
//
//   raise the epoch --> fence --> recover the open segment --> record its end --> create a new segment
//   (metadata)         (backend)  (backend)                    (metadata)         (metadata, then backend)

/// <summary>
/// Implements the log on top of any storage backend. This class orders the metadata updates that open, fence, truncate and delete a log.
/// </summary>
public abstract partial class WoodpeckerEngine : IWoodpecker
{
    private readonly ILogBackend _backend;
    private readonly LogMetadata _metadata;
    private readonly WoodpeckerOptions _options;
    private readonly TimeProvider _time;
    private readonly IStationSink _stations;
    private readonly ILogger _logger;
    private readonly LocalLogs _logs = new();
    private readonly MemoryQuota _tailCacheQuota;
    private readonly EpochWatch _epochWatch;
    private readonly WriteAdmission _admission;
    private readonly CompactionLoop? _compaction;
    private readonly ReaderLeases _leases;
    private readonly RemoteReaders _remoteReaders;
    private readonly SegmentGarbageCollector _garbageCollector;
    private readonly LogDeletion _deletion;
    private readonly GcScheduler _gcScheduler;

    private protected WoodpeckerEngine(
        LogMetadata metadata, Func<LogMetadata, ILogBackend> backend, WoodpeckerOptions options, TimeProvider time, IStationSink stations,
        ILogger? logger)
    {
        options.RequirePositiveValues();
        (_metadata, _backend, _options, _time, _stations) = (metadata, backend(metadata), options, time, stations);
        _logger = logger ?? NullLogger.Instance;
        _tailCacheQuota = options.NewQuota(options.TailBytesTotalMax);
        _epochWatch = new EpochWatch(metadata, _logs, options, time);
        _admission = new WriteAdmission(options, _backend, metadata.Space, _logs, time);
        _compaction = CompactionLoop.TryCreate(_backend, metadata, _logs, options, time);
        (_leases, _remoteReaders) = (new ReaderLeases(metadata, _logs, options, time), new RemoteReaders(metadata, options, time));
        _garbageCollector = new SegmentGarbageCollector(_backend, metadata, OldestSegmentInUseAsync, options, time);
        _deletion = new LogDeletion(_backend, metadata);
        _gcScheduler = new GcScheduler(_garbageCollector, _deletion, metadata, _logs, options, time, _logger);
    }

    /// <summary>The status of log compaction in this process, or null if log compaction is not in use.</summary>
    public CompactionStatus? Compaction => _compaction?.Status;

    internal ReadMetrics Reads => _logs.Reads;

    /// <summary>Data that is truncated but not yet garbage collected, in the logs that this process owns or truncates.</summary>
    internal GcBacklog.Totals Backlog => _gcScheduler.Backlog;

    internal ILogBackend Backend => _backend;

    internal WriteAdmission Admission => _admission;

    /// <inheritdoc cref="LogMetadata.Consumed"/>
    internal void ObserveConsumers(Func<string, LogPosition> consumed) => _metadata.Consumed = consumed;

    /// <summary>Runs garbage collection for one log immediately, until no more work is due.</summary>
    internal ValueTask CollectAsync(string log, CancellationToken ct) => _gcScheduler.CollectAsync(log, ct);

    /// <inheritdoc/>
    public async ValueTask CreateAsync(string log, CancellationToken ct)
    {
        LogKeys.Check(log);
        using var logLock = await _logs.EnterAsync(log, ct);
        var existing = await _metadata.FindLogAsync(log, ct);
        if (existing is { Record.Deleted: true })
        {
            await _deletion.FinishAsync(log, ct); // Complete an interrupted delete.
        }
        else if (existing is null)
        {
            await StaleLogMetadata.RejectAsync(log, _metadata, _backend, ct); // D2
        }

        if (!await _metadata.TryCreateLogAsync(log, ct))
        {
            throw MiniMilvusException.Conflict(ErrorReason.Unspecified, $"log '{log}' exists already");
        }
    }

    /// <inheritdoc/>
    public async ValueTask<bool> ExistsAsync(string log, CancellationToken ct) =>
        await _metadata.FindLogAsync(LogKeys.Check(log), ct) is { Record.Deleted: false };

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<string>> ListAsync(CancellationToken ct) => _metadata.ListLogsAsync(ct);

    /// <inheritdoc/>
    public async ValueTask DeleteAsync(string log, CancellationToken ct)
    {
        LogKeys.Check(log);
        using var logLock = await _logs.EnterAsync(log, ct);
        if (await _metadata.MarkDeletedAsync(log, ct))
        {
            if (_logs.WriterOf(log) is { } writer)
            {
                writer.Abandon(MiniMilvusException.Fenced($"log '{log}' is being deleted"));
                await (_backend.HasLateWrites ? writer.Stopped.WaitAsync(ct) : Task.CompletedTask);
            }

            await (_compaction?.OnLogDeletingAsync(log, ct) ?? Task.CompletedTask);
            _gcScheduler.Forget(log);
            await _deletion.FinishAsync(log, ct);
            _logs.Forget(log);
        }
    }

    /// <inheritdoc/>
    public async ValueTask<ILogWriter> OpenWriterAsync(string log, Term term, CancellationToken ct)
    {
        var opening = OpenAsync(LogKeys.Check(log), term, ct).AsTask();
        try
        {
            return await opening.WaitAsync(_options.OpenTimeMax, _time, ct);
        }
        catch (Exception e)
        {
            // Hung disk I/O ignores cancellation (W13). If the open completes later, close the writer, because it has no caller.
            _ = opening.ContinueWith(
                AbandonLateWriter, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            if (e is TimeoutException && !opening.IsFaulted)
            {
                throw OpenTimedOut(e);
            }

            throw;
        }

        void AbandonLateWriter(Task<LogWriter> late)
        {
            if (late.IsCompletedSuccessfully)
            {
                late.Result.Abandon(OpenTimedOut(null));
            }
            else
            {
                _ = late.Exception;
            }
        }

        MiniMilvusException OpenTimedOut(Exception? inner) => MiniMilvusException.Unavailable(
            $"log '{log}': opening in term {term} timed out after {_options.OpenTimeMax}: its disk or store does not answer", inner);
    }

    private async ValueTask<LogWriter> OpenAsync(string log, Term term, CancellationToken ct)
    {
        using var logLock = await _logs.EnterAsync(log, ct);
        await StaleLogMetadata.RejectAsync(log, _metadata, _backend, ct); // D2

        // Fence before reading any entry: first durably in the metadata, then in the backend, which stops any active writer (W3).
        var record = await _metadata.RaiseEpochAsync(log, term, ct);
        var guard = await _backend.FenceAsync(log, record, ct);
        LogWriter? started = null;
        try
        {
            _logs.WriterOf(log)?.Abandon(MiniMilvusException.Fenced($"log '{log}' was opened again in term {term}"));
            var last = await EndOldSegmentsAsync(log, term, guard, ct);
            var number = last is null ? record.First : last.Number + 1;
            var replicas = await _backend.PlaceSegmentAsync(log, number, ct);
            var flushRate = new FlushRateLimiter(
                _backend.GroupInterval, _options, _time, () => Log.BudgetSpent(_logger, log, _backend.GroupInterval.TotalMilliseconds));
            flushRate.Resume(last);
            await _metadata.CreateSegmentAsync(log, term, number, guard.FencingToken, replicas, flushRate.FullAt, ct);
            var segment = await _backend.CreateSegmentAsync(log, number, term, guard, ct);

            var start = new LogPosition(number, 0);
            var tail = new LogTail(start, _options.TailBytesMax, _tailCacheQuota);
            var queue = new EntryQueue(log, _options, _backend, _admission, flushRate, _time, start);
            var watchdog = new StorageWatchdog(log, term, _options.StepTimeMax, _time)
            {
                IsWaitingForSpace = () => _admission.IsWaitingForSpace,
            };
            var persister = new GroupPersister(log, guard, _stations);
            var commit = new GroupCommit(
                log, term, _backend, _metadata, persister, watchdog, queue, tail, _stations, segment, number, _time)
            {
                RolledOver = () => _gcScheduler.Schedule(log),
            };
            var writer = new LogWriter(log, term, _options, _admission, queue, guard, tail, _stations);
            writer.Start(commit);
            started = writer;
            _compaction?.OnLogOpening(log);
            var isTakeover = last is not null && !_metadata.IsOwnSegment(last) && !_options.IsSingleProcess;
            _logs.RegisterWriter(log, writer, tail, isTakeover ? _time.GetTimestamp() : null);
            _epochWatch.Start();
            _compaction?.Schedule(log);
            _gcScheduler.Start();
            if (record.TruncatedUntil > LogPosition.Beginning)
            {
                _gcScheduler.Schedule(log); // Collect segments left by a previous owner or a crash.
            }

            await _epochWatch.CheckEpochAsync(writer, ct);
            return writer;
        }
        catch
        {
            if (started is not null)
            {
                // Abandoning the writer also disposes the guard.
                started.Abandon(MiniMilvusException.Unavailable($"log '{log}': the open in term {term} did not complete"));
            }
            else
            {
                await guard.DisposeAsync();
            }

            // The open may have failed because the storage is full. Compacting finished segments can free space.
            _compaction?.ScheduleUnopened(log);
            throw;
        }
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<LogEntry> ReadAsync(string log, LogPosition from, LogPosition until, CancellationToken ct) =>
        from == LogPosition.Max
            ? ReadLatestAsync(log, until, ct)
            : new LogReader(LogKeys.Check(log), _backend, _metadata, _logs, _leases, _options, _time).ReadAsync(from, until, ct);

    private async IAsyncEnumerable<LogEntry> ReadLatestAsync(string log, LogPosition until, [EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var entry in ReadAsync(log, (await GetWatermarksAsync(log, ct)).Confirmed, until, ct))
        {
            yield return entry;
        }
    }

    /// <inheritdoc/>
    public ValueTask TruncateAsync(string log, LogPosition until, CancellationToken ct) => TruncateAsync(log, until, owner: null, ct);

    /// <summary>
    /// Truncates the log. If <paramref name="owner"/> is given, throws Fenced unless this process still owns the log in that term.
    /// </summary>
    internal async ValueTask TruncateAsync(string log, LogPosition until, Term? owner, CancellationToken ct)
    {
        LogKeys.Check(log);
        using var logLock = await _logs.EnterAsync(log, ct);
        var watermarks = await GetWatermarksAsync(log, ct);
        if (until > watermarks.Confirmed)
        {
            throw MiniMilvusException.Invalid(
                $"truncation of log '{log}': position {until} is beyond the confirmed position {watermarks.Confirmed}");
        }

        // Update the metadata first so that no new reader starts in the truncated range. The data is deleted later, when readers and
        // retention allow it (W12).
        var truncated = await _metadata.RaiseTruncationAsync(log, until, owner, ct);
        _logs.WriterOf(log)?.OnTruncated(truncated);
        if (!(await _garbageCollector.MarkAsync(log, truncated, await _metadata.ListSegmentsAsync(log, ct), ct)).IsEmpty)
        {
            _gcScheduler.Start();
            _gcScheduler.Schedule(log);
        }
    }

    /// <inheritdoc/>
    public async ValueTask<LogWatermarks> GetWatermarksAsync(string log, CancellationToken ct)
    {
        var record = (await _metadata.GetLogAsync(LogKeys.Check(log), ct)).Record;
        if (_logs.TailOf(log) is { } tail && _logs.WriterOf(log) is { } writer)
        {
            var confirmed = tail.Confirmed;
            return new LogWatermarks(record.TruncatedUntil, confirmed, confirmed, writer.Tail);
        }

        var newest = await _metadata.ListSegmentsAsync(log, ct) is [.., var last] ? last.Record : null;
        var lowerBound = newest is null ? LogPosition.Beginning : await DeriveConfirmedAsync(log, newest, ct);
        lowerBound = lowerBound > record.TruncatedUntil ? lowerBound : record.TruncatedUntil;
        return new LogWatermarks(record.TruncatedUntil, lowerBound, lowerBound, lowerBound)
        {
            IsLowerBound = newest?.State == LogSegmentState.Active,
        };
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _epochWatch.DisposeAsync();
        await (_compaction?.DisposeAsync() ?? default);
        await _gcScheduler.DisposeAsync();
        await _leases.DisposeAsync();
        foreach (var writer in _logs.Writers)
        {
            await writer.DisposeAsync();
        }

        await _backend.DisposeAsync();
        _admission.Dispose();
        _logs.Reads.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>
    /// Returns the oldest segment in use by a local or remote reader (W12). For one lease period after a takeover it returns 0, because
    /// readers of the previous writer may not have taken their leases yet.
    /// </summary>
    private async ValueTask<long> OldestSegmentInUseAsync(string log, CancellationToken ct)
    {
        var oldest = Math.Min(await _remoteReaders.OldestAsync(log, ct), _logs.OldestSegmentInUse(log));
        return _logs.TakeoverTimestampOf(log) is { } at && _time.GetElapsedTime(at) < _options.ReaderLeaseTime ? 0 : oldest;
    }

    /// <summary>
    /// Decides the end of each segment that an earlier writer left open. Readers never pass that end, even if a deposed writer appends more
    /// data (W4). Returns the newest segment, or null if there is none.
    /// </summary>
    private async ValueTask<LogSegmentRecord?> EndOldSegmentsAsync(string log, Term term, IEpochGuard guard, CancellationToken ct)
    {
        LogSegmentRecord? last = null;
        foreach (var (segment, _) in await _metadata.ListSegmentsAsync(log, ct))
        {
            last = segment;
            if (segment.Epoch > term.Value)
            {
                throw MiniMilvusException.Fenced(
                    $"log '{log}': segment {segment.Number} belongs to term {segment.Epoch}; expected none above {term}");
            }

            if (segment.State == LogSegmentState.Active)
            {
                var entries = await _backend.RecoverSegmentAsync(log, segment, term, guard, ct);
                if (_metadata.Consumed(log) is var consumed && consumed.Segment == segment.Number && consumed.Entry > entries)
                {
                    // D2: the end stays undecided, so the right file can still be put back.
                    throw MiniMilvusException.Corrupted($"log '{log}' is older than its metadata: expected at least {consumed.Entry} "
                        + $"entries in segment {segment.Number}, which its consumers have read, found {entries}");
                }

                await _metadata.CompleteSegmentAsync(log, term, segment.Number, entries, ct);
                last = segment with { State = LogSegmentState.Completed, LastEntry = entries - 1 };
            }
        }

        if (last is null)
        {
            return null;
        }

        // Write the footer even if the segment was already completed: an earlier open may have crashed before this step.
        await _backend.EndSegmentAsync(log, last, term, ct);
        return last;
    }

    /// <summary>
    /// Computes a lower bound on the confirmed position without the writer, from the segment metadata and the block headers of the newest
    /// segment.
    /// </summary>
    private async ValueTask<LogPosition> DeriveConfirmedAsync(string log, LogSegmentRecord newest, CancellationToken ct)
    {
        var lowerBound = newest.State == LogSegmentState.Active ? new LogPosition(newest.Number, 0) : newest.End;
        if (newest.State != LogSegmentState.Active || await _backend.OpenSegmentAsync(log, newest, ct) is not { } reader)
        {
            return lowerBound;
        }

        await using (reader)
        {
            while (true)
            {
                var read = await reader.NextAsync(fromEntry: long.MaxValue, ct);
                var reported = read.Kind == BlockReadKind.Footer ? read.Header.First : read.Header.Confirmed;
                lowerBound = reported > lowerBound ? reported : lowerBound;
                if (read.Kind != BlockReadKind.Skipped)
                {
                    return lowerBound;
                }
            }
        }
    }
}
