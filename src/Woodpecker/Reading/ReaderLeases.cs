using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Reading;

/// <summary>
/// Protects local readers from garbage collectors in other processes (W12). Each log that is read without a local writer gets one lease,
/// which names the oldest segment in use. The lease is written before the read starts, is renewed three times per lease period, and expires
/// if the process dies. If the writer moves to another process, existing readers get a lease at the next renewal. That is early enough,
/// because the new owner delays garbage collection for one lease period.
/// </summary>
internal sealed class ReaderLeases : IAsyncDisposable
{
    private readonly LogMetadata _metadata;
    private readonly LocalLogs _logs;
    private readonly WoodpeckerOptions _options;
    private readonly TimeProvider _time;
    private readonly AsyncGate _updateGate = new();
    private readonly AsyncSignal _changed = new();
    private readonly Dictionary<string, long> _leased = new(StringComparer.Ordinal);
    private readonly BackgroundTask _loop;
    private readonly Lock _lock = new();

    public ReaderLeases(LogMetadata metadata, LocalLogs logs, WoodpeckerOptions options, TimeProvider time) =>
        (_metadata, _logs, _options, _time, _loop) = (metadata, logs, options, time, new BackgroundTask(RunAsync));

    /// <summary>Starts or wakes the renewal loop when a read begins.</summary>
    public void StartRenewing()
    {
        _changed.Pulse();
        _loop.Start();
    }

    /// <summary>Ensures that the metadata holds a lease on this segment and all later ones.</summary>
    public async ValueTask LeaseAsync(string log, long segment, CancellationToken ct)
    {
        if (IsLeased(log, segment))
        {
            return;
        }

        using var updateLock = await _updateGate.EnterAsync(ct);
        if (IsLeased(log, segment))
        {
            return;
        }

        await _metadata.PutReadersAsync([(log, segment)], ct);
        lock (_lock)
        {
            _leased[log] = segment;
        }
    }

    /// <summary>Releases the leases if the metadata store is reachable.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!await _loop.StopAsync())
        {
            return;
        }

        try
        {
            using var timeout = new CancellationTokenSource(_options.ReaderLeaseTime / 3, _time);
            await _metadata.RemoveReadersAsync([.. SnapshotLeases().Keys], timeout.Token);
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            // The leases will expire.
        }
    }

    private async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            try
            {
                var changed = _changed.Next;
                if (SnapshotLeases().Count == 0 && !_logs.HasReaders)
                {
                    await changed.WaitAsync(ct); // No readers, so nothing to renew.
                }

                await Task.Delay(_options.ReaderLeaseTime / 3, _time, ct);
                using var updateLock = await _updateGate.EnterAsync(ct);
                await RenewAsync(ct);
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                return;
            }
            catch (MiniMilvusException)
            {
                // Retries are exhausted; the next renewal tries again. If the lease expires first, a reader may fail with "truncated".
                _logs.Reads.RecordMissedLeaseRenewal();
            }
        }
    }

    private async ValueTask RenewAsync(CancellationToken ct)
    {
        List<(string Log, long Segment)> toRenew;
        List<string> toRelease;
        lock (_lock)
        {
            // Holding the lock prevents a race with a new reader: either its lease is renewed here, or it sees that it has no lease and
            // acquires one after this renewal.
            toRenew = [.. _logs.ListReadsWithoutLocalWriter()];
            toRelease = [.. _leased.Keys.Except(toRenew.Select(r => r.Log))];
            toRelease.ForEach(log => _leased.Remove(log));
            foreach (var (log, segment) in toRenew.Where(r => _leased.ContainsKey(r.Log)))
            {
                _leased[log] = Math.Max(_leased[log], segment); // Older segments are not protected until the renewal is stored.
            }
        }

        await _metadata.RemoveReadersAsync(toRelease, ct);
        await _metadata.PutReadersAsync(toRenew, ct);
        lock (_lock)
        {
            toRenew.ForEach(r => _leased[r.Log] = r.Segment);
        }
    }

    private bool IsLeased(string log, long segment)
    {
        lock (_lock)
        {
            return _leased.TryGetValue(log, out var oldestLeased) && oldestLeased <= segment;
        }
    }

    private Dictionary<string, long> SnapshotLeases()
    {
        lock (_lock)
        {
            return new(_leased, StringComparer.Ordinal);
        }
    }
}
