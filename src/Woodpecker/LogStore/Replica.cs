using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// A log store's copy of one segment. <see cref="ReplicaLedger"/> decides which appends to accept; this class writes the data file and the
/// fence file. Appends run concurrently; create, fence, finish and remove are serialized.
/// </summary>
internal sealed class Replica : IAsyncDisposable
{
    /// <summary>The fence of a deleted replica. It is higher than any writer's epoch.</summary>
    public const long DeletedFence = long.MaxValue;

    /// <summary>Locates the end of the data. <c>long.MaxValue</c> does not: a reader that passes it needs the last header.</summary>
    public const long AfterLastEntry = long.MaxValue - 1;

    private readonly AsyncGate _gate = new();
    private readonly Lock _lock = new();
    private readonly AsyncSignal _arrived = new();
    private readonly IDisk _disk;
    private readonly ReplicaId _id;
    private readonly ReplicaFile _file;
    private readonly TimeSpan _gapTimeout;
    private readonly TimeProvider _time;
    private readonly ReplicaIndex _index;
    private ReplicaLedger _ledger;
    private long _fenceOnDisk;
    private long _entryCount;
    private bool _isFinished;

    private Replica(
        IDisk disk, ReplicaId id, ReplicaFile file, TimeSpan gapTimeout, TimeProvider time, long fence, RecoveredReplica recovered)
    {
        (_disk, _id, _file, _gapTimeout, _time, _fenceOnDisk) = (disk, id, file, gapTimeout, time, fence);
        var end = recovered.End is { } recoveredEnd ? recoveredEnd.Offset + (recovered.IsFinished ? BlockHeader.Bytes : 0) : 0;
        (_ledger, _entryCount, _isFinished) = (new ReplicaLedger(fence, end), recovered.End?.Entries ?? 0, recovered.IsFinished);
        _index = recovered.Index ?? new ReplicaIndex();
    }

    /// <summary>Whether a disk error requires the replica to be reopened.</summary>
    public bool HasFailed => _file.HasFailed;

    public static async ValueTask<Replica> OpenAsync(
        IDisk disk, ReplicaId id, WoodpeckerOptions options, FlushScheduler flushes, TimeProvider time, CancellationToken ct)
    {
        var fence = await MarkerFile.ReadAsync(disk, ReplicaPaths.Fence(id), ct);
        var recovered = fence == DeletedFence ? default : await ReplicaRecovery.RecoverAsync(disk, id, options, ct);
        return new(disk, id, new ReplicaFile(disk, id, options, flushes), options.StoreTimeMax, time, fence, recovered);
    }

