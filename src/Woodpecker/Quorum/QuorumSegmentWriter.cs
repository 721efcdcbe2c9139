using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Writes a replicated segment. Blocks are encoded once and sent to all stores in parallel. They are durable once an ack quorum has flushed
/// them; slower stores catch up in the background. If a store fails, the segment continues on the others and rolls over as soon as a full
/// replica set is available.
/// </summary>
internal sealed class QuorumSegmentWriter : ISegmentWriter
{
    private readonly Lock _lock = new();
    private readonly AsyncSignal _acksChanged = new();
    private readonly ReplicaSet _set;
    private readonly ReplicaId _id;
    private readonly QuorumAcks _acks;
    private readonly ReplicaSender[] _senders;
    private readonly RolloverWatch _rolloverWatch;
    private readonly List<string> _exclusionReasons = [];
    private long _offset = SegmentHeader.Bytes;
    private MiniMilvusException? _fencedError;

    private QuorumSegmentWriter(ReplicaSet set, ReplicaId id, Term epoch, StoreHealth health, WoodpeckerOptions options, TimeProvider time)
    {
        (_set, _id, _acks, _rolloverWatch) = (set, id, new QuorumAcks(set.Size), new RolloverWatch(set, id, health, options, time));
        _senders = [.. set.Stores.Select((store, i) => new ReplicaSender(
            store, id, epoch.Value, health, options, () => LagOf(i), end => SetDurable(i, end), error => MarkExcluded(i, error)))];
    }

    /// <inheritdoc/>
    public Task RolloverRequested => _rolloverWatch.RolloverRequested;

    public static async ValueTask<QuorumSegmentWriter> CreateAsync(
        ReplicaSet set, ReplicaId id, Term epoch, StoreHealth health, WoodpeckerOptions options, TimeProvider time)
    {
        var writer = new QuorumSegmentWriter(set, id, epoch, health, options, time);
        try
        {
            await Replies.WaitForQuorumAsync(
                [.. writer._senders.Select(sender => sender.OpenAsync())], set.Size.Acks, $"create of log segment {id}");
            writer._rolloverWatch.Start();
            return writer;
        }
        catch
        {
            await writer.DisposeAsync();
            throw;
        }
    }

    public ValueTask WriteAsync(IReadOnlyList<EncodedBlock> blocks, CancellationToken ct)
    {
        for (var next = 0; next < blocks.Count;)
        {
            var message = ReplicaMessage.Take(blocks, ref next, _id.Log, _offset, _senders.Length);
            _offset = message.End;
            foreach (var sender in _senders)
            {
                sender.Send(message);
            }
        }

        return default;
    }

    public async ValueTask FlushAsync(CancellationToken ct)
    {
        for (var targetOffset = _offset; ;)
        {
            var acksChanged = _acksChanged.Next;
            lock (_lock)
            {
                if (_acks.Acked >= targetOffset)
                {
                    return;
                }

                if (_fencedError is { } fenced)
                {
                    throw fenced;
                }

                if (!_acks.CanAdvance)
                {
                    throw MiniMilvusException.Unavailable(
                        $"log segment {_id}: expected {_set.Size.Acks} of {_set.Size.Replicas} log stores to hold it, "
                        + $"found {_set.Size.Replicas - _acks.ExcludedCount}: {string.Join("; ", _exclusionReasons)}");
                }
            }

            await acksChanged.WaitAsync(ct);
        }
    }

    public async ValueTask FinishAsync(BlockHeader footer, CancellationToken ct)
    {
        var bytes = new byte[BlockHeader.Bytes];
        footer.WriteTo(bytes, _id.Log, _offset);
        var finished = _senders.Select(sender => sender.FinishAsync(_offset, bytes)).ToList();
        await Replies.WaitForQuorumAsync(finished, _set.Size.Acks, $"end of log segment {_id}");
    }

    /// <summary>Stops the rollover watch. Pending writes to a slow store continue in the background.</summary>
    public ValueTask DisposeAsync() => _rolloverWatch.DisposeAsync();

    private long LagOf(int replica)
    {
        lock (_lock)
        {
            return _acks.LagOf(replica);
        }
    }

    private void SetDurable(int replica, long end)
    {
        lock (_lock)
        {
            if (!_acks.SetDurable(replica, end))
            {
                return;
            }
        }

        _acksChanged.Pulse();
    }

    private void MarkExcluded(int replica, Exception error)
    {
        lock (_lock)
        {
            _acks.MarkExcluded(replica);
            _exclusionReasons.Add(error.Message);
            _fencedError ??= error is MiniMilvusException { Kind: ErrorKind.Fenced } fenced ? fenced : null;
        }

        _acksChanged.Pulse();
        _rolloverWatch.MarkExcluded(_set.Stores[replica]);
    }
}
