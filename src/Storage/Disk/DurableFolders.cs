namespace MiniMilvus.Storage.Disk;

/// <summary>
/// Creates folders that survive a power failure. A folder's name is flushed before anything is put into it, so only an empty one can be
/// the remainder of an interrupted attempt.
/// </summary>
internal static class DurableFolders
{
    public static bool HasEntries(string folder)
    {
        try
        {
            return Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any();
        }
        catch (DirectoryNotFoundException)
        {
            return false; // It was deleted between the two calls.
        }
    }

    /// <summary>Creates a folder that the user named. An existing one is trusted, because its parent may not be readable.</summary>
    public static DirectoryInfo CreateRoot(string root)
    {
        Create(Path.GetFullPath(root), Directory.Exists);
        return new DirectoryInfo(root);
    }

    /// <summary>Creates a folder, if necessary, and closes it to other accounts.</summary>
    public static void CreatePrivate(string root)
    {
        var folder = CreateRoot(root);
        if (!OperatingSystem.IsWindows())
        {
            folder.UnixFileMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        }
    }

    public static void CreateBelow(string root, string folder) =>
        Create(folder, at => at.Length <= root.Length ? Directory.Exists(at) : HasEntries(at));

    private static void Create(string folder, Predicate<string> isDurable)
    {
        if (!isDurable(folder) && Path.GetDirectoryName(folder) is { } parent)
        {
            Create(parent, isDurable);
            Directory.CreateDirectory(folder);
            NativeMethods.FlushFolder(parent);
        }
    }
}
