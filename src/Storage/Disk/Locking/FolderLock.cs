using System.Globalization;
using System.Text;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.Disk;

/// <summary>
/// One process owns a folder: an exclusively opened file, held for life. The operating system lets go of it when the process ends, however
/// it ends, so a restart never waits. Beside it lies the owner's process id, for the message that the second process gets.
/// </summary>
public sealed class FolderLock : IDisposable
{
    private const int AttemptsMax = 10;
    private const string LockName = "LOCK";
    private const string OwnerName = "LOCK.owner";
    private readonly ProcessLocks.Claim _held;

    private FolderLock(ProcessLocks.Claim held) => (_held, IsProven) = (held, IsHeld(held.File.Name));

    /// <summary>
    /// Whether the file could not be opened a second time. .NET takes any failure to lock but "taken" for success, and locks nothing at all
    /// with DOTNET_SYSTEM_IO_DISABLEFILELOCKING=1 or on a mount that keeps no locks.
    /// </summary>
    public bool IsProven { get; }

    /// <summary>
    /// Takes the folder. Throws Conflict at once when another process has it, or another part of this one other than its metadata store.
    /// </summary>
    public static FolderLock Acquire(string folder) => new(ProcessLocks.Acquire(folder, isStore: false, () => LockExclusively(folder)));

    /// <summary>Takes the folder for a metadata store. Where locks do not hold, another owner is recognized by its heartbeat.</summary>
    internal static IDisposable AcquireForStore(string folder) => ProcessLocks.Acquire(folder, isStore: true, () =>
    {
        FolderHeartbeat.RequireNone(folder, TimeProvider.System);
        return LockExclusively(folder);
    });

    private static FileStream LockExclusively(string folder)
    {
        // Windows must allow Forget to delete the open file. Elsewhere, only None makes the lock exclusive.
        var held = Lock(folder, FileAccess.ReadWrite, OperatingSystem.IsWindows() ? FileShare.Delete : FileShare.None);
        try
        {
            // Overwritten in place, so that the file keeps its space on a full disk.
            using var owner = File.OpenHandle(Path.Combine(folder, OwnerName), FileMode.OpenOrCreate, FileAccess.Write);
            var id = Encoding.ASCII.GetBytes(Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
            RandomAccess.Write(owner, id, 0);
            RandomAccess.SetLength(owner, id.Length);
        }
        catch (IOException e) when (DiskErrors.IsNoSpace(e))
        {
            File.Delete(Path.Combine(folder, OwnerName)); // The id only improves a message.
        }

        return held;
    }

    /// <summary>
    /// Takes a shared lock, which any number of processes can hold and which excludes <see cref="Acquire"/>. Throws Conflict if the folder
    /// has an exclusive owner.
    /// </summary>
    public static FolderLock AcquireShared(string folder)
    {
        var held = ProcessLocks.Acquire(folder, isStore: false, () => Lock(folder, FileAccess.Read, FileShare.Read));
        File.Delete(Path.Combine(folder, OwnerName));
        return new FolderLock(held);
    }

    private static FileStream Lock(string folder, FileAccess access, FileShare share)
    {
        try
        {
            return Open(Path.Combine(folder, LockName), access, share);
        }
        catch (UnauthorizedAccessException e)
        {
            throw MiniMilvusException.Invalid(
                $"folder {Path.GetFullPath(folder)}: expected write permission (run as the user that created it): {e.Message}");
        }
        catch (IOException e) when (DiskErrors.IsReadOnly(e) || DiskErrors.IsNoSpace(e))
        {
            throw DiskErrors.ToUnavailable(e, $"folder {Path.GetFullPath(folder)}: expected to be able to write there");
        }
        catch (IOException e)
        {
            throw new MiniMilvusException(
                ErrorKind.Conflict,
                ErrorReason.NotReady,
                $"folder {Path.GetFullPath(folder)} is in use by {Owner(folder)}: expected to be its only owner; "
                + $"stop that process or use another folder. Programs can share a database only through a server ({e.Message})",
                e);
        }
    }

    /// <summary>
    /// Who has the folder now, as the lock's message names it; null when nobody has. The lock is tried for an instant and never
    /// created.
    /// </summary>
    public static string? FindOwner(string folder)
    {
        try
        {
            // A shared lock has no owner file, and only an exclusive attempt detects it.
            var share = File.Exists(Path.Combine(folder, OwnerName)) ? FileShare.Read : FileShare.None;
            using var tried = new FileStream(Path.Combine(folder, LockName), FileMode.Open, FileAccess.Read, share);
            // Where locks do not hold, the owner is whoever writes the heartbeat.
            var silence = TimeProvider.System.GetUtcNow() - File.GetLastWriteTimeUtc(Path.Combine(folder, FolderHeartbeat.FileName));
            return silence < FolderHeartbeat.Silence ? Owner(folder) : null;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Owner(folder);
        }
    }

    /// <summary>Whether a file of that name is one of a lock's.</summary>
    public static bool IsOwn(string name) => name is LockName or OwnerName or FolderHeartbeat.FileName;

    /// <summary>Takes a lock's files away; its holder does so when the folder is to have no owner any more.</summary>
    public static void Forget(string folder)
    {
        File.Delete(Path.Combine(folder, OwnerName));
        File.Delete(Path.Combine(folder, LockName));
    }

    public void Dispose() => _held.Dispose();

    private static bool IsHeld(string path)
    {
        try
        {
            using var second = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None);
            return false;
        }
        catch (IOException)
        {
            return true;
        }
    }

    /// <summary>More than once: somebody may be looking (<see cref="FindOwner"/>), which takes less than a turn.</summary>
    private static FileStream Open(string path, FileAccess access, FileShare share)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return new FileStream(path, FileMode.OpenOrCreate, access, share);
            }
            catch (IOException) when (attempt < AttemptsMax)
            {
                Thread.Yield();
            }
        }
    }

    private static string Owner(string folder)
    {
        try
        {
            return $"process {File.ReadAllText(Path.Combine(folder, OwnerName)).Trim()}";
        }
        catch (IOException)
        {
            return "another process";
        }
    }
}
