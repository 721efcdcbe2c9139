namespace MiniMilvus.Rag.Library;

/// <summary>Notifications on Windows and macOS, where a single subscription covers a tree of any size.</summary>
internal sealed class RecursiveEvents(FolderEventHandlers handlers, Func<string, FileSystemWatcher> create) : IFolderEvents
{
    private readonly List<FileSystemWatcher> _watchers = [];

    public void WatchEntry(string path) => Watch(Path.GetDirectoryName(path)!, Path.GetFileName(path));

    public void WatchTree(string root, IReadOnlyCollection<string> scopes)
    {
        if (!_watchers.Exists(w => w.IncludeSubdirectories))
        {
            Watch(root, name: null);
        }
    }

    public void Dispose() => _watchers.ForEach(w => w.Dispose());

    private void Watch(string folder, string? name)
    {
        var watcher = create(folder);
        _watchers.Add(watcher);
        (watcher.Filter, watcher.IncludeSubdirectories) = (name ?? "*", name is null);
        watcher.NotifyFilter |= NotifyFilters.Attributes | NotifyFilters.Security;
        watcher.Created += (_, e) => handlers.Changed(e.FullPath);
        watcher.Changed += (_, e) =>
        {
            // A folder also changes with each of its files.
            if (new DirectoryInfo(e.FullPath) is var changed && (!changed.Exists || FolderScan.IsUnreadable(changed)))
            {
                handlers.Changed(e.FullPath);
            }
        };
        watcher.Deleted += (_, e) => handlers.Deleted(e.FullPath);
        watcher.Renamed += (_, e) => handlers.Renamed(e.OldFullPath, e.FullPath);
        watcher.Error += (_, e) => handlers.Failed(e.GetException());
        watcher.EnableRaisingEvents = true;
    }
}
