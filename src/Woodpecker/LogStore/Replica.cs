using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// One segment at a log store: applies the decisions of <see cref="ReplicaLedger"/> to its data and fence files. Appends run concurrently;
/// create, fence, finish and remove are serialized.
/// </summary>
internal sealed class Replica : IAsyncDisposable
{
    private readonly AsyncGate _gate = new();
    private readonly Lock _lock = new();
    private readonly AsyncSignal _arrived = new();
    private readonly IDisk _disk;
    private readonly ReplicaId _id;
    private readonly ReplicaFile _file;
    private readonly TimeSpan _gapTimeMax;
    private readonly TimeProvider _time;
    private readonly ReplicaIndex _index;
    private ReplicaLedger _ledger;
    private long _fenceOnDisk;
    private long _entries;
    private bool _isFinished;

    private Replica(IDisk disk, ReplicaId id, ReplicaFile file, TimeSpan gapTimeMax, TimeProvider time, long fence, RecoveredReplica found)
    {
        (_disk, _id, _file, _gapTimeMax, _time, _fenceOnDisk) = (disk, id, file, gapTimeMax, time, fence);
        var end = found.End is { } there ? there.Offset + (found.IsFinished ? BlockHeader.Bytes : 0) : 0;
        (_ledger, _entries, _isFinished) = (new ReplicaLedger(fence, end), found.End?.Entries ?? 0, found.IsFinished);
        _index = found.Index ?? new ReplicaIndex();
    }

    /// <summary>Whether a disk error requires the replica to be reopened.</summary>
    public bool HasFailed => _file.HasFailed;

    public static async ValueTask<Replica> OpenAsync(
        IDisk disk, ReplicaId id, WoodpeckerOptions options, FlushScheduler flushes, TimeProvider time, CancellationToken ct)
    {
        var fence = await EpochMark.ReadAsync(disk, ReplicaPaths.Fence(id), ct);
        var found = fence == long.MaxValue ? default : await ReplicaRecovery.RecoverAsync(disk, id, options, ct);
        return new(disk, id, new ReplicaFile(disk, id, options, flushes), options.StoreTimeMax, time, fence, found);
    }

    public async ValueTask CreateAsync(long epoch, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        Fence(epoch);
        if (_ledger.Next == 0)
        {
            await _file.CreateAsync(epoch);
            lock (_lock)
            {
                _ledger = new ReplicaLedger(_ledger.Fence, SegmentHeader.Bytes);
            }

            _arrived.Pulse();
        }
        else if (!_file.IsOpen && !_isFinished)
        {
            await _file.ContinueAsync(_ledger.Next);
        }
    }

    /// <param name="blocks">Must stay unchanged until <paramref name="written"/> is called.</param>
    /// <param name="hasMore">More blocks of the group follow and can share the flush.</param>
    /// <param name="written">Called when the blocks are in the file, and perhaps not yet on disk.</param>
    public async ValueTask AppendAsync(
        long epoch, long offset, ReadOnlyMemory<byte> blocks, bool hasMore, Action written, CancellationToken ct)
    {
        var (first, end) = ReplicaBlocks.Verify(_id, offset, blocks.Span);
        var until = offset + blocks.Length;
        if (!_file.IsOpen && !_isFinished && _ledger.Next > 0)
        {
            await CreateAsync(epoch, ct); // Reopen the file after a restart.
        }

        Task? flushed;
        for (var arrived = _arrived.Next; !TryAccept(epoch, offset, blocks, first, end, hasMore, out flushed); arrived = _arrived.Next)
        {
            await WaitForGapAsync(arrived, offset, ct);
        }

        var isWritten = _file.HasWritten;
        if (isWritten)
        {
            written(); // The usual case: the write completed synchronously.
        }

        _arrived.Pulse();
        await (flushed?.WaitAsync(ct) ?? _file.FlushAsync()); // Cancellation does not stop the flush.
        lock (_lock)
        {
            if (!_ledger.SetDurable(epoch, until))
            {
                throw Fenced(epoch);
            }
        }

        if (!isWritten)
        {
            written();
        }
    }

    /// <summary>Flushes all accepted appends before returning, so the reported end is final.</summary>
    public async ValueTask<ReplicaEnd> FenceAsync(long epoch, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        Fence(epoch);
        if (epoch > _fenceOnDisk) // Also true if an earlier attempt failed to persist the fence (W3).
        {
            await EpochMark.WriteAsync(_disk, ReplicaPaths.Folder(_id.Log), ReplicaPaths.Fence(_id), epoch, CancellationToken.None);
            _fenceOnDisk = epoch;
        }

        await _file.FlushAsync();
        lock (_lock)
        {
            _ledger.SetDurable(epoch, _ledger.Next);
            return new ReplicaEnd(_entries, _ledger.Durable - (_isFinished ? BlockHeader.Bytes : 0));
        }
    }

