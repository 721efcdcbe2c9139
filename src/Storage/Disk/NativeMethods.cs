using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace MiniMilvus.Storage.Disk;

/// <summary>
/// The system calls that .NET does not expose, or exposes without reporting their errors. This is the only file with P/Invoke.
/// </summary>
internal static partial class NativeMethods
{
    private const int Interrupted = 4;
    private const int Invalid = 22;

    /// <summary>Older C libraries lack the call.</summary>
    private static readonly bool s_readsCached = OperatingSystem.IsLinux() && Environment.Is64BitProcess
        && NativeLibrary.TryLoad("libc", typeof(NativeMethods).Assembly, null, out var library)
            && NativeLibrary.TryGetExport(library, "preadv2", out _);

    /// <summary>
    /// Makes a file's content durable, or throws (W1). RandomAccess.FlushToDisk is not used: it ignores errors such as EIO on Unix and
    /// ERROR_ACCESS_DENIED on Windows.
    /// </summary>
    public static void FlushData(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows())
        {
            if (!FlushFileBuffers(file))
            {
                throw LastWindowsError("FlushFileBuffers", path);
            }
        }
        else if (OperatingSystem.IsLinux())
        {
            while (FDataSync(file) != 0)
            {
                ThrowUnlessInterrupted("fdatasync", path);
            }
        }
        else
        {
            while (FullSync(file) != 0)
            {
                ThrowUnlessInterrupted("fsync", path);
            }
        }
    }

    /// <summary>Free and total bytes of the volume that holds a folder. DriveInfo does not accept UNC paths.</summary>
    public static (long FreeBytes, long TotalBytes) SpaceOnWindows(string folder) =>
        GetDiskFreeSpace(Path.TrimEndingDirectorySeparator(folder) + Path.DirectorySeparatorChar, out var free, out var total, out _)
            ? (free, total)
            : throw LastWindowsError("GetDiskFreeSpaceEx", folder);

    /// <summary>Unlike File.Move, never copies to another volume.</summary>
    public static bool TryMoveOnWindows(string from, string to) => MoveFile(ExtendedPath(from), ExtendedPath(to), 0);

    /// <summary>Renames with POSIX semantics, so the target may be open. NTFS supports this; FAT does not.</summary>
    public static bool TryReplaceOnWindows(string from, string to)
    {
        const int deleteAccess = 0x10000, fileRenameInfoEx = 22, replaceIfExists = 1, posixSemantics = 2;
        using var file = CreateFile(ExtendedPath(from), deleteAccess, FileShare.ReadWrite | FileShare.Delete, 0, FileMode.Open, 0, 0);
        var name = MemoryMarshal.AsBytes(ExtendedPath(to).AsSpan());

        // FILE_RENAME_INFO: the flags and an unused handle, each as wide as a pointer; the name's length; the terminated name.
        byte[] info =
            [replaceIfExists | posixSemantics, .. new byte[(2 * nint.Size) - 1], .. BitConverter.GetBytes(name.Length), .. name, 0, 0];
        return !file.IsInvalid && SetFileInformationByHandle(file, fileRenameInfoEx, info, info.Length);
    }

    /// <summary>Requests 1 ms timers. Windows 11 ignores that while the window is hidden, unless the process opts out.</summary>
    public static bool TryUsePreciseTimersOnWindows()
    {
        const int thisProcess = -1, powerThrottling = 4, version = 1, ignoreTimerResolution = 4, off = 0;
        if (OperatingSystem.IsWindowsVersionAtLeast(10, 0, 22000))
        {
            _ = SetProcessInformation(thisProcess, powerThrottling, [version, ignoreTimerResolution, off], 3 * sizeof(int));
        }

        return TimeBeginPeriod(1) == 0;
    }

    /// <summary>Space reserved up to a length; false where the system or the file system cannot.</summary>
    public static bool TryReserve(SafeFileHandle file, long length)
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess)
        {
            return false;
        }

        while (true)
        {
            if (FAllocate(file, 0, 0, length) == 0)
            {
                return true;
            }

            var error = Marshal.GetLastPInvokeError();
            if (error == Interrupted)
            {
                continue;
            }

            return DiskErrors.IsNoSpaceOnUnix(error)
                ? throw DiskErrors.NoSpace($"fallocate of {length} bytes: {Marshal.GetPInvokeErrorMessage(error)}")
                : false;
        }
    }

    /// <summary>
    /// What of a range lies in the page cache, without a wait for the disk; 0 also where the system or the file system cannot say.
    /// </summary>
    public static unsafe int ReadCached(SafeFileHandle file, Span<byte> to, long offset)
    {
        const int noWait = 8;
        if (!s_readsCached)
        {
            return 0;
        }

        fixed (byte* start = to)
        {
            var part = new IoVector(start, (nuint)to.Length);
            return (int)Math.Max(0, PReadV2(file, &part, 1, (nint)offset, noWait)); // an error is left to the plain read to meet
        }
    }

    /// <summary>
    /// Names in a folder durable. Windows has no such call: NTFS journals its names, and a rename there is durable in order.
    /// </summary>
    public static void FlushFolder(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        const int readOnly = 0;
        var closeOnExec = OperatingSystem.IsMacOS() ? 0x1000000 : 0x80000;
        using var folder = Open(path, readOnly | closeOnExec);
        if (folder.IsInvalid)
        {
            throw new IOException($"open of folder {path} failed: {Marshal.GetLastPInvokeErrorMessage()}", Marshal.GetLastPInvokeError());
        }

        while (FullSync(folder) != 0)
        {
            if (Marshal.GetLastPInvokeError() == Invalid)
            {
                return; // a file system that cannot flush folders (some network mounts) says so with EINVAL
            }

            ThrowUnlessInterrupted("fsync of folder", path);
        }
    }

    /// <summary>Linux only. Unlike .NET's own locking, it cannot be switched off, and takes no error for success.</summary>
    public static bool TryLock(SafeFileHandle file, bool isExclusive)
    {
        const int shared = 1, exclusive = 2, noWait = 4;
        return FLock(file, (isExclusive ? exclusive : shared) | noWait) == 0;
    }

    /// <summary>The device, inode and creation time of a file on Linux; null if the system does not say.</summary>
    public static string? IdentifyFile(SafeFileHandle file)
    {
        // Offsets in struct statx, which is the same on every architecture.
        const int emptyPath = 0x1000, hasInode = 0x100, hasCreation = 0x800, inodeAt = 32, creationAt = 80, deviceAt = 136;
        var status = new byte[256];
        if (!NativeLibrary.TryLoad("libc", typeof(NativeMethods).Assembly, null, out var libc)
            || !NativeLibrary.TryGetExport(libc, "statx", out _)
            || StatX(file, "", emptyPath, hasInode | hasCreation, status) != 0 || (BitConverter.ToInt32(status) & hasInode) == 0)
        {
            return null;
        }

        return $"{Convert.ToHexString(status, deviceAt, 8)} {Convert.ToHexString(status, inodeAt, 8)} "
            + Convert.ToHexString(status, creationAt, 12);
    }

    /// <summary>Linux denies a read lease on a file that is open for writing. SIGURG replaces SIGIO, which would be fatal.</summary>
    public static bool HasWriter(FileStream file)
    {
        const int setSignal = 10, sigUrg = 23, setLease = 1024, readLease = 0, tryAgain = 11;
        return OperatingSystem.IsLinux() && FileControl(file.SafeFileHandle, setSignal, sigUrg) == 0
            && FileControl(file.SafeFileHandle, setLease, readLease) != 0 && Marshal.GetLastPInvokeError() == tryAgain
            && new DriveInfo(file.Name).DriveType != DriveType.Network; // NFS and SMB deny leases for other reasons too.
    }

    /// <summary>
    /// Makes the calling thread wait for busier ones. .NET's thread priorities do nothing on Linux, where niceness is a thread's own; and
    /// there even a nice thread keeps a processor for its slice of some milliseconds while others wake up, so its slice becomes the
    /// shortest there is (since Linux 6.12; ignored before).
    /// </summary>
    public static unsafe void LowerThreadPriority(int nice)
    {
        const int process = 0, thisThread = 0;
        const ulong shortestSliceNanoseconds = 100_000;

        // The value is absolute. If root started the process with a higher one, this thread would outrank those that serve requests.
        nice = OperatingSystem.IsLinux() ? Math.Max(nice, GetPriority(process, thisThread)) : nice;
        if (!OperatingSystem.IsLinux() || SetPriority(process, thisThread, nice) != 0)
        {
            Thread.CurrentThread.Priority = ThreadPriority.BelowNormal;
            return;
        }

        var attributes =
            new SchedulingAttributes { Size = (uint)sizeof(SchedulingAttributes), Nice = nice, Runtime = shortestSliceNanoseconds };
        if (SchedSetAttrNumber is { } number)
        {
            _ = SystemCall(number, thisThread, &attributes, 0); // refused: the thread is nice all the same
        }
    }

    /// <summary>Puts a program in the place of this one; returns where that failed.</summary>
    /// <param name="arguments">As /proc shows them: each ends with a zero.</param>
    public static unsafe void Restart(string program, byte[] arguments, string variable, string value)
    {
        fixed (byte* start = arguments)
        {
            var places = new List<nint>();
            for (var at = 0; at < arguments.Length; at += arguments.AsSpan(at).IndexOf((byte)0) + 1)
            {
                places.Add((nint)(start + at));
            }

            fixed (nint* all = (nint[])[.. places, 0])
            {
                if (SetEnvironment(variable, value, 1) == 0)
                {
                    _ = Execute(program, all);
                }
            }
        }
    }

    /// <summary>
    /// fsync that also flushes the drive's cache, which on macOS takes F_FULLFSYNC. Only a file system that lacks that command (SMB, for
    /// example) gets a plain fsync instead: after any other error a second attempt could succeed although data was lost (W16).
    /// </summary>
    private static int FullSync(SafeFileHandle file)
    {
        const int fullFSync = 51, notATerminal = 25, notSupported = 45;
        if (!OperatingSystem.IsMacOS())
        {
            return FSync(file);
        }

        var result = FileControl(file, fullFSync);
        return result != 0 && Marshal.GetLastPInvokeError() is Invalid or notATerminal or notSupported ? FSync(file) : result;
    }

    /// <summary>Lifts the limit of 260 characters for a path on a drive.</summary>
    private static string ExtendedPath(string path) => (path.StartsWith('\\') ? "" : @"\\?\") + Path.GetFullPath(path);

    private static IOException LastWindowsError(string call, string path)
    {
        var result = Marshal.GetHRForLastWin32Error();
        return new IOException($"{call} {path} failed: {Marshal.GetLastPInvokeErrorMessage()}", result);
    }

    private static void ThrowUnlessInterrupted(string call, string path)
    {
        var error = Marshal.GetLastPInvokeError();
        if (error != Interrupted)
        {
            throw new IOException($"{call} {path} failed: {Marshal.GetLastPInvokeErrorMessage()}", error);
        }
    }

    [LibraryImport("libc", EntryPoint = "madvise", SetLastError = true)]
    public static partial int Advise(nint address, nuint bytes, int advice);

    [LibraryImport("libc", EntryPoint = "flock")]
    private static partial int FLock(SafeFileHandle file, int operation);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatX(SafeFileHandle file, string path, int flags, int mask, [Out] byte[] status);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int FileControl(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int FileControl(SafeFileHandle file, int command, int argument);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);

    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpace(string folder, out long availableBytes, out long totalBytes, out long freeBytes);

    [LibraryImport("kernel32", EntryPoint = "MoveFileExW", StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool MoveFile(string from, string to, int flags);

    [LibraryImport("kernel32", EntryPoint = "CreateFileW", StringMarshalling = StringMarshalling.Utf16)]
    private static partial SafeFileHandle CreateFile(
        string path, int access, FileShare share, nint security, FileMode mode, int flags, nint template);

    [LibraryImport("kernel32")]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool SetFileInformationByHandle(SafeFileHandle file, int kind, ReadOnlySpan<byte> info, int bytes);

    [LibraryImport("kernel32")]
    private static partial int SetProcessInformation(nint process, int kind, ReadOnlySpan<int> info, int bytes);

    [LibraryImport("winmm", EntryPoint = "timeBeginPeriod")]
    private static partial int TimeBeginPeriod(int milliseconds);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int FAllocate(SafeFileHandle file, int mode, long offset, long length);

    private readonly unsafe struct IoVector(byte* start, nuint bytes)
    {
        public readonly byte* Start = start;
        public readonly nuint Bytes = bytes;
    }

    [LibraryImport("libc", EntryPoint = "preadv2")]
    private static unsafe partial nint PReadV2(SafeFileHandle file, IoVector* parts, int count, nint offset, int flags);

    /// <summary>C libraries have no name for the call before glibc 2.41.</summary>
    private static nint? SchedSetAttrNumber => RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 314,
        Architecture.Arm64 or Architecture.RiscV64 or Architecture.LoongArch64 => 274,
        _ => null,
    };

    /// <summary>struct sched_attr in its first form.</summary>
    private struct SchedulingAttributes
    {
        public uint Size, Policy;
        public ulong Flags;
        public int Nice;
        public uint Priority;
        public ulong Runtime, Deadline, Period;
    }

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static unsafe partial nint SystemCall(nint number, nint thread, SchedulingAttributes* attributes, nint flags);

    [LibraryImport("libc", EntryPoint = "getpriority")]
    private static partial int GetPriority(int which, uint who);

    [LibraryImport("libc", EntryPoint = "setpriority", SetLastError = true)]
    private static partial int SetPriority(int which, uint who, int priority);

    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetEnvironment(string name, string value, int replaces);

    [LibraryImport("libc", EntryPoint = "execv", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int Execute(string program, nint* arguments);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial SafeFileHandle Open(string path, int flags);

    /// <summary>File change notifications on Linux, and the calls that wait for them.</summary>
    public static partial class Inotify
    {
        [LibraryImport("libc", EntryPoint = "inotify_init1", SetLastError = true)]
        public static partial int Initialize(int flags);

        [LibraryImport("libc", EntryPoint = "inotify_add_watch", SetLastError = true)]
        public static partial int AddWatch(int inotify, [In] byte[] path, uint mask);

        [LibraryImport("libc", EntryPoint = "inotify_rm_watch")]
        public static partial int RemoveWatch(int inotify, int watch);

        [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
        public static partial int EventDescriptor(uint value, int flags);

        [LibraryImport("libc", EntryPoint = "eventfd_write")]
        public static partial int Signal(int descriptor, ulong value);

        [LibraryImport("libc", EntryPoint = "poll", SetLastError = true)]
        public static partial int Poll([In, Out] PollEntry[] entries, nuint count, int timeoutMs);

        [LibraryImport("libc", EntryPoint = "read", SetLastError = true)]
        public static partial nint Read(int descriptor, [Out] byte[] buffer, nint count);

        [LibraryImport("libc", EntryPoint = "close")]
        public static partial int Close(int descriptor);

        public readonly record struct PollEntry(int Descriptor, short Events, short Occurred);
    }
}
