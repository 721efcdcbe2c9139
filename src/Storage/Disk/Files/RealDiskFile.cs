using Microsoft.Win32.SafeHandles;

namespace MiniMilvus.Storage.Disk;

/// <summary>An open file of a <see cref="RealDisk"/>. Its descriptor is borrowed from <see cref="OpenFiles"/> for each call.</summary>
/// <param name="maps">
/// Whether a view may be pages of the file. Where the file may go away (a network mount), to touch a page that cannot be read ends
/// the process; a read only fails.
/// </param>
internal sealed class RealDiskFile(OpenFiles files, OpenFiles.Entry entry, string path, DiskQueue queue, bool maps) : IDiskFile
{
    /// <summary>Up to this size a transfer to or from the page cache is cheaper than a thread hop.</summary>
    private const int InlineBytesMax = 128 * 1024;

    /// <summary>
    /// Up to this size what lies in the page cache is read where it is asked for: a hop to a thread that sleeps costs as much.
    /// </summary>
    private const int CachedBytesMax = 1024 * 1024;

    /// <summary>
    /// Longer transfers are made in steps, between which the processor is offered: the kernel gives it to nobody else while it copies.
    /// More than the log writes at a time.
    /// </summary>
    private const int LongBytesMin = 16 * 1024 * 1024;

    private const int StepBytes = 256 * 1024;

    private static readonly byte[] Zeros = new byte[1024 * 1024];

    public long Length => With(false, static (handle, _) => RandomAccess.GetLength(handle), 0);

    public ValueTask<int> ReadAtAsync(long offset, Memory<byte> buffer, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        var cached = buffer.Length is > InlineBytesMax and <= CachedBytesMax ? ReadCached(offset, buffer) : 0;
        return buffer.Length - cached <= InlineBytesMax
            ? new(cached + ReadAt(offset + cached, buffer[cached..]))
            : queue.RunAsync(
                static a => a.Cached + a.File.ReadAt(a.Offset + a.Cached, a.Buffer[a.Cached..]),
                (File: this, Offset: offset, Buffer: buffer, Cached: cached));
    }

    public ValueTask WriteAtAsync(long offset, ReadOnlyMemory<byte> bytes, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        if (bytes.Length <= InlineBytesMax || OwnThread.Writes)
        {
            WriteAt(offset, bytes);
            return default;
        }

        return queue.RunAsync(static a => a.File.WriteAt(a.Offset, a.Bytes), (File: this, Offset: offset, Bytes: bytes));
    }

    public ValueTask WriteAtAsync(long offset, IReadOnlyList<ReadOnlyMemory<byte>> bytes, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        long total = 0;
        foreach (var part in bytes)
        {
            total += part.Length;
        }

        if (total <= InlineBytesMax || OwnThread.Writes)
        {
            WriteAt(offset, bytes);
            return default;
        }

        return queue.RunAsync(static a => a.File.WriteAt(a.Offset, a.Bytes), (File: this, Offset: offset, Bytes: bytes));
    }

    public ValueTask FlushAsync(CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        if (OwnThread.Flushes)
        {
            Flush();
            return default;
        }

        return queue.RunAsync(static file => file.Flush(), this);
    }

    public ValueTask PreallocateAsync(long length, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        return length <= Length ? default : queue.RunAsync(static a => a.File.Preallocate(a.Length), (File: this, Length: length));
    }

    public ValueTask SetLengthAsync(long length, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        With(
            true,
            static (handle, length) =>
            {
                RandomAccess.SetLength(handle, length);
                return true;
            },
            length);
        return default;
    }

    public ValueTask<FileView> ViewAsync(CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        return queue.RunAsync(static file => file.View(), this);
    }

    public ValueTask DisposeAsync()
    {
        files.Close(entry);
        return default;
    }

    private FileView View()
    {
        var length = checked((int)Length);
        if (length > 0 && maps)
        {
            return With(false, static (handle, length) => FileView.Of(MappedPages.Of(handle, length), isMapped: true), length);
        }

        var bytes = new byte[length];
        return FileView.Of(bytes.AsMemory(0, ReadAt(0, bytes)));
    }

