using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>The folder of a backup. While it is written it has one owner; what was not finished is taken away again.</summary>
public sealed class BackupFolder : IDisposable
{
    private const string Root = "objects";
    private const string Collections = "collections";
    private readonly FolderLock _lock;
    private readonly bool _isOurs;
    private bool _isKept;

    private BackupFolder(string path, FolderLock held, bool isOurs, IObjectStore store) =>
        (Path, _lock, _isOurs, Store) = (path, held, isOurs, store);

    public string Path { get; }

    public IObjectStore Store { get; }

    /// <summary>For a new backup.</summary>
    /// <exception cref="MiniMilvusException">Invalid: something is there already; Conflict: another backup is being written
    /// there.</exception>
    public static async ValueTask<BackupFolder> CreateAsync(string folder, CancellationToken ct)
    {
        var path = LocalPath("--to", folder);
        RequireEmpty(path);
        var isOurs = !Directory.Exists(path);
        var held = Lock(path);
        try
        {
            RequireEmpty(path);
            return new BackupFolder(path, held, isOurs, await LocalObjectStore.OpenAsync(new RealDisk(path), Root, ct));
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    /// <summary>A backup that was written once, to be read.</summary>
    public static IObjectStore View(string folder)
    {
        var path = LocalPath("--from", folder);
        return Directory.Exists(System.IO.Path.Combine(path, Root))
            ? LocalObjectStore.View(new RealDisk(path), Root)
            : throw MiniMilvusException.Invalid($"--from '{path}': expected a backup folder containing '{Root}', "
                + $"found {(Directory.Exists(path) ? "a folder without it" : "none")}");
    }

    /// <summary>The ordinary backup of one collection inside that of a deployment.</summary>
    internal static string PathOf(string folder, CollectionId collection) =>
        System.IO.Path.Combine(folder, Collections, collection.Value.ToString(CultureInfo.InvariantCulture));

    internal async ValueTask<IObjectStore> CreateStoreAsync(CollectionId collection, CancellationToken ct) =>
        await LocalObjectStore.OpenAsync(new RealDisk(Path), FormattableString.Invariant($"{Collections}/{collection.Value}/{Root}"), ct);

    /// <summary>The backup is finished.</summary>
    public void Keep() => _isKept = true;

    public void Dispose()
    {
        if (!_isKept)
        {
            Directory.Delete(System.IO.Path.Combine(Path, Root), recursive: true);
            if (System.IO.Path.Combine(Path, Collections) is var collections && Directory.Exists(collections))
            {
                Directory.Delete(collections, recursive: true);
            }
        }

        // The names go while the lock is still held: nobody else's are taken away.
        FolderLock.Forget(Path);
        _lock.Dispose();
        if (!_isKept && _isOurs)
        {
            Directory.Delete(Path);
        }
    }

    /// <summary>One letter before the colon is a drive on Windows.</summary>
    private static string LocalPath(string option, string folder) =>
        folder.IndexOf(":/", StringComparison.Ordinal) is > 1 and var colon && Uri.CheckSchemeName(folder[..colon])
            ? throw MiniMilvusException.Invalid($"{option} '{folder}': expected a folder, found a URL; a backup is always local")
            : System.IO.Path.GetFullPath(folder);

    private static FolderLock Lock(string path)
    {
        try
        {
            return FolderLock.Acquire(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw MiniMilvusException.Invalid($"--to '{path}': expected a folder that can be created and written, found: {e.Message}");
        }
    }

    private static void RequireEmpty(string path)
    {
        if (File.Exists(path)
            || (Directory.Exists(path)
                && Directory.EnumerateFileSystemEntries(path).Any(e => !FolderLock.IsOwn(System.IO.Path.GetFileName(e)))))
        {
            throw MiniMilvusException.Invalid($"--to '{path}': expected an empty or nonexistent folder, "
                + $"found {(File.Exists(path) ? "a file" : "a non-empty folder")}");
        }
    }
}
