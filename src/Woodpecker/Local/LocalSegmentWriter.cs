using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Local;

/// <summary>
/// Appends blocks to a log segment's file. The file is extended with zeros ahead of the data, in the background, so that flushing a block
/// writes no file metadata. Data is never written to a region that is being zeroed.
/// </summary>
internal sealed class LocalSegmentWriter : ISegmentWriter
{
    /// <summary>
    /// Preallocation is skipped while flushes are at least this large. Updating the file metadata then costs relatively little, and writing
    /// zeros first would double the I/O.
    /// </summary>
    private const long LargeFlushBytes = 128 * 1024;

    private readonly IDiskFile _file;
    private readonly string _log;
    private readonly WoodpeckerOptions _options;
    private readonly AsyncGate _flushGate = new();
    private Task _lastWrite = Task.CompletedTask;
    private long _offset = SegmentHeader.Bytes;
    private long _zeroedUntil;
    private Task<long>? _preallocation;
    private long _unflushedBytes;
    private long _lastFlushBytes;

    private LocalSegmentWriter(IDiskFile file, string log, WoodpeckerOptions options)
    {
        _file = file;
        _log = log;
        _options = options;
        _zeroedUntil = Math.Max(SegmentHeader.Bytes, options.PreallocateBytesFirst);
    }

    /// <param name="mode">
    /// ReadWrite takes a zero-filled spare, which keeps its disk space. OpenOrCreate may replace a file that is known to have no entries.
    /// </param>
    public static async ValueTask<LocalSegmentWriter> CreateAsync(
        IDisk disk, string log, long segment, Term epoch, WoodpeckerOptions options, DiskOpenMode mode, CancellationToken ct)
    {
        var file = await disk.OpenAsync(LocalPaths.Segment(log, segment), mode, ct);
        try
        {
            var writer = new LocalSegmentWriter(file, log, options);
            if (mode == DiskOpenMode.ReadWrite)
            {
                writer._zeroedUntil = file.Length;
            }
            else
            {
                await file.SetLengthAsync(0, ct);
                await file.PreallocateAsync(writer._zeroedUntil, ct);
            }

            await file.WriteAtAsync(0, SegmentHeader.Encode(log, segment, epoch.Value), ct);
            await file.FlushAsync(ct);
            await disk.FlushDirectoryAsync(LocalPaths.Folder(log), ct);
            return writer;
        }
        catch
        {
            await file.DisposeAsync();
            throw;
        }
    }

    /// <summary>Resumes appending at the given offset, which is the end of the file.</summary>
    public static async ValueTask<LocalSegmentWriter> ContinueAsync(
        IDisk disk, string log, long segment, long offset, WoodpeckerOptions options, CancellationToken ct)
    {
        var file = await disk.OpenAsync(LocalPaths.Segment(log, segment), DiskOpenMode.ReadWrite, ct);
        return new LocalSegmentWriter(file, log, options) { _offset = offset, _zeroedUntil = offset };
    }

    /// <summary>
    /// Reserves the file range immediately and writes the bytes once earlier writes have completed. A flush may run concurrently.
    /// </summary>
    public ValueTask WriteAsync(IReadOnlyList<EncodedBlock> blocks, CancellationToken ct)
    {
        var start = _offset;
        var parts = new List<ReadOnlyMemory<byte>>();
        var mergeable = default(ArraySegment<byte>); // Adjacent buffers are merged into one.
        foreach (var block in blocks)
        {
            var part = block.WriteHeader(_log, _offset);
            if (mergeable.Array == part.Array && mergeable.Offset + mergeable.Count == part.Offset)
            {
                part = new ArraySegment<byte>(part.Array!, mergeable.Offset, mergeable.Count + part.Count);
                parts.RemoveAt(parts.Count - 1);
            }

            parts.Add(part);
            parts.AddRange(block.Payload.Skip(1));
            mergeable = block.IsContiguous ? part : default;
            _offset += block.Bytes;
        }

        _lastWrite = WriteAfterAsync(_lastWrite, start, _offset, parts, ct);
        return new ValueTask(_lastWrite);
    }

    /// <summary>Appends blocks that have already been encoded for this offset.</summary>
    public ValueTask WriteAsync(ReadOnlyMemory<byte> blocks, CancellationToken ct)
    {
        var start = _offset;
        _offset += blocks.Length;
        _lastWrite = WriteAfterAsync(_lastWrite, start, _offset, [blocks], ct);
        return new ValueTask(_lastWrite);
    }

    private async Task WriteAfterAsync(Task previous, long start, long end, List<ReadOnlyMemory<byte>> parts, CancellationToken ct)
    {
        await previous;
        await PrepareForWriteAsync(end);
        await _file.WriteAtAsync(start, parts, ct);
        if (Interlocked.Add(ref _unflushedBytes, end - start) < LargeFlushBytes && Interlocked.Read(ref _lastFlushBytes) < LargeFlushBytes)
        {
            PreallocateIfNeeded(end, ct);
        }
    }

    /// <summary>Calls fdatasync on the file. Calls are serialized.</summary>
    public async ValueTask FlushAsync(CancellationToken ct)
    {
        using var flushLock = await _flushGate.EnterAsync(ct);
        Interlocked.Exchange(ref _lastFlushBytes, Interlocked.Exchange(ref _unflushedBytes, 0));
        await _file.FlushAsync(ct);
    }

    public async ValueTask FinishAsync(BlockHeader footer, CancellationToken ct)
    {
        await WaitForPreallocationAsync();
        var bytes = new byte[BlockHeader.Bytes];
        footer.WriteTo(bytes, _log, _offset);
        await _file.WriteAtAsync(_offset, bytes, ct);
        _offset += bytes.Length;
        await _file.SetLengthAsync(_offset, ct);
        await _file.FlushAsync(ct);
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await WaitForPreallocationAsync();
        }
        finally
        {
            await _file.DisposeAsync();
        }
    }

    /// <summary>
    /// A write may extend past the zero-filled region, but it must first wait for any running preallocation, which could otherwise
    /// overwrite the new data with zeros.
    /// </summary>
    private async ValueTask PrepareForWriteAsync(long end)
    {
        if (_preallocation is { IsCompleted: true } || end > _zeroedUntil)
        {
            await WaitForPreallocationAsync();
        }

        _zeroedUntil = Math.Max(_zeroedUntil, end);
    }

    /// <summary>
    /// Extends the file when about half of the preallocated space is used. The increment is a quarter of the data so far, within the
    /// configured limits, so a rollover wastes few zeros. They are appended after the zero-filled region, so writes within that region can
    /// continue meanwhile.
    /// </summary>
    private void PreallocateIfNeeded(long end, CancellationToken ct)
    {
        var extraBytes = Math.Max(_options.PreallocateBytesFirst, Math.Min(end / 4, _options.PreallocateBytesMax));
        if (_preallocation is null && _zeroedUntil - end < extraBytes / 2 && _zeroedUntil < _options.SegmentBytesMax)
        {
            _preallocation = PreallocateAsync(_zeroedUntil + extraBytes, ct);
        }
    }

    private async Task<long> PreallocateAsync(long length, CancellationToken ct)
    {
        try
        {
            await _file.PreallocateAsync(length, ct);
            return length;
        }
        catch (IOException e) when (DiskErrors.IsNoSpace(e))
        {
            return 0; // Preallocation is only an optimization: the data write reports a full disk.
        }
    }

    private async ValueTask WaitForPreallocationAsync()
    {
        if (_preallocation is { } preallocation)
        {
            _preallocation = null;
            _zeroedUntil = Math.Max(_zeroedUntil, await preallocation);
        }
    }
}