    public async ValueTask CreateAsync(long epoch, CancellationToken ct)
    {
        using var gateLock = await _gate.EnterAsync(ct);
        RaiseFence(epoch);
        // An existing replica has at least a file header, so an end of 0 means that it must be created.
        if (_ledger.AcceptedEnd == 0)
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
            await _file.ContinueAsync(_ledger.AcceptedEnd);
        }
    }

    /// <param name="blocks">Must stay unchanged until <paramref name="written"/> is called.</param>
    /// <param name="hasMore">More blocks of the same group commit follow and can share the flush.</param>
    /// <param name="written">Called once the blocks have been written to the file, which may be before they are flushed.</param>
    public async ValueTask AppendAsync(
        long epoch, long offset, ReadOnlyMemory<byte> blocks, bool hasMore, Action written, CancellationToken ct)
    {
        var (first, end) = ReplicaBlocks.Verify(_id, offset, blocks.Span);
        var endOffset = offset + blocks.Length;
        if (!_file.IsOpen && !_isFinished && _ledger.AcceptedEnd > 0)
        {
            await CreateAsync(epoch, ct); // Reopen the file after a restart.
        }

        Task? flushed;
        for (var arrived = _arrived.Next; !TryAccept(epoch, offset, blocks, first, end, hasMore, out flushed); arrived = _arrived.Next)
        {
            await WaitForPrecedingBlocksAsync(arrived, offset, ct);
        }

        var isWritten = _file.AreWritesComplete;
        if (isWritten)
        {
            written(); // The usual case: the write completed synchronously.
        }

        _arrived.Pulse();
        await (flushed?.WaitAsync(ct) ?? _file.FlushAsync()); // Cancellation does not stop the flush.
        lock (_lock)
        {
            if (!_ledger.SetDurable(epoch, endOffset))
            {
                throw FencedError(epoch);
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
        using var gateLock = await _gate.EnterAsync(ct);
        RaiseFence(epoch);
        if (epoch > _fenceOnDisk) // Also true if an earlier attempt failed to persist the fence (W3).
        {
            await MarkerFile.WriteAsync(_disk, ReplicaPaths.Folder(_id.Log), ReplicaPaths.Fence(_id), epoch, CancellationToken.None);
            _fenceOnDisk = epoch;
        }

        await _file.FlushAsync();
        lock (_lock)
        {
            _ledger.SetDurable(epoch, _ledger.AcceptedEnd);
            return new ReplicaEnd(_entryCount, _ledger.DurableEnd - (_isFinished ? BlockHeader.Bytes : 0));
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

        using var gateLock = await _gate.EnterAsync(ct);
        RaiseFence(epoch);
        await _file.FlushAsync();
        lock (_lock)
        {
            if (_isFinished)
            {
                return;
            }

            if (_ledger.AcceptedEnd < offset)
            {
                throw MiniMilvusException.NotFound(
                    ErrorReason.Unspecified, $"log segment {_id}: expected bytes up to {offset}, found {_ledger.AcceptedEnd}");
            }

            _isFinished = true; // Rejects further appends.
        }

        await _file.FinishAsync(offset, header);
        lock (_lock)
        {
            (_ledger, _entryCount) = (new ReplicaLedger(_ledger.Fence, offset + footer.Length), header.FirstEntry);
        }
    }

    public async ValueTask<ReplicaBytes> ReadAsync(long offset, int bytesMax, CancellationToken ct)
    {
        long end;
        lock (_lock)
        {
            end = _ledger.DurableEnd;
        }

        var bytes = (int)Math.Clamp(end - offset, 0, bytesMax);
        return new(bytes == 0 ? default : await _file.ReadAsync(offset, bytes, ct), end);
    }

    public ReplicaEnd Locate(long entry)
    {
        lock (_lock)
        {
            return entry == AfterLastEntry && !_isFinished ? new(_entryCount, _ledger.AcceptedEnd) : _index.Find(entry);
        }
    }

    /// <summary>
    /// Deletes the data file. The fence file remains, set to the maximum epoch, so that no writer can create the replica again.
    /// </summary>
    public async ValueTask RemoveAsync(CancellationToken ct)
    {
        using var gateLock = await _gate.EnterAsync(ct);
        lock (_lock)
        {
            _ledger = new ReplicaLedger(DeletedFence, 0);
            _entryCount = 0;
        }

        await MarkerFile.WriteAsync(_disk, ReplicaPaths.Folder(_id.Log), ReplicaPaths.Fence(_id), DeletedFence, CancellationToken.None);
        await _file.DeleteAsync();
    }

    public async ValueTask DisposeAsync()
    {
        using var gateLock = await _gate.EnterAsync(CancellationToken.None);
        await _file.DisposeAsync();
    }

    /// <summary>The wait is bounded (W13), because the sender of the missing blocks may have crashed.</summary>
    private async ValueTask WaitForPrecedingBlocksAsync(Task arrived, long offset, CancellationToken ct)
    {
        try
        {
            await arrived.WaitAsync(_gapTimeout, _time, ct);
        }
        catch (TimeoutException e)
        {
            throw MiniMilvusException.Unavailable(
                $"log segment {_id}, offset {offset}: the preceding blocks did not arrive within {_gapTimeout}", e);
        }
    }

    /// <summary>Raises the fence in memory only.</summary>
    private void RaiseFence(long epoch)
    {
        lock (_lock)
        {
            _file.ThrowIfFailed();
            if (!_ledger.TryFence(epoch))
            {
                throw FencedError(epoch);
            }
        }
    }

    /// <summary>Starts writing the blocks, unless they are duplicates. Returns false if preceding blocks have not arrived yet.</summary>
    /// <param name="flushed">
    /// If more blocks follow, a task for the flush that they will trigger. The task is obtained under the lock, so that this flush cannot
    /// be missed. Null if the caller must request a flush itself. Always null for a duplicate, because the later blocks may already have
    /// been flushed.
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
                throw FencedError(epoch);
            }

            var next = _ledger.AcceptedEnd;
            if (next == 0)
            {
                throw MiniMilvusException.NotFound(ErrorReason.Unspecified, $"log segment {_id}: this store has no replica of it");
            }

            if (offset == next && first != _entryCount)
            {
                throw MiniMilvusException.Invalid($"log segment {_id}, offset {offset}: expected entry {_entryCount}, found entry {first}");
            }

            var admission = _ledger.Admit(epoch, offset, offset + blocks.Length);
            if (admission == Admission.Accepted)
            {
                _file.Write(blocks[(int)(next - offset)..]); // Skip any prefix that was accepted earlier.
                _index.Add(new ReplicaEnd(first, offset));
                _entryCount = end;
                flushed = hasMore ? _file.WaitForNextFlushAsync() : null;
            }

            return admission != Admission.OutOfOrder;
        }
    }

    private MiniMilvusException FencedError(long epoch) => MiniMilvusException.Fenced(
        _ledger.Fence == DeletedFence ? $"log segment {_id}: it has been deleted"
        : _ledger.Fence > epoch ? $"log segment {_id}: term {epoch} has been fenced by term {_ledger.Fence}"
        : $"log segment {_id}: cannot append to a finished segment");
}
