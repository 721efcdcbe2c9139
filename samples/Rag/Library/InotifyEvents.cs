using System.Runtime.InteropServices;
using System.Text;
using static MiniMilvus.Storage.Disk.NativeMethods.Inotify;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// Notifications on Linux, where each watched folder counts against a per-user limit. <see cref="FileSystemWatcher"/> cannot leave out
/// ignored folders, and it leaks its inotify instance if its folder is deleted.
/// </summary>
internal sealed class InotifyEvents : IFolderEvents
{
    private const uint Modify = 0x2, Attributes = 0x4, MovedFrom = 0x40, MovedTo = 0x80, Create = 0x100, Delete = 0x200;
    private const uint Overflow = 0x4000, Removed = 0x8000, OnlyFolder = 0x100_0000, NotUnlinked = 0x400_0000, IsFolder = 0x4000_0000;
    private const uint Wanted = Modify | Attributes | MovedFrom | MovedTo | Create | Delete | OnlyFolder | NotUnlinked;
    private const int CloseOnExec = 0x8_0000, Interrupted = 4, NoMemory = 12, NoSpace = 28, HeaderBytes = 16;
    private const short Readable = 1;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, string> _folders = [];
    private readonly HashSet<string> _ruleFiles = [];
    private readonly FolderEventHandlers _handlers;
    private readonly ScanOptions _scan;
    private readonly int _inotify, _stop;
    private readonly Thread _reader;
    private (uint Cookie, string? Path) _moved;
    private string _root = "";

    public InotifyEvents(FolderEventHandlers handlers, ScanOptions scan)
    {
        (_handlers, _scan) = (handlers, scan);
        if ((_stop = EventDescriptor(0, CloseOnExec)) < 0 || (_inotify = Initialize(CloseOnExec)) < 0)
        {
            var error = LastError();
            _ = Close(_stop);
            throw error;
        }
        _reader = new Thread(ReadEvents) { IsBackground = true, Name = "inotify" };
        _reader.Start();
    }

    public void WatchEntry(string path) => Watch(Path.GetDirectoryName(path) ?? path);

    public void WatchTree(string root, IReadOnlyCollection<string> scopes)
    {
        _root = root;
        var found = FolderScan.Find(root, scopes, _scan with { Entering = Watch, ReadingRules = WatchRules });
        using var scope = _lock.EnterScope();
        Unwatch([.. found.Where(f => f.SkippedBecause == SkippedFiles.Ignored).Select(f => f.FullPath)]);
    }

    public void Dispose()
    {
        _ = Signal(_stop, 1);
        _reader.Join();
        _ = Close(_inotify);
        _ = Close(_stop);
    }

    private void WatchRules(string file)
    {
        using var scope = _lock.EnterScope();
        // The scan visits the source's own .gitignore files. Watching /dev for /dev/null would report all terminal output.
        if (file != "/dev/null" && !(Path.GetFileName(file) == ".gitignore" && file.StartsWith(_root + '/', StringComparison.Ordinal)))
        {
            _ruleFiles.Add(file);
            WatchEntry(file);
        }
    }

    private void Watch(string folder)
    {
        using var scope = _lock.EnterScope();
        if (AddWatch(_inotify, Encoding.UTF8.GetBytes(folder + '\0'), Wanted) is >= 0 and var watch)
        {
            _folders[watch] = folder;
        }
        else if (Marshal.GetLastPInvokeError() is NoSpace or NoMemory) // The scan reports a folder that is missing or unreadable.
        {
            _handlers.Failed(new IOException("the limit fs.inotify.max_user_watches is reached"));
        }
    }

    private void Unwatch(HashSet<string> trees)
    {
        foreach (var watch in _folders.Where(f => trees.Count > 0 && IsWithin(f.Value)).Select(f => f.Key).ToList())
        {
            _folders.Remove(watch);
            _ = RemoveWatch(_inotify, watch); // Fails only if the folder is already deleted.
        }

        bool IsWithin(string? path) => path is not null && (trees.Contains(path) || IsWithin(Path.GetDirectoryName(path)));
    }

    private void ReadEvents()
    {
        var buffer = new byte[64 * 1024];
        PollEntry[] entries = [new(_inotify, Readable, 0), new(_stop, Readable, 0)];
        while (Poll(entries, (nuint)entries.Length, timeoutMs: -1) is var ready && entries[1].Occurred == 0)
        {
            var length = ready < 0 ? -1 : Read(_inotify, buffer, buffer.Length);
            if (length < 0 && Marshal.GetLastPInvokeError() != Interrupted)
            {
                _handlers.Failed(LastError());
                return;
            }
            for (var at = 0; at < length;)
            {
                var header = MemoryMarshal.Read<EventHeader>(buffer.AsSpan(at));
                Handle(header, Encoding.UTF8.GetString(buffer, at + HeaderBytes, header.NameBytes).TrimEnd('\0'));
                at += HeaderBytes + header.NameBytes;
            }
        }
    }

    private void Handle(EventHeader header, string name)
    {
        using var scope = _lock.EnterScope();
        var path = name.Length > 0 && _folders.TryGetValue(header.Watch, out var folder) ? Path.Combine(folder, name) : null;
        switch (header.Mask & ~IsFolder)
        {
            case Overflow:
                _handlers.Failed(new InternalBufferOverflowException());
                break;
            case Removed:
                _folders.Remove(header.Watch);
                break;
            case var _ when path is null:
                break;
            case var _ when _ruleFiles.Contains(path):
                _handlers.Changed(Path.Combine(_root, ".gitignore")); // Either file can affect the whole source.
                break;
            case MovedFrom:
                // A watch follows its folder, and would report under the old path.
                Unwatch((header.Mask & IsFolder) == 0 ? [] : [path]);
                _moved = (header.Cookie, path);
                _handlers.Deleted(path);
                break;
            case MovedTo when _moved.Cookie == header.Cookie && _moved.Path is { } old:
                _handlers.Renamed(old, path);
                break;
            case Delete:
                _handlers.Deleted(path);
                break;
            default:
                _handlers.Changed(path);
                break;
        }
    }

    private static IOException LastError() => new($"inotify: {Marshal.GetLastPInvokeErrorMessage()}");

    private readonly record struct EventHeader(int Watch, uint Mask, uint Cookie, int NameBytes);
}
