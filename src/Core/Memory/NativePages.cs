using System.Runtime.InteropServices;

namespace MiniMilvus.Core.Memory;

/// <summary>
/// The allocation behind a <see cref="NativeChunk{T}"/>. It bypasses malloc, which keeps freed blocks of up to 32 MiB for itself.
/// A page uses physical memory only after its first write.
/// </summary>
internal sealed unsafe partial class NativePages : SafeHandle
{
    /// <summary>Smaller blocks come from malloc, because a process may have only about 65,000 mappings.</summary>
    private const int MappedBytesMin = 64 * 1024;

    private const int CacheLineBytes = 64;
    private const int ProtNone = 0, ProtReadWrite = 3, MapPrivate = 2, MapFixed = 0x10, MadvHugePage = 14;
    private const int MemCommit = 0x1000, MemReserve = 0x2000, MemDecommit = 0x4000, MemRelease = 0x8000, PageReadWrite = 4;

    /// <summary>Set by tests. Freed addresses become inaccessible and are never reused, so every use after free crashes.</summary>
    public static readonly bool Poisons = Environment.GetEnvironmentVariable("MINIMILVUS_POISON") == "1";

    private static long s_totalBytes;
    private readonly nuint _bytes;
    private long _committedBytes;

    public NativePages(long bytes, bool reserveOnly)
        : base(invalidHandleValue: 0, ownsHandle: true)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        _bytes = (nuint)Math.Max(1, bytes);
        IsMapped = _bytes >= MappedBytesMin || reserveOnly || Poisons;
        handle = !IsMapped ? (nint)NativeMemory.AlignedAlloc(_bytes, CacheLineBytes)
            : OperatingSystem.IsWindows() ? VirtualAlloc(0, _bytes, reserveOnly ? MemReserve : MemReserve | MemCommit, PageReadWrite)
            : Map(0, _bytes, reserveOnly ? ProtNone : ProtReadWrite, MapPrivate | MapAnonymous, file: -1, offset: 0);
        if (IsInvalid) throw new InsufficientMemoryException($"Cannot allocate {bytes} bytes of native memory.");
        if (!IsMapped) NativeMemory.Clear(Start, _bytes);
        if (!reserveOnly) AddCommitted((long)_bytes);
    }

    /// <summary>The committed size of all live allocations in this process, including their unwritten pages.</summary>
    public static long TotalBytes => Interlocked.Read(ref s_totalBytes);

    public override bool IsInvalid => handle is 0 or -1;

    public byte* Start
    {
        get
        {
            ObjectDisposedException.ThrowIf(IsClosed, this);
            return (byte*)handle;
        }
    }

    private static int MapAnonymous => OperatingSystem.IsLinux() || OperatingSystem.IsAndroid() ? 0x20 : 0x1000;

    private bool IsMapped { get; }

    public void Commit(long offset, long bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(bytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes, (long)_bytes - offset);
        var inPage = offset % Environment.SystemPageSize;
        var (address, length) = ((nint)(Start + offset - inPage), (nuint)(inPage + bytes));
        var isCommitted = OperatingSystem.IsWindows()
            ? VirtualAlloc(address, length, MemCommit, PageReadWrite) != 0
            : Protect(address, length, ProtReadWrite) == 0;
        if (!isCommitted) throw new InsufficientMemoryException($"Cannot allocate {bytes} bytes of native memory.");
        AddCommitted(bytes);
    }

    public void PreferHugePages()
    {
        // The call fails if the kernel has no transparent huge pages, which only costs speed.
        if (IsMapped && OperatingSystem.IsLinux()) _ = Advise((nint)Start, _bytes, MadvHugePage);
    }

    protected override bool ReleaseHandle()
    {
        AddCommitted(-_committedBytes);
        if (!IsMapped)
        {
            NativeMemory.AlignedFree((void*)handle);
            return true;
        }

        return OperatingSystem.IsWindows() ? VirtualFree(handle, 0, Poisons ? MemDecommit : MemRelease) != 0
            : Poisons ? Map(handle, _bytes, ProtNone, MapPrivate | MapAnonymous | MapFixed, file: -1, offset: 0) == handle
            : Unmap(handle, _bytes) == 0;
    }

    private void AddCommitted(long bytes)
    {
        _committedBytes += bytes;
        Interlocked.Add(ref s_totalBytes, bytes);
    }

    [LibraryImport("libc", EntryPoint = "mprotect")]
    private static partial int Protect(nint address, nuint bytes, int protection);

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nint address, nuint bytes, int advice);

    [LibraryImport("libc", EntryPoint = "mmap")]
    private static partial nint Map(nint address, nuint bytes, int protection, int flags, int file, nint offset);

    [LibraryImport("libc", EntryPoint = "munmap")]
    private static partial int Unmap(nint address, nuint bytes);

    [LibraryImport("kernel32")]
    private static partial nint VirtualAlloc(nint address, nuint bytes, int type, int protection);

    [LibraryImport("kernel32")]
    private static partial int VirtualFree(nint address, nuint bytes, int type);
}
