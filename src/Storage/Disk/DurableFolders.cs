namespace MiniMilvus.Storage.Disk;

/// <summary>
/// Creates folders that survive a power failure. A folder's name is flushed before anything is put into it, so only an empty one can be
/// the remainder of an interrupted attempt.
/// </summary>
/// <remarks>
/// A new root is private to its owner. So is each folder directly in a root, because an existing root, such as a mounted volume, may be
/// open to other accounts. Deeper folders follow the umask, so an operator who opens these two levels shares future files too.
/// </remarks>
internal static class DurableFolders
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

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
        Create(Path.GetFullPath(root), Directory.Exists, isPrivate: _ => true);
        return new DirectoryInfo(root);
    }

    /// <summary>Creates a folder, if necessary, and closes it to other accounts.</summary>
    public static void CreatePrivate(string root)
    {
        var folder = CreateRoot(root);
        if (!OperatingSystem.IsWindows())
        {
            folder.UnixFileMode = OwnerOnly;
        }
    }

    public static void CreateBelow(string root, string folder) => Create(
        folder,
        isDurable: at => at.Length <= root.Length ? Directory.Exists(at) : HasEntries(at),
        isPrivate: at => Path.GetDirectoryName(at)!.Length <= root.Length);

    private static void Create(string folder, Predicate<string> isDurable, Predicate<string> isPrivate)
    {
        if (isDurable(folder) || Path.GetDirectoryName(folder) is not { } parent)
        {
            return;
        }

        Create(parent, isDurable, isPrivate);
        if (isPrivate(folder) && !OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(folder, OwnerOnly);
        }
        else
        {
            Directory.CreateDirectory(folder);
        }

        NativeMethods.FlushFolder(parent);
    }
}
