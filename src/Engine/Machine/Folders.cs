using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Engine.Machine;

/// <summary>The local folders of a machine and their locks. The simulation overrides every member.</summary>
internal class Folders
{
    public virtual bool Exists(string path) => Directory.Exists(path);

    /// <summary>Creates the folder if it is missing.</summary>
    public virtual IDisk Open(string path) => new RealDisk(Path.GetFullPath(path));

    /// <summary>As <see cref="FolderOwner.AcquireAsync"/>. The result is disposable.</summary>
    public virtual async Task<IOwnership> OwnAsync(
        string path, bool isShared, bool isTrusted, TimeProvider time, Action<Exception> lost, CancellationToken ct) =>
        await FolderOwner.AcquireAsync(Path.GetFullPath(path), isShared, isTrusted, time, lost, ct);

    /// <summary>Throws Conflict if the folder is locked, and <see cref="IOException"/> if a lock would have no effect.</summary>
    public virtual IDisposable Lock(string path)
    {
        var held = FolderLock.Acquire(path);
        if (!held.IsProven)
        {
            held.Dispose();
            throw new IOException("the file system does not support locks");
        }

        return held;
    }

    public virtual IDisposable LockShared(string path) => FolderLock.AcquireShared(Path.GetFullPath(path));

    /// <summary>As <see cref="ProcessLockFile.TryAcquire"/>.</summary>
    public virtual IExitWitness? LockProcess(string path, string self) => ProcessLockFile.TryAcquire(Path.GetFullPath(path), self);

    public virtual string? FindOwner(string path) => FolderLock.FindOwner(Path.GetFullPath(path));
}
