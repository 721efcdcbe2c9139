using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Local;

/// <summary>
/// Buffers reads of a segment file. Sequential reads are served from large, reused buffers, and the next few are prefetched unless the data
/// is in the page cache. After a seek, at the end of the file, or when the quota is full, it makes a small read at each header and reads
/// large payloads directly. Buffered data may be stale; <see cref="ForgetAsync"/> discards it.
/// </summary>
/// <param name="file">Owned by this instance.</param>
/// <param name="budget">Limits the buffers of all readers (Q8).</param>
/// <param name="sizes">In bytes.</param>
internal sealed class FileReadAhead(IDiskFile file, MemoryQuota budget, FileReadAhead.Sizes sizes) : IAsyncDisposable
{
    private const int PrefetchesMax = 3;
    private readonly Queue<(byte[] Piece, Task<int> Read)> _ahead = new(PrefetchesMax);
    private readonly Stack<byte[]> _spare = new();
    private readonly byte[] _head = new byte[sizes.Head];
    private byte[]? _buffer;
    private long _offset;
    private int _bytes;
    private long _next;
    private long _sequentialBytes;
    private Reservation? _memory;
    private bool _isDirect;

    /// <param name="Piece">The size of a read-ahead buffer.</param>
    /// <param name="Head">The size of the small read at a header.</param>
    /// <param name="Straight">Reads of at least this size bypass the buffers.</param>
    /// <param name="Large">Replaces that threshold once this many bytes have been read sequentially.</param>
    internal readonly record struct Sizes(int Piece, int Head, int Straight, int Large)
    {
        public static Sizes Of(int piece) => new(piece, Math.Min(piece, 8 * 1024), 32 * 1024, Math.Max(32 * 1024, piece / 2));
    }

    public long ReservedBytes => _memory?.Bytes ?? 0;

    private long End => _offset + _bytes;

    /// <summary>Whether a range is buffered. The data may be stale.</summary>
    public bool Holds(long offset, int bytes) => offset >= _offset && offset + bytes <= End;

    /// <summary>Reads up to the buffer's length; returns less only at the end of the file.</summary>
    public async ValueTask<int> ReadAsync(long offset, Memory<byte> to, CancellationToken ct)
    {
        _sequentialBytes = offset == _next ? _sequentialBytes : 0;
        if (to.Length > BlockHeader.Bytes)
        {
            // Assume that the next payload has a similar size. Header reads predict nothing.
            _isDirect = to.Length >= (_sequentialBytes < sizes.Large ? sizes.Straight : sizes.Large);
        }

        var total = 0;
        while (total < to.Length)
        {
            var at = offset + total;
            if (at < _offset || at >= End)
            {
                if (_isDirect && to.Length - total >= sizes.Straight && (_ahead.Count == 0 || at != End))
                {
                    total += await file.ReadAtAsync(at, to[total..], ct);
                    break;
                }

                if (!await MoveToAsync(at, ct))
                {
                    break;
                }
            }

            var part = (int)Math.Min(to.Length - total, End - at);
            (_buffer ?? _head).AsSpan((int)(at - _offset), part).CopyTo(to.Span[total..]);
            total += part;
        }

        _sequentialBytes += total;
        _next = offset + total;
        return total;
    }

    /// <summary>Discards buffered data and releases its memory.</summary>
    public async ValueTask ForgetAsync()
    {
        await DropAheadAsync();
        Invalidate();
    }

    /// <summary>Releases the buffers only if no read is in flight, so that a hung disk cannot block the caller.</summary>
    public void ReleaseReadAhead()
    {
        if (_ahead.All(a => a.Read.IsCompleted))
        {
            while (_ahead.Count > 0)
            {
                DropNext();
            }

            Invalidate();
        }
    }

    private void Invalidate()
    {
        (_bytes, _sequentialBytes) = (0, 0);
        _spare.Clear();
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

    private async ValueTask DropAheadAsync()
    {
        while (_ahead.TryPeek(out var next))
        {
            await Task.WhenAny(next.Read); // The read owns its buffer until it completes.
            DropNext();
        }
    }

    private void DropNext()
    {
        var (piece, read) = _ahead.Dequeue();
        _ = read.Exception; // Ignore errors of unused prefetches.
        _spare.Push(piece);
    }

    private async ValueTask<bool> MoveToAsync(long offset, CancellationToken ct)
    {
        var isSequential = offset == End && _bytes == (_buffer ?? _head).Length;
        if (isSequential && _ahead.TryPeek(out var next))
        {
            await Task.WhenAny(next.Read).WaitAsync(ct);
            _ahead.Dequeue();
            Use(next.Piece);
            _offset = offset;
            _bytes = await next.Read;
        }
        else
        {
            await DropAheadAsync();
            Use(isSequential && !_isDirect ? TryRentBuffer() : null);
            (_offset, _bytes) = (offset, await file.ReadAtAsync(offset, _buffer ?? _head, ct));
        }

        while (isSequential && !_isDirect && _bytes == _buffer?.Length && _ahead.Count < PrefetchesMax && TryRentBuffer() is { } piece)
        {
            var read = file.ReadAtAsync(End + ((long)_ahead.Count * sizes.Piece), piece, CancellationToken.None).AsTask();
            _ahead.Enqueue((piece, read));
            if (read.IsCompleted)
            {
                break; // A page cache hit: further prefetching would not help.
            }
        }

        return _bytes > 0;
    }

    private byte[]? TryRentBuffer()
    {
        if (_spare.TryPop(out var spare))
        {
            return spare;
        }

        _memory ??= budget.Charge();
        if (_memory.TryAddWithinShare(sizes.Piece))
        {
            return new byte[sizes.Piece];
        }

        if (_memory.Bytes == 0)
        {
            ReleaseMemory(); // A reader without pieces must not reduce the shares of the others.
        }

        return null;
    }

    private void Use(byte[]? piece)
    {
        _bytes = 0; // Invalidate the old contents in case the next read fails.
        if (_buffer is not null)
        {
            _spare.Push(_buffer);
        }

        _buffer = piece;
    }
}