    private int ReadCached(long offset, Memory<byte> buffer) =>
        With(false, static (handle, a) => NativeMethods.ReadCached(handle, a.Buffer.Span, a.Offset), (Offset: offset, Buffer: buffer));

    private int ReadAt(long offset, Memory<byte> buffer) => With(
        false,
        static (handle, a) =>
        {
            var buffer = a.Buffer.Span;
            var (total, isLong) = (0, buffer.Length >= LongBytesMin);
            while (total < buffer.Length)
            {
                var rest = buffer[total..];
                var read = RandomAccess.Read(handle, isLong ? rest[..Math.Min(rest.Length, StepBytes)] : rest, a.Offset + total);
                if (read == 0)
                {
                    break;
                }

                total += read;
                if (isLong)
                {
                    Thread.Yield();
                }
            }

            return total;
        },
        (Offset: offset, Buffer: buffer));

    private bool WriteAt(long offset, ReadOnlyMemory<byte> bytes) => With(
        true,
        static (handle, a) =>
        {
            Write(handle, a.Bytes, a.Offset);
            return true;
        },
        (Offset: offset, Bytes: bytes));

    private bool WriteAt(long offset, IReadOnlyList<ReadOnlyMemory<byte>> bytes) => With(
        true,
        static (handle, a) =>
        {
            if (a.Bytes.Sum(b => (long)b.Length) < LongBytesMin)
            {
                RandomAccess.Write(handle, a.Bytes, a.Offset);
                return true;
            }

            WriteInSteps(handle, a.Bytes, a.Offset);
            return true;
        },
        (Offset: offset, Bytes: bytes));

    /// <summary>Small parts share one system call: a compaction's output may consist of a part for each row.</summary>
    private static void WriteInSteps(SafeFileHandle handle, IReadOnlyList<ReadOnlyMemory<byte>> parts, long offset)
    {
        var (step, stepBytes) = (new List<ReadOnlyMemory<byte>>(), 0);
        foreach (var part in parts)
        {
            for (var rest = part; !rest.IsEmpty;)
            {
                var taken = Math.Min(rest.Length, StepBytes - stepBytes);
                step.Add(rest[..taken]);
                rest = rest[taken..];
                stepBytes += taken;
                if (stepBytes == StepBytes)
                {
                    RandomAccess.Write(handle, step, offset);
                    (offset, stepBytes) = (offset + StepBytes, 0);
                    step.Clear();
                    Thread.Yield();
                }
            }
        }

        RandomAccess.Write(handle, step, offset);
    }

    private static void Write(SafeFileHandle handle, ReadOnlyMemory<byte> bytes, long offset)
    {
        var at = 0;
        for (; bytes.Length >= LongBytesMin && bytes.Length - at > StepBytes; at += StepBytes)
        {
            RandomAccess.Write(handle, bytes.Span.Slice(at, StepBytes), offset + at);
            Thread.Yield();
        }

        RandomAccess.Write(handle, bytes.Span[at..], offset + at);
    }

    /// <summary>
    /// Reserved extents are marked "unwritten" until data reaches them, and each first write then costs a metadata commit in the flush: the
    /// zeros are written too. Reserving first keeps the file in one piece and finds a full disk early.
    /// </summary>
    private bool Preallocate(long length) => With(
        true,
        static (handle, length) =>
        {
            var from = RandomAccess.GetLength(handle);
            NativeMethods.TryReserve(handle, length);
            for (var at = from; at < length; at += Zeros.Length)
            {
                RandomAccess.Write(handle, Zeros.AsSpan(0, (int)Math.Min(Zeros.Length, length - at)), at);
                Thread.Yield();
            }

            return true;
        },
        length);

    private bool Flush()
    {
        var handle = files.Rent(entry, out var written);
        var flushed = 0L;
        try
        {
            NativeMethods.FlushData(handle, path);
            flushed = written;
            return true;
        }
        finally
        {
            files.Return(entry, flushed: flushed);
        }
    }

    private TResult With<TArgument, TResult>(bool writes, Func<SafeFileHandle, TArgument, TResult> call, TArgument argument)
    {
        var handle = files.Rent(entry, out _);
        try
        {
            return call(handle, argument);
        }
        finally
        {
            files.Return(entry, writes);
        }
    }
}
