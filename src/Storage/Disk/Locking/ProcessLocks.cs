namespace MiniMilvus.Storage.Disk;

/// <summary>
/// The folder locks of this process. The operating system rejects a second lock even within one process, but a program may lock a folder
/// that its metadata store locks too, in either order. These two share one lock file, which stays open until both have released it.
/// </summary>
internal static class ProcessLocks
{
    private static readonly Lock s_lock = new();
    private static readonly List<Claim> s_claims = [];

    /// <summary>Joins the lock of the other kind of holder, or else calls <paramref name="open"/>.</summary>
    public static Claim Acquire(string folder, bool isStore, Func<FileStream> open)
    {
        var path = ResolveLinks(DurableFolders.CreateRoot(folder));
        var comparison = OperatingSystem.IsLinux() ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase;
        lock (s_lock)
        {
            var others = s_claims.FindAll(c => c.Folder.Equals(path, comparison));
            if (others.Count > 0 && others.TrueForAll(c => c.IsStore != isStore))
            {
                return Add(others[^1].File);
            }
        }

        var file = open(); // Outside the lock, because a disk can hang.
        lock (s_lock)
        {
            return Add(file);
        }

        Claim Add(FileStream held)
        {
            s_claims.Add(new Claim(path, isStore, held));
            return s_claims[^1];
        }
    }

    private static string ResolveLinks(DirectoryInfo folder) => folder.Parent is not { } parent
        ? folder.FullName
        : folder.LinkTarget is { } target
            ? ResolveLinks(new DirectoryInfo(Path.GetFullPath(target, ResolveLinks(parent))))
            : Path.Combine(ResolveLinks(parent), folder.Name);

    internal sealed class Claim(string folder, bool isStore, FileStream file) : IDisposable
    {
        public string Folder => folder;

        public bool IsStore => isStore;

        public FileStream File => file;

        public void Dispose()
        {
            lock (s_lock)
            {
                if (s_claims.Remove(this) && !s_claims.Exists(c => c.File == file))
                {
                    file.Dispose();
                }
            }
        }
    }
}
