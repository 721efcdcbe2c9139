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
        while (await RunPassAsync(
            new(log, TimeSpan.Zero, -1, ImmutableDictionary<long, long>.Empty, Sweeps: true), ct) is { DueIn: { } due }
            && due <= TimeSpan.Zero)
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
                if (_backlog.Next() is not { } next)
                {
                    await changed.WaitAsync(ct);
                }
                else if (next.In > TimeSpan.Zero)
                {
                    await WaitAsync(next.In, changed, ct);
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

    private async Task WaitAsync(TimeSpan atMost, Task changed, CancellationToken ct)
    {
        // Round up: timers truncate to milliseconds, and firing early would cause a busy loop.
        atMost = atMost < WaitMax ? TimeSpan.FromMilliseconds(Math.Ceiling(atMost.TotalMilliseconds)) : WaitMax;
        using var waited = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await Task.WhenAny(Task.Delay(atMost, _time, waited.Token), changed);
        waited.Cancel();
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
                    return; // Users of the corrupt record report it. The next start scans again.
                }
            }

            await Task.Delay(_options.CollectionRetryInterval, _time, ct);
        }
    }

    private async Task TryRunPassAsync(GcBacklog.Visit visit, CancellationToken ct)
    {
        var log = visit.Log;
        using var limit = new CancellationTokenSource(_options.CollectionTimeMax, _time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        try
        {
            await RunPassAsync(visit, bounded.Token);
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            // Any failure leaves the data in place, which is safe. The metrics show the backlog's age and the failed logs.
            _metrics.Failed();
            if (_backlog.Failed(log, e, _options.CollectionRetryInterval))
            {
                Log.CollectionFailed(_logger, log, e);
            }
        }
    }

    /// <summary>Returns null if the log no longer exists.</summary>
    private async Task<GcResult?> RunPassAsync(GcBacklog.Visit visit, CancellationToken ct)
    {
        var log = visit.Log;
        using var turn = await _logs.EnterAsync(log, ct); // Excludes a concurrent local open, truncation or deletion.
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

        var result = await _garbageCollector.CollectAsync(log, visit.Known, visit.Sweeps, ct);
        _backlog.Visited(visit, result);
        if (result.IsProductive)
        {
            _metrics.Collected(result);
            Log.Collected(_logger, log, result.Collected, result.Bytes, result.Left.Count);
        }

        return result;
    }
}
