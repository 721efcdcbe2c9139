namespace MiniMilvus.Storage.Disk;

/// <summary>
/// Deletes and replaces files that are in use. Depending on its version and file system, Windows rejects the deletion of a mapped file or
/// keeps its name until it is closed. It does allow a rename, so a file is first moved to the disk's root under a hidden name. That frees
/// its name and its folder at once, and a sweep frees its space after the last reader has gone.
/// </summary>
internal static class WindowsFiles
{
    private const string DeletedPrefix = ".minimilvus-deleted-";

    public static bool IsDeleted(string name) => name.StartsWith(DeletedPrefix, StringComparison.Ordinal);

    /// <summary>Returns false if the file is absent or cannot be moved, for example from a folder on another volume.</summary>
    public static bool TryDelete(string root, string path)
    {
        var isMoved = File.Exists(path)
            && NativeMethods.TryMoveOnWindows(path, Path.Combine(root, DeletedPrefix + Path.GetRandomFileName()));
        if (isMoved)
        {
            Sweep(root);
        }

        return isMoved;
    }

    /// <summary>Also removes the files that a killed process has left.</summary>
    public static void Sweep(string root)
    {
        foreach (var path in Directory.GetFiles(root, DeletedPrefix + "*"))
        {
            try
            {
                File.Delete(path);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // It is still in use; the next sweep tries again.
            }
        }
    }

    /// <summary>Fails if an open target cannot be replaced atomically. Moving it away first would lose it in a crash.</summary>
    public static void Replace(string from, string to)
    {
        try
        {
            File.Move(from, to, overwrite: true);
        }
        catch (UnauthorizedAccessException)
        {
            if (!NativeMethods.TryReplaceOnWindows(from, to))
            {
                throw;
            }
        }
    }
}
