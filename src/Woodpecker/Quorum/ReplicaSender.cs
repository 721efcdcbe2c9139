using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Pipelines blocks to one replica in order, with bounded retries. A replica that still fails, or lags too far, is excluded for the rest of
/// the segment, because replicas must have no gaps.
/// </summary>
/// <param name="getLag">Returns the number of bytes by which the replica lags behind the segment's acked position.</param>
/// <param name="onDurable">Called with the replica's durable offset.</param>
/// <param name="onExcluded">Called once, with the reason, when the replica is excluded.</param>
internal sealed class ReplicaSender(
    string store, ReplicaId replica, long epoch, StoreHealth health, WoodpeckerOptions options,
    Func<long> getLag, Action<long> onDurable, Action<Exception> onExcluded)
{
    private const int SendsInFlightMax = 128;
    private readonly Lock _lock = new();
    private readonly Queue<ReplicaMessage> _queued = new();
    private readonly AsyncSignal _changed = new();
    private Exception? _failure;
    private int _sendsInFlight;
    private int _deferredFlushes;
    private bool _isOpen;

    public async Task OpenAsync()
    {
        try
        {
            await health.CallAsync(store, bytes: 0, async (s, ct) =>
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

        lock (_lock)
        {
            _isOpen = true;
        }

        _changed.Pulse(); // If the segment is empty, no send will wake FinishAsync.
        SendQueued();
    }

    public void Send(ReplicaMessage message)
    {
        lock (_lock)
        {
            if (_failure is not null)
            {
                return;
            }

            _queued.Enqueue(message);
        }

        if (getLag() is var bytes && bytes > options.StoreBacklogBytesMax)
        {
            Exclude(MiniMilvusException.Unavailable(
                $"log store {store}: {bytes} bytes behind; the limit is {options.StoreBacklogBytesMax} (StoreBacklogBytesMax)"));
        }

        SendQueued();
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

                if (_isOpen && _sendsInFlight == 0 && _queued.Count == 0)
                {
                    break;
                }
            }

            await changed;
        }

        await health.CallAsync(store, bytes: 0, async (s, ct) =>
        {
            await s.FinishAsync(replica, epoch, offset, footer, ct);
            return true;
        }, CancellationToken.None);
    }

    private void SendQueued()
    {
        while (true)
        {
            ReplicaMessage? next;
            bool hasMore;
            lock (_lock)
            {
                if (!_isOpen || _sendsInFlight >= SendsInFlightMax || !_queued.TryDequeue(out next))
                {
                    return;
                }

                // A send with hasMore completes only after a later send triggers a flush. To avoid a deadlock, force a flush before
                // such sends occupy all in-flight slots.
                _deferredFlushes = next.HasMore && _deferredFlushes + 1 < SendsInFlightMax ? _deferredFlushes + 1 : 0;
                hasMore = _deferredFlushes > 0;
                _sendsInFlight++;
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
            onDurable(message.End);
            if (attempts == 1) // After a retry, the failed attempt may still be reading the buffer, so it must not be reused.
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
            _sendsInFlight--;
        }

        _changed.Pulse();
        SendQueued();
    }

    private void Exclude(Exception error)
    {
        lock (_lock)
        {
            if (_failure is not null)
            {
                return;
            }

            _failure = error;
            _queued.Clear();
        }

        if (error is not MiniMilvusException { Kind: ErrorKind.Fenced })
        {
            health.MarkSuspected(store);
        }

        onExcluded(error);
        _changed.Pulse();
    }
}
