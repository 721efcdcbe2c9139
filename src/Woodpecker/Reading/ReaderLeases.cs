using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Reading;

/// <summary>
/// Protects local readers from garbage collectors in other processes (W12). Each log that is read without a local writer gets one lease,
/// naming the oldest segment in use. It is written before the read starts, renewed three times per lease period, and expires if the process
/// dies. If the writer moves to another process, the next renewal covers existing readers, even idle ones; the new owner delays collection
/// for one lease period.
/// </summary>
internal sealed class ReaderLeases : IAsyncDisposable
{
    private readonly LogMetadata _metadata;
    private readonly LocalLogs _logs;
    private readonly WoodpeckerOptions _options;
    private readonly TimeProvider _time;
    private readonly AsyncGate _gate = new();
    private readonly AsyncSignal _changed = new();
    private readonly Dictionary<string, long> _leased = new(StringComparer.Ordinal);
    private readonly BackgroundTask _loop;
    private readonly Lock _lock = new();

    public ReaderLeases(LogMetadata metadata, LocalLogs logs, WoodpeckerOptions options, TimeProvider time) =>
        (_metadata, _logs, _options, _time, _loop) = (metadata, logs, options, time, new BackgroundTask(RunAsync));

    /// <summary>Starts or wakes the renewal loop when a read begins.</summary>
    public void Begin()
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

        using var turn = await _gate.EnterAsync(ct);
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
            using var limit = new CancellationTokenSource(_options.ReaderLeaseTime / 3, _time);
            await _metadata.RemoveReadersAsync([.. Leased().Keys], limit.Token);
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
                if (Leased().Count == 0 && !_logs.AreRead)
                {
                    await changed.WaitAsync(ct); // No readers, so nothing to renew.
                }

                await Task.Delay(_options.ReaderLeaseTime / 3, _time, ct);
                using var turn = await _gate.EnterAsync(ct);
                await RenewAsync(ct);
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                return;
            }
            catch (MiniMilvusException)
            {
                // Retries are exhausted; the next renewal tries again. If the lease expires first, a reader may fail with "truncated".
                _logs.Reads.LeaseNotRenewed();
            }
        }
    }

    private async ValueTask RenewAsync(CancellationToken ct)
    {
        List<(string Log, long Segment)> read;
        List<string> done;
        lock (_lock)
        {
            // The lock ensures that a new reader is either in this list or finds no lease and waits at the gate to take one.
            read = [.. _logs.ReadWithoutWriter()];
            done = [.. _leased.Keys.Except(read.Select(r => r.Log))];
            done.ForEach(log => _leased.Remove(log));
            foreach (var (log, segment) in read.Where(r => _leased.ContainsKey(r.Log)))
            {
                _leased[log] = segment;
            }
        }

        await _metadata.RemoveReadersAsync(done, ct);
        await _metadata.PutReadersAsync(read, ct);
        lock (_lock)
        {
            read.ForEach(r => _leased[r.Log] = r.Segment);
        }
    }

    private bool IsLeased(string log, long segment)
    {
        lock (_lock)
        {
            return _leased.TryGetValue(log, out var held) && held <= segment;
        }
    }

    private Dictionary<string, long> Leased()
    {
        lock (_lock)
        {
            return new(_leased, StringComparer.Ordinal);
        }
    }
}
