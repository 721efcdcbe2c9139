using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Local;

/// <summary>
/// Buffers reads of a segment file. Sequential reads are served from large, reused buffers, and the next few buffers are prefetched unless
/// the data is in the page cache. After a seek, at the end of the file, or when the memory budget is exhausted, block headers are read
/// through a small buffer and large payloads are read directly. Buffered data may be stale; <see cref="ForgetAsync"/> discards it.
/// </summary>
/// <param name="file">Owned by this instance.</param>
/// <param name="budget">Limits the buffers of all readers (Q8).</param>
/// <param name="sizes">Buffer sizes and thresholds, in bytes.</param>
internal sealed class FileReadAhead(IDiskFile file, MemoryQuota budget, FileReadAhead.Sizes sizes) : IAsyncDisposable
{
    private const int PrefetchesMax = 3;
    private readonly Queue<(byte[] Buffer, Task<int> Read)> _prefetches = new(PrefetchesMax);
    private readonly Stack<byte[]> _freeBuffers = new();
    private readonly byte[] _headerBuffer = new byte[sizes.HeaderRead];
    private byte[]? _buffer;
    private long _bufferOffset;
    private int _bufferedBytes;
    private long _lastReadEnd;
    private long _sequentialBytes;
    private Reservation? _memory;
    private bool _isDirect;

    /// <param name="Buffer">The size of a read-ahead buffer.</param>
    /// <param name="HeaderRead">The size of the small buffer through which block headers are read.</param>
    /// <param name="DirectMin">Reads of at least this size bypass the buffers.</param>
    /// <param name="SequentialDirectMin">
    /// Once this many bytes have been read sequentially, only reads of at least this size bypass the buffers.
    /// </param>
    internal readonly record struct Sizes(int Buffer, int HeaderRead, int DirectMin, int SequentialDirectMin)
    {
        public static Sizes Of(int buffer) => new(buffer, Math.Min(buffer, 8 * 1024), 32 * 1024, Math.Max(32 * 1024, buffer / 2));
    }

    public long ReservedBytes => _memory?.Bytes ?? 0;

    private long End => _bufferOffset + _bufferedBytes;

    /// <summary>Whether a range is buffered. The data may be stale.</summary>
    public bool IsBuffered(long offset, int bytes) => offset >= _bufferOffset && offset + bytes <= End;

    /// <summary>Fills <paramref name="to"/> and returns the byte count, which is short only at the end of the file.</summary>
    public async ValueTask<int> ReadAsync(long offset, Memory<byte> to, CancellationToken ct)
    {
        _sequentialBytes = offset == _lastReadEnd ? _sequentialBytes : 0;
        if (to.Length > BlockHeader.Bytes)
        {
            // This read is a payload, not a header. Choose direct or buffered reads, assuming that the next payload has a similar size.
            _isDirect = to.Length >= (_sequentialBytes < sizes.SequentialDirectMin ? sizes.DirectMin : sizes.SequentialDirectMin);
        }

        var total = 0;
        while (total < to.Length)
        {
            var at = offset + total;
            if (at < _bufferOffset || at >= End)
            {
                if (_isDirect && to.Length - total >= sizes.DirectMin && (_prefetches.Count == 0 || at != End))
                {
                    total += await file.ReadAtAsync(at, to[total..], ct);
                    break;
                }

                if (!await FillBufferAsync(at, ct))
                {
                    break;
                }
            }

            var part = (int)Math.Min(to.Length - total, End - at);
            (_buffer ?? _headerBuffer).AsSpan((int)(at - _bufferOffset), part).CopyTo(to.Span[total..]);
            total += part;
        }

        _sequentialBytes += total;
        _lastReadEnd = offset + total;
        return total;
    }

    /// <summary>Discards buffered data and releases its memory.</summary>
    public async ValueTask ForgetAsync()
    {
        await DiscardPrefetchesAsync();
        Invalidate();
    }

    /// <summary>Releases the buffers only if no read is in flight, so that a hung disk cannot block the caller.</summary>
    public void ReleaseReadAhead()
    {
        if (_prefetches.All(a => a.Read.IsCompleted))
        {
            while (_prefetches.Count > 0)
            {
                DiscardNextPrefetch();
            }

            Invalidate();
        }
    }

    private void Invalidate()
    {
        (_bufferedBytes, _sequentialBytes) = (0, 0);
        _freeBuffers.Clear();
        _buffer = null;
        ReleaseMemory();
    }

    private void ReleaseMemory()
    {
        _memory?.Dispose();
        _memory = null;
    }

    public async ValueTask DisposeAsync()
    {
        await ForgetAsync();
        await file.DisposeAsync();
    }

    private async ValueTask DiscardPrefetchesAsync()
    {
        while (_prefetches.TryPeek(out var next))
        {
            await Task.WhenAny(next.Read); // The read owns its buffer until it completes.
            DiscardNextPrefetch();
        }
    }

    private void DiscardNextPrefetch()
    {
        var (buffer, read) = _prefetches.Dequeue();
        _ = read.Exception; // Ignore errors of unused prefetches.
        _freeBuffers.Push(buffer);
    }

    private async ValueTask<bool> FillBufferAsync(long offset, CancellationToken ct)
    {
        var isSequential = offset == End && _bufferedBytes == (_buffer ?? _headerBuffer).Length;
        if (isSequential && _prefetches.TryPeek(out var next))
        {
            await Task.WhenAny(next.Read).WaitAsync(ct);
            _prefetches.Dequeue();
            SwitchBuffer(next.Buffer);
            _bufferOffset = offset;
            _bufferedBytes = await next.Read;
        }
        else
        {
            await DiscardPrefetchesAsync();
            SwitchBuffer(isSequential && !_isDirect ? TryRentBuffer() : null);
            (_bufferOffset, _bufferedBytes) = (offset, await file.ReadAtAsync(offset, _buffer ?? _headerBuffer, ct));
        }

        while (isSequential && !_isDirect && _bufferedBytes == _buffer?.Length && _prefetches.Count < PrefetchesMax
            && TryRentBuffer() is { } buffer)
        {
            var read = file.ReadAtAsync(End + ((long)_prefetches.Count * sizes.Buffer), buffer, CancellationToken.None).AsTask();
            _prefetches.Enqueue((buffer, read));
            if (read.IsCompleted)
            {
                break; // A page cache hit: further prefetching would not help.
            }
        }

        return _bufferedBytes > 0;
    }

    private byte[]? TryRentBuffer()
    {
        if (_freeBuffers.TryPop(out var spare))
        {
            return spare;
        }

        _memory ??= budget.Charge();
        if (_memory.TryAddWithinShare(sizes.Buffer))
        {
            return new byte[sizes.Buffer];
        }

        if (_memory.Bytes == 0)
        {
            ReleaseMemory(); // Even an empty reservation would reduce the other readers' shares of the budget.
        }

        return null;
    }

    private void SwitchBuffer(byte[]? buffer)
    {
        _bufferedBytes = 0; // Invalidate the old contents in case the next read fails.
        if (_buffer is not null)
        {
            _freeBuffers.Push(_buffer);
        }

        _buffer = buffer;
    }
}
