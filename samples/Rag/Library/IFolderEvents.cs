namespace MiniMilvus.Rag.Library;

/// <summary>The operating system's change notifications for one source. All paths are absolute and have their links resolved.</summary>
internal interface IFolderEvents : IDisposable
{
    /// <summary>Reports when this file or folder is changed, created or replaced.</summary>
    void WatchEntry(string path);

    /// <summary>Reports changes below a folder. Call it again for the subfolders that are new or whose ignore rules have changed.</summary>
    /// <param name="scopes">Relative paths; the empty path is the whole folder.</param>
    void WatchTree(string root, IReadOnlyCollection<string> scopes);
}

/// <summary>Called on any thread, and possibly for paths that were not asked for.</summary>
/// <param name="Renamed">Receives the old and the new path.</param>
internal sealed record FolderEventHandlers(
    Action<string> Changed, Action<string> Deleted, Action<string, string> Renamed, Action<Exception> Failed);
