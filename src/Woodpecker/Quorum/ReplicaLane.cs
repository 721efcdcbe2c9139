using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Pipelines blocks to one replica in order, with bounded retries. A replica that still fails, or lags too far, is excluded for the rest of
/// the segment, because replicas must have no gaps.
/// </summary>
/// <param name="behind">Returns the replica's lag in bytes. Only acked data counts as lag.</param>
/// <param name="durable">Called with the replica's durable offset.</param>
/// <param name="lost">Called once, with the reason, when the replica is excluded.</param>
internal sealed class ReplicaLane(
    string store, ReplicaId replica, long epoch, StoreHealth health, WoodpeckerOptions options,
    Func<long> behind, Action<long> durable, Action<Exception> lost)
{
    private const int SendsInFlightMax = 128;
    private readonly Lock _lock = new();
    private readonly Queue<ReplicaMessage> _waiting = new();
    private readonly AsyncSignal _changed = new();
    private Exception? _failure;
    private int _sending;
    private int _deferredFlushes;
    private bool _isOpen;

    public async Task OpenAsync()
    {
        try
        {
            await health.CallAsync(store, 0, async (s, ct) =>
            {
                await s.CreateAsync(replica, epoch, ct);
                return true;
            }, CancellationToken.None);
        }
        catch (Exception e)
        {
            Exclude(e);
            throw;
        }

        _isOpen = true;
        Pump();
    }

    public void Send(ReplicaMessage message)
    {
        lock (_lock)
        {
            if (_failure is not null)
            {
                return;
            }

            _waiting.Enqueue(message);
        }

        if (behind() is var bytes && bytes > options.StoreBacklogBytesMax)
        {
            Exclude(MiniMilvusException.Unavailable(
                $"log store {store}: {bytes} bytes behind; at most {options.StoreBacklogBytesMax} are kept for it"));
        }

        Pump();
    }

    /// <summary>Waits for all pending sends, then writes the footer.</summary>
    public async Task FinishAsync(long offset, ReadOnlyMemory<byte> footer)
    {
        while (true)
        {
            var changed = _changed.Next;
            lock (_lock)
            {
                if (_failure is { } failure)
                {
                    throw MiniMilvusException.Unavailable(
                        $"log store {store} was excluded from log segment {replica}: {failure.Message}", failure);
                }

                if (_isOpen && _sending == 0 && _waiting.Count == 0)
                {
                    break;
                }
            }

            await changed;
        }

        await health.CallAsync(store, 0, async (s, ct) =>
        {
            await s.FinishAsync(replica, epoch, offset, footer, ct);
            return true;
        }, CancellationToken.None);
    }

    private void Pump()
    {
        while (true)
        {
            ReplicaMessage? next;
            bool hasMore;
            lock (_lock)
            {
                if (!_isOpen || _sending >= SendsInFlightMax || !_waiting.TryDequeue(out next))
                {
                    return;
                }

                // A send with hasMore completes only when a later one triggers a flush, so such sends must never fill the window.
                _deferredFlushes = next.HasMore && _deferredFlushes + 1 < SendsInFlightMax ? _deferredFlushes + 1 : 0;
                hasMore = _deferredFlushes > 0;
                _sending++;
            }

            _ = SendAsync(next, hasMore);
        }
    }

    private async Task SendAsync(ReplicaMessage message, bool hasMore)
    {
        var (bytes, attempts) = (message.Blocks.Length, 0);
        try
        {
            await health.CallAsync(store, bytes, async (s, ct) =>
            {
                attempts++;
                await (hasMore
                    ? s.AppendBeginningAsync(replica, epoch, message.Offset, message.Blocks, ct)
                    : s.AppendAsync(replica, epoch, message.Offset, message.Blocks, ct));
                return true;
            }, CancellationToken.None);
            durable(message.End);
            if (attempts == 1)
            {
                message.Release();
            }
        }
        catch (Exception e)
        {
            Exclude(e);
        }

        lock (_lock)
        {
            _sending--;
        }

        _changed.Pulse();
        Pump();
    }

    private void Exclude(Exception why)
    {
        lock (_lock)
        {
            if (_failure is not null)
            {
                return;
            }

            _failure = why;
            _waiting.Clear();
        }

        if (why is not MiniMilvusException { Kind: ErrorKind.Fenced })
        {
            health.SetSilent(store);
        }

        lost(why);
        _changed.Pulse();
    }
}
