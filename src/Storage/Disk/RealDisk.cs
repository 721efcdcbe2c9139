using Microsoft.Win32.SafeHandles;

namespace MiniMilvus.Storage.Disk;

/// <summary>
/// A folder of the operating system as an <see cref="IDisk"/>. Calls that only touch the page cache and are short run where they are
/// called; flushes, deletes and long transfers go through a bounded <see cref="DiskQueue"/>.
/// </summary>
public sealed class RealDisk : IDisk
{
    internal const int DefaultParallel = 32;

    private readonly string _root;
    private readonly DiskQueue _queue;
    private readonly DiskSpaceProbe _space;
    private readonly OpenFiles _writing;
    private readonly OpenFiles _reading = new(int.MaxValue);

    /// <param name="root">The folder; created when absent.</param>
    /// <param name="parallel">How many blocking calls may run at a time: a disk serves the flushes of many logs side by side.</param>
    /// <param name="writingMax">How many files may hold a descriptor for writing while nobody uses them. Those for reading keep theirs: a
    /// file that is deleted stays readable to who has it open.</param>
    public RealDisk(string root, int parallel = DefaultParallel, int writingMax = 2_000)
        : this(root, isRemote: null, parallel, writingMax)
    {
    }

    /// <param name="isRemote">Whether another machine may write to it or take it away; null asks the system.</param>
    /// <inheritdoc cref="RealDisk(string, int, int)"/>
    public RealDisk(string root, bool? isRemote, int parallel = DefaultParallel, int writingMax = 2_000)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(parallel, 1);
        _root = Path.GetFullPath(root);
        _queue = new DiskQueue(parallel);
        _space = new DiskSpaceProbe(AskForSpace, TimeSpan.FromSeconds(1));
        _writing = new OpenFiles(writingMax);
        DurableFolders.CreateRoot(_root);
        IsRemote = isRemote ?? MayChangeElsewhere(DriveTypeOf(_root));
    }

    public bool IsRemote { get; }

    /// <summary>
    /// Whether another machine may write to a drive of this type, or take it away. .NET knows the network file systems of old by name; what
    /// it does not know (fuse.glusterfs, fuse.juicefs, virtiofs, smb3) may be one.
    /// </summary>
    internal static bool MayChangeElsewhere(DriveType type) =>
        type is not (DriveType.Fixed or DriveType.Ram or DriveType.Removable or DriveType.CDRom);

    /// <summary>DriveInfo throws for a UNC path, which names a network share.</summary>
    internal static DriveType DriveTypeOf(string fullPath) =>
        fullPath.StartsWith(@"\\", StringComparison.Ordinal) ? DriveType.Network : new DriveInfo(fullPath).DriveType;

    /// <summary>The absolute path of the folder.</summary>
    public string Root => _root;

    internal ReplacedFileGuard? Replacements { get; set; }

    public ValueTask<IDiskFile> OpenAsync(string path, DiskOpenMode mode, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        var full = Resolve(path);
        var (open, access) = mode switch
        {
            DiskOpenMode.Read => (FileMode.Open, FileAccess.Read),
            DiskOpenMode.ReadWrite => (FileMode.Open, FileAccess.ReadWrite),
            DiskOpenMode.CreateNew => (FileMode.CreateNew, FileAccess.ReadWrite),
            DiskOpenMode.OpenOrCreate => (FileMode.OpenOrCreate, FileAccess.ReadWrite),
            _ => throw new ArgumentOutOfRangeException(nameof(mode), mode, null),
        };
        var files = mode == DiskOpenMode.Read ? _reading : _writing;
        var file = new RealDiskFile(files, files.Add(Open(open), () => Open(FileMode.Open)), full, _queue, maps: !IsRemote);
        return new(mode == DiskOpenMode.Read || Replacements is null ? file : Replacements.Wrap(file, path, full));

        SafeFileHandle Open(FileMode how) => Guard(() => File.OpenHandle(full, how, access, FileShare.ReadWrite | FileShare.Delete));
    }

    /// <summary>"No" is an answer, not what is left when the disk gives none: recovery would begin such a file anew (W11).</summary>
    public ValueTask<bool> ExistsAsync(string path, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        var full = Resolve(path);
        return new(File.Exists(full) || Guard(() =>
        {
            try
            {
                return !File.GetAttributes(full).HasFlag(FileAttributes.Directory);
            }
            catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
            {
                return false;
            }
        }));
    }

    public ValueTask<IReadOnlyList<string>> ListFilesAsync(string folder, CancellationToken ct) =>
        List(folder, static full => Directory.EnumerateFiles(full), ct);

    public ValueTask<IReadOnlyList<string>> ListFoldersAsync(string folder, CancellationToken ct) =>
        List(folder, static full => Directory.EnumerateDirectories(full), ct);

    public ValueTask CreateFolderAsync(string folder, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        var full = Resolve(folder);
        return Guard(() => DurableFolders.HasEntries(full)) ? default : _queue.RunAsync(CreateFolder, full);
    }

    public ValueTask RenameAsync(string from, string to, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        Guard(() =>
        {
            if (OperatingSystem.IsWindows())
            {
                WindowsFiles.Replace(Resolve(from), Resolve(to));
            }
            else
            {
                File.Move(Resolve(from), Resolve(to), overwrite: true);
            }

            return true;
        });
        return default;
    }

    public ValueTask DeleteFileAsync(string path, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        return _queue.RunAsync(
            full => Guard(() =>
            {
                try
                {
                    if (!OperatingSystem.IsWindows() || !WindowsFiles.TryDelete(_root, full))
                    {
                        File.Delete(full);
                    }
                }
                catch (DirectoryNotFoundException)
                {
                    // Absent is fine.
                }

                return true;
            }),
            Resolve(path));
    }

    public ValueTask DeleteFolderAsync(string folder, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        Guard(() =>
        {
            try
            {
                var full = new DirectoryInfo(Resolve(folder));
                if (full.LinkTarget is { } target)
                {
                    // .NET would delete the link, whatever lies behind it.
                    throw new IOException($"'{folder}' is a link to {target}: expected a folder");
                }

                full.Delete();
            }
            catch (DirectoryNotFoundException)
            {
                // Absent is fine.
            }

            return true;
        });
        return default;
    }

    public ValueTask FlushDirectoryAsync(string folder, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        return _queue.RunAsync(
            static full =>
            {
                NativeMethods.FlushFolder(full);
                return true;
            },
            Resolve(folder));
    }

    public (long FreeBytes, long TotalBytes) Space() => _space.Look();

    private (long FreeBytes, long TotalBytes) AskForSpace()
    {
        if (OperatingSystem.IsWindows())
        {
            WindowsFiles.Sweep(_root); // Deleted files must not make the disk look full.
            return NativeMethods.SpaceOnWindows(_root);
        }

        var drive = new DriveInfo(_root);
        return (drive.AvailableFreeSpace, drive.TotalSize);
    }

    private string Resolve(string path) => Path.Combine(_root, DiskPaths.Check(path));

    private bool CreateFolder(string full) => Guard(() =>
    {
        DurableFolders.CreateBelow(_root, full);
        return true;
    });

    private ValueTask<IReadOnlyList<string>> List(string folder, Func<string, IEnumerable<string>> list, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        var full = Resolve(folder);
        return new(Guard<IReadOnlyList<string>>(() =>
        {
            try
            {
                var names = list(full).Select(path => Path.GetFileName(path)!).Where(name => !WindowsFiles.IsDeleted(name)).ToArray();
                Array.Sort(names, StringComparer.Ordinal);
                return names;
            }
            catch (DirectoryNotFoundException)
            {
                return [];
            }
        }));
    }

    /// <summary>
    /// The contract knows only IOException: what .NET calls "unauthorized" (permissions, a folder where a file should be) is one too.
    /// </summary>
    private static T Guard<T>(Func<T> call)
    {
        try
        {
            return call();
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }
}
