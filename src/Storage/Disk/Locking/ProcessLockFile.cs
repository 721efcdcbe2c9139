using System.Security.Cryptography;
using System.Text;
using Microsoft.Win32.SafeHandles;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.Disk;

// A container cannot see the processes of its predecessor, but it can test their locks. Each process locks a file that is named after
// its mark, and writes the identity of that file into it. The kernel releases the lock when the process exits:
//
//   the file is                       its process
//   locked                            runs, or is paused
//   unlocked, with its own identity   has exited
//   unlocked, with another identity   is unknown: this is a copy, or the machine has rebooted
//   missing or empty                  is unknown: it never locked this folder, or has closed it

/// <summary>Proves that a process which used the same folder has exited, even if it was in another PID namespace. Linux only.</summary>
internal sealed class ProcessLockFile : IExitWitness
{
    /// <summary>The last owner of a lease must stay known while its successors crash before they take over.</summary>
    private const int FilesKept = 16;

    private const int IdentityBytesMax = 256;

    private readonly string _folder;
    private readonly string _path;
    private readonly SafeFileHandle _file;

    private ProcessLockFile(string folder, string path, SafeFileHandle file) => (_folder, _path, _file) = (folder, path, file);

    /// <summary>Returns null if the folder cannot give this proof. Leases then expire as usual.</summary>
    /// <param name="self">This process's <see cref="ProcessMark"/>.</param>
    public static ProcessLockFile? TryAcquire(string folder, string self)
    {
        ProcessLockFile? held = null;
        try
        {
            if (!OperatingSystem.IsLinux() || new RealDisk(folder).IsRemote)
            {
                return null;
            }

            // The lock is shared, so that a copy of the folder can read the file.
            var path = PathOf(folder, self);
            held = new(folder, path, File.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.ReadWrite));
            if (NativeMethods.TryLock(held._file, isExclusive: false) && IdentityOf(held._file) is { } identity && !IsUnlocked(path))
            {
                RandomAccess.Write(held._file, identity, 0);
                DeleteOldFiles(folder);
                return held;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or MiniMilvusException)
        {
            // The folder is full or read-only, or another server of this process has the file.
        }

        held?.Dispose();
        return null;
    }

    public bool HasExited(string mark)
    {
        try
        {
            using var file = Open(PathOf(_folder, mark));
            var recorded = new byte[IdentityBytesMax];
            return NativeMethods.TryLock(file, isExclusive: true) && IdentityOf(file) is { } identity
                && recorded.AsSpan(0, RandomAccess.Read(file, recorded, 0)).SequenceEqual(identity);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>The process may continue with another folder, so the file is emptied before it is unlocked.</summary>
    public void Dispose()
    {
        try
        {
            if (!_file.IsClosed)
            {
                RandomAccess.SetLength(_file, 0);
                File.Delete(_path);
                _file.Dispose();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _file.SetHandleAsInvalid(); // The lock then lasts until the process exits.
        }
    }

    private static string PathOf(string folder, string mark) =>
        Path.Combine(folder, Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(mark)), 0, 16));

    private static SafeFileHandle Open(string path) => File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);

    private static bool IsUnlocked(string path)
    {
        using var file = Open(path);
        return NativeMethods.TryLock(file, isExclusive: true);
    }

    /// <summary>No two files that exist at the same time share this, not even in a snapshot of the file system.</summary>
    private static byte[]? IdentityOf(SafeFileHandle file) => NativeMethods.IdentifyFile(file) is { } id
        ? Encoding.ASCII.GetBytes($"{File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim()} {id}")
        : null;

    private static void DeleteOldFiles(string folder)
    {
        foreach (var path in Directory.GetFiles(folder).OrderByDescending(File.GetLastWriteTimeUtc).Skip(FilesKept).Where(IsUnlocked))
        {
            File.Delete(path);
        }
    }
}
