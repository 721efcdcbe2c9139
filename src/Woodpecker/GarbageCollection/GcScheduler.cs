using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Reading;

namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>
/// Runs <see cref="SegmentGarbageCollector"/> in the background, one segment at a time, with a pause after each. It sleeps until the
/// retention time of a truncated segment expires. Failed passes are retried with backoff and logged once.
/// </summary>
internal sealed class GcScheduler : IAsyncDisposable
{
    /// <summary>Keeps delays within the range of a timer.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromDays(1);

    private readonly SegmentGarbageCollector _garbageCollector;
    private readonly LogDeletion _deletion;
    private readonly LogMetadata _metadata;
    private readonly LocalLogs _logs;
    private readonly WoodpeckerOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly GcBacklog _backlog;
    private readonly GcMetrics _metrics;
    private readonly AsyncSignal _changed = new();
    private readonly BackgroundTask _loop;

    public GcScheduler(SegmentGarbageCollector garbageCollector, LogDeletion deletion, LogMetadata metadata, LocalLogs logs,
        WoodpeckerOptions options, TimeProvider time, ILogger logger)
    {
        (_garbageCollector, _deletion, _metadata, _logs, _options, _time, _logger) =
            (garbageCollector, deletion, metadata, logs, options, time, logger);
        _backlog = new GcBacklog(time);
        _metrics = new GcMetrics(_backlog);
        _loop = new BackgroundTask(RunAsync);
    }

    public GcBacklog.Totals Backlog => _backlog.Sum();

    public void Start() => _loop.Start();

    /// <summary>Called when the log may have truncated segments.</summary>
    public void Schedule(string log)
    {
        _backlog.Schedule(log);
        _changed.Pulse();
    }

    public void Forget(string log) => _backlog.Forget(log);

    /// <summary>Runs passes over one log until no work is due.</summary>
    public async ValueTask CollectAsync(string log, CancellationToken ct)
    {
        // No log has a schedule count of -1, so these passes do not reschedule the background loop.
        var pass = new GcBacklog.Pass(log, TimeSpan.Zero, ScheduleCount: -1, ImmutableDictionary<long, long>.Empty, ScansForOrphans: true);
        while (await RunPassAsync(pass, ct) is { DueIn: { } due } && due <= TimeSpan.Zero)
        {
            await Task.Delay(_options.CollectionPause, _time, ct);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _loop.DisposeAsync();
        _metrics.Dispose();
    }

    private async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await ScheduleDeletedLogsAsync(ct);
            while (true)
            {
                var changed = _changed.Next;
                if (_backlog.NextPass() is not { } next)
                {
                    await changed.WaitAsync(ct);
                }
                else if (next.DueIn > TimeSpan.Zero)
                {
                    await WaitAsync(next.DueIn, changed, ct);
                }
                else
                {
                    await TryRunPassAsync(next, ct);
                    await Task.Delay(_options.CollectionPause, _time, ct);
                }
            }
        }
        catch (Exception) when (ct.IsCancellationRequested)
        {
            return; // Shutdown. The next start resumes the work.
        }
    }

    private async Task WaitAsync(TimeSpan delay, Task changed, CancellationToken ct)
    {
        // Round up: timers truncate to milliseconds, and firing early would cause a busy loop.
        delay = delay < WaitMax ? TimeSpan.FromMilliseconds(Math.Ceiling(delay.TotalMilliseconds)) : WaitMax;
        using var cancelTimer = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await Task.WhenAny(Task.Delay(delay, _time, cancelTimer.Token), changed);
        cancelTimer.Cancel();
        ct.ThrowIfCancellationRequested();
    }

    /// <summary>Resumes log deletions that a crash interrupted.</summary>
    private async Task ScheduleDeletedLogsAsync(CancellationToken ct)
    {
        while (true)
        {
            try
            {
                foreach (var log in await _metadata.ListLogsAsync(isDeleted: true, ct))
                {
                    Schedule(log);
                }

                return;
            }
            catch (MiniMilvusException e)
            {
                Log.DeletedNotListed(_logger, e);
                if (e.Kind == ErrorKind.Corrupted)
                {
                    return; // Retrying cannot fix a corrupt record. The scan runs again when the process restarts.
                }
            }

            await Task.Delay(_options.CollectionRetryInterval, _time, ct);
        }
    }

    private async Task TryRunPassAsync(GcBacklog.Pass pass, CancellationToken ct)
    {
        var log = pass.Log;
        using var timeout = new CancellationTokenSource(_options.CollectionTimeMax, _time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            await RunPassAsync(pass, linked.Token);
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            // Any failure leaves the data in place, which is safe. The metrics show the backlog's age and the failed logs.
            _metrics.Failed();
            if (_backlog.RecordFailure(log, e, _options.CollectionRetryInterval))
            {
                Log.CollectionFailed(_logger, log, e);
            }
        }
    }

    /// <summary>Returns null if the log no longer exists.</summary>
    private async Task<GcResult?> RunPassAsync(GcBacklog.Pass pass, CancellationToken ct)
    {
        var log = pass.Log;
        using var logLock = await _logs.EnterAsync(log, ct); // Keeps this process from opening, truncating or deleting the log.
        if (await _metadata.FindLogAsync(log, ct) is not { } found)
        {
            _backlog.Forget(log);
            return null;
        }

        if (found.Record.Deleted)
        {
            await _deletion.FinishAsync(log, ct);
            _backlog.Forget(log);
            _logs.Forget(log);
            Log.DeletionFinished(_logger, log);
            return null;
        }

        var result = await _garbageCollector.CollectAsync(log, pass.CachedSizes, pass.ScansForOrphans, ct);
        _backlog.RecordSuccess(pass, result);
        if (result.HasDeletedData)
        {
            _metrics.Collected(result);
            Log.Collected(_logger, log, result.Collected, result.Bytes, result.Remaining.Count);
        }

        return result;
    }
}