    public async ValueTask FinishAsync(long epoch, long offset, ReadOnlyMemory<byte> footer, CancellationToken ct)
    {
        if (!BlockHeader.TryRead(footer.Span, _id.Log, offset, out var header)
            || header.Type != BlockType.Footer || header.Segment != _id.Segment)
        {
            throw MiniMilvusException.Invalid(
                $"log segment {_id}, offset {offset}: expected a footer of the segment, found {footer.Length} invalid bytes");
        }

        using var turn = await _gate.EnterAsync(ct);
        Fence(epoch);
        await _file.FlushAsync();
        lock (_lock)
        {
            if (_isFinished)
            {
                return;
            }

            if (_ledger.Next < offset)
            {
                throw MiniMilvusException.NotFound(
                    ErrorReason.Unspecified, $"log segment {_id}: expected bytes up to {offset}, found {_ledger.Next}");
            }

            _isFinished = true; // Rejects further appends.
        }

        await _file.FinishAsync(offset, header);
        lock (_lock)
        {
            (_ledger, _entries) = (new ReplicaLedger(_ledger.Fence, offset + footer.Length), header.FirstEntry);
        }
    }

    public async ValueTask<ReplicaBytes> ReadAsync(long offset, int bytesMax, CancellationToken ct)
    {
        long end;
        lock (_lock)
        {
            end = _ledger.Durable;
        }

        var bytes = (int)Math.Clamp(end - offset, 0, bytesMax);
        return new(bytes == 0 ? default : await _file.ReadAsync(offset, bytes, ct), end);
    }

    public ReplicaEnd Locate(long entry)
    {
        lock (_lock)
        {
            return _index.Find(entry);
        }
    }

    /// <summary>Deletes the file and leaves a fence above every term as a tombstone.</summary>
    public async ValueTask RemoveAsync(CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        lock (_lock)
        {
            _ledger = new ReplicaLedger(long.MaxValue, 0);
            _entries = 0;
        }

        await EpochMark.WriteAsync(_disk, ReplicaPaths.Folder(_id.Log), ReplicaPaths.Fence(_id), long.MaxValue, CancellationToken.None);
        await _file.DeleteAsync();
    }

    public async ValueTask DisposeAsync()
    {
        using var turn = await _gate.EnterAsync(CancellationToken.None);
        await _file.DisposeAsync();
    }

    /// <summary>The wait is bounded (W13), because the sender of the missing blocks may have crashed.</summary>
    private async ValueTask WaitForGapAsync(Task arrived, long offset, CancellationToken ct)
    {
        try
        {
            await arrived.WaitAsync(_gapTimeMax, _time, ct);
        }
        catch (TimeoutException e)
        {
            throw MiniMilvusException.Unavailable(
                $"log segment {_id}, offset {offset}: expected the preceding bytes within {_gapTimeMax}, received none", e);
        }
    }

    /// <summary>Raises the fence in memory only.</summary>
    private void Fence(long epoch)
    {
        lock (_lock)
        {
            _file.ThrowIfFailed();
            if (!_ledger.TryFence(epoch))
            {
                throw Fenced(epoch);
            }
        }
    }

    /// <summary>Returns false if preceding blocks have not arrived yet.</summary>
    /// <param name="flushed">
    /// The flush that the rest of the group will trigger, joined under the lock so that it cannot be missed. Null if the caller must flush,
    /// as for a retransmission, which may have no later blocks to trigger one.
    /// </param>
    private bool TryAccept(
        long epoch, long offset, ReadOnlyMemory<byte> blocks, long first, long end, bool hasMore, out Task? flushed)
    {
        flushed = null;
        lock (_lock)
        {
            _file.ThrowIfFailed();
            if (epoch < _ledger.Fence || _isFinished)
            {
                throw Fenced(epoch);
            }

            var next = _ledger.Next;
            if (next == 0)
            {
                throw MiniMilvusException.NotFound(ErrorReason.Unspecified, $"log segment {_id}: this store has no replica of it");
            }

            if (offset == next && first != _entries)
            {
                throw MiniMilvusException.Invalid($"log segment {_id}, offset {offset}: expected entry {_entries}, found entry {first}");
            }

            var admission = _ledger.Admit(epoch, offset, offset + blocks.Length);
            if (admission == Admission.Taken)
            {
                _file.Write(blocks[(int)(next - offset)..]);
                _index.Add(new ReplicaEnd(first, offset));
                _entries = end;
                flushed = hasMore ? _file.FlushedAsync() : null;
            }

            return admission != Admission.Early;
        }
    }

    private MiniMilvusException Fenced(long epoch) => MiniMilvusException.Fenced(
        _ledger.Fence == long.MaxValue ? $"log segment {_id}: it has been deleted"
        : _ledger.Fence > epoch ? $"log segment {_id}: expected term {_ledger.Fence}, which has fenced it, or a newer one, found {epoch}"
        : $"log segment {_id}: expected an open segment, found a finished one");
}
