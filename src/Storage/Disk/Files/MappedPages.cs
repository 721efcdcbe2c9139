using System.Buffers;
using System.IO.MemoryMappedFiles;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using static MiniMilvus.Storage.Disk.NativeMethods;

namespace MiniMilvus.Storage.Disk;

/// <summary>A memory-mapped file. It holds no descriptor. The file may be deleted while it is mapped, but must not shrink.</summary>
internal sealed unsafe class MappedPages : MemoryManager<byte>
{
    /// <summary>A smaller file is mapped only once, because reading ahead in it wastes little.</summary>
    private const int PointReadBytesMin = 256 << 10;

    private const int AdviceRandom = 1, AdviceWillNeed = 3, AdvicePopulateRead = 22;

    /// <summary>The limit is the kernel's and applies to the process, so this count does too.</summary>
    private static int s_count;

    private readonly MemoryMappedViewAccessor _view;
    private readonly byte* _start;
    private readonly int _length;
    private MappedPages? _forPointReads;
    private volatile bool _isDisposed;

    /// <param name="countMax">Replaces <see cref="CountMax"/>.</param>
    public MappedPages(SafeFileHandle file, int length, int? countMax = null)
    {
        if (Volatile.Read(ref s_count) >= (countMax ?? CountMax))
        {
            throw new IOException($"this process maps {s_count} files, which is its limit; raise vm.max_map_count, or release collections");
        }

        using var mapping = MemoryMappedFile.CreateFromFile(
            file, null, 0, MemoryMappedFileAccess.Read, HandleInheritability.None, leaveOpen: true);
        _view = mapping.CreateViewAccessor(0, length, MemoryMappedFileAccess.Read);
        Interlocked.Increment(ref s_count);
        _start = (byte*)_view.SafeMemoryMappedViewHandle.DangerousGetHandle() + _view.PointerOffset;
        _length = length;
    }

    /// <summary>Three quarters of what Linux allows. The runtime needs the rest, and aborts if it cannot map memory.</summary>
    public static int CountMax { get; } = KernelLimit() / 4 * 3;

    /// <summary>Whether <see cref="TryPopulate"/> works, which needs Linux 5.14.</summary>
    public static bool CanPopulate { get; } = OperatingSystem.IsLinux() && Advise(0, 0, AdvicePopulateRead) == 0;

    /// <summary>
    /// Advice applies to a whole mapping, but scans need read-ahead and point reads must avoid it. A large file is therefore mapped twice.
    /// Both mappings share the page cache.
    /// </summary>
    public static MappedPages Of(SafeFileHandle file, int length)
    {
        var pages = new MappedPages(file, length);
        try
        {
            if (MappingsFor(length) > 1)
            {
                pages._forPointReads = new MappedPages(file, length);
                _ = Advise((nint)pages._forPointReads._start, (nuint)length, AdviceRandom); // Only a hint.
            }

            return pages;
        }
        catch
        {
            pages.Dispose(true);
            throw;
        }
    }

    public static int MappingsFor(long bytes) => bytes >= PointReadBytesMin && !OperatingSystem.IsWindows() ? 2 : 1;

    /// <summary>The same bytes without read-ahead, or null if they have no second mapping.</summary>
    public static ReadOnlyMemory<byte>? ForPointReads(ReadOnlyMemory<byte> bytes) =>
        MemoryMarshal.TryGetMemoryManager(bytes, out MappedPages? pages, out var start, out var length)
            ? pages._forPointReads?.Memory.Slice(start, length)
            : null;

    /// <summary>
    /// Faults the pages in. Returns false for a bad sector or a truncated file, where an access would be fatal. Other failures, such as
    /// ENOMEM or EINVAL, say nothing about the file, and leave the pages to ordinary faults.
    /// </summary>
    public static bool TryPopulate(ReadOnlySpan<byte> bytes)
    {
        const int badAddress = 14, hardwarePoison = 133;
        fixed (byte* start = bytes)
        {
            var inPage = (nint)start % Environment.SystemPageSize;
            return bytes.IsEmpty || Advise((nint)start - inPage, (nuint)(inPage + bytes.Length), AdvicePopulateRead) == 0
                || Marshal.GetLastPInvokeError() is not (badAddress or hardwarePoison);
        }
    }

    /// <summary>Starts reading exactly these pages. A page fault would read their neighbors too. Linux only.</summary>
    public static void Prefetch(ReadOnlySpan<byte> bytes)
    {
        const int stepBytes = 128 << 10; // The kernel truncates a request that exceeds its read-ahead window.
        fixed (byte* start = bytes)
        {
            var end = (nint)start + bytes.Length;
            for (var at = (nint)start - ((nint)start % Environment.SystemPageSize); at < end; at += stepBytes)
            {
                _ = Advise(at, (nuint)Math.Min(stepBytes, end - at), AdviceWillNeed); // Only a hint.
            }
        }
    }

    public override Span<byte> GetSpan()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, typeof(FileView)); // although it may still be pinned, and so mapped
        return new Span<byte>(_start, _length);
    }

    /// <summary>The handle counts its users: what is pinned stays mapped although the view was disposed.</summary>
    public override MemoryHandle Pin(int elementIndex = 0)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)elementIndex, (uint)_length, nameof(elementIndex));
        var counted = false;
        _view.SafeMemoryMappedViewHandle.DangerousAddRef(ref counted);
        return new MemoryHandle(_start + elementIndex, default, this);
    }

    public override void Unpin() => _view.SafeMemoryMappedViewHandle.DangerousRelease();

    protected override void Dispose(bool disposing)
    {
        if (disposing && !Interlocked.Exchange(ref _isDisposed, true))
        {
            _view.Dispose();
            _forPointReads?.Dispose(true);
            Interlocked.Decrement(ref s_count);
        }
    }

    private static int KernelLimit()
    {
        try
        {
            return OperatingSystem.IsLinux() && int.TryParse(File.ReadAllText("/proc/sys/vm/max_map_count"), out var limit)
                ? limit
                : int.MaxValue;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return 65_530; // The kernel's default.
        }
    }
}
