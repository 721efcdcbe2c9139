using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Library;

/// <summary>A file below a source's folder. The path is as citations show it, with forward slashes.</summary>
internal sealed record FoundFile(string Path, string FullPath, string? SkippedBecause = null, FileStamp Stamp = default);

internal readonly record struct FileStamp(long Length, DateTime Modified)
{
    public static FileStamp Of(FileInfo file) => file.Exists ? new(file.Length, file.LastWriteTimeUtc) : default;
}

internal sealed record ScanOptions
{
    /// <summary>The store's own folder, which is never indexed.</summary>
    public string? DataFolder { get; init; }

    /// <summary>Receives the relative and the full path of each folder.</summary>
    public Func<string, string, bool>? IsUnmounted { get; init; }

    /// <summary>Receives each folder before it is listed.</summary>
    public Action<string>? Entering { get; init; }

    /// <summary>Receives each file that may hold ignore rules.</summary>
    public Action<string>? ReadingRules { get; init; }

    public Func<string, string?> Variable { get; init; } = Environment.GetEnvironmentVariable;
}

/// <summary>
/// Lists the files of a folder in path order, each with the reason if it is not to be indexed. An excluded folder is a single entry whose
/// path ends in a slash. Links are not followed.
/// </summary>
internal static class FolderScan
{
    private const int ListedMax = 100_000;

    private static readonly HashSet<string> SkippedFolders =
        new(StringComparer.OrdinalIgnoreCase) { "bin", "obj", "node_modules", "TestResults", "__MACOSX", "__pycache__", "site-packages" };

    /// <param name="place">A folder, or a single file, which is read regardless of its name.</param>
    /// <param name="scopes">Relative paths that limit the scan; the empty path is the whole folder.</param>
    public static IReadOnlyList<FoundFile> Find(string place, IEnumerable<string>? scopes = null, ScanOptions? options = null)
    {
        options ??= new();
        var (root, store) = (RealPath(place), options.DataFolder is { } data ? RealPath(data) : null);
        if (File.Exists(root))
        {
            return [Examine(Path.GetFileName(place), new FileInfo(root))];
        }
        var (files, listed) = (new List<FoundFile>(), 0);
        Visit(root, [.. scopes ?? [""]], inherited: null);
        return [.. files.OrderBy(f => f.Path, StringComparer.Ordinal)];

        void Visit(string folder, string[] within, GitIgnore? inherited)
        {
            string? reason;
            try
            {
                reason = folder == store ? SkippedFiles.Store
                    : listed > ListedMax ? SkippedFiles.TooMany
                    : IsUnreadable(new DirectoryInfo(folder)) ? SkippedFiles.Denied
                    : null;
                if (reason is null)
                {
                    options.Entering?.Invoke(folder);
                    reason = options.IsUnmounted?.Invoke(Relative(root, folder), folder) == true ? SkippedFiles.Unreachable : null;
                }
                if (reason is null)
                {
                    var ignore = inherited ?? new GitIgnore(new GitFiles(options.Variable, options.ReadingRules)).Above(root);
                    List(folder, within, ignore.Enter(folder));
                    return;
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                reason = e is IOException ? SkippedFiles.Unreachable : SkippedFiles.Denied;
            }
            files.Add(new(folder == root ? "." : Relative(root, folder) + '/', folder, reason));
        }

        void List(string folder, string[] within, GitIgnore ignore)
        {
            var names = new Lazy<HashSet<string>>(() => [.. Directory.GetFileSystemEntries(folder).Select(e => Path.GetFileName(e))]);
            IEnumerable<string> paths = within.Contains("") ? names.Value : within;
            foreach (var child in paths.Select(p => p.Split('/', 2)).GroupBy(p => p[0], p => p.ElementAtOrDefault(1) ?? ""))
            {
                var entry = new FileInfo(Path.Combine(folder, child.Key));
                // Attributes throws if access is denied, and has every flag set if the entry does not exist.
                if ((int)entry.Attributes == -1)
                {
                    if (child.Key.Contains('\uFFFD', StringComparison.Ordinal) && names.Value.Contains(child.Key))
                    {
                        files.Add(new(Relative(root, entry.FullName), entry.FullName, "the name is not valid UTF-8"));
                    }
                }
                else if (!(names.IsValueCreated || MayIgnoreCase(folder, child.Key)) || names.Value.Contains(child.Key))
                {
                    Add(entry, [.. child], ignore);
                }
            }
        }

        void Add(FileInfo entry, string[] within, GitIgnore ignore)
        {
            var path = Relative(root, entry.FullName);
            if (ExclusionOf(entry, ignore) is { } reason)
            {
                files.Add(new(entry.Exists ? path : path + '/', entry.FullName, reason));
            }
            else if (entry.Exists)
            {
                listed++;
                files.Add(Examine(path, entry));
            }
            else
            {
                Visit(entry.FullName, within, ignore);
            }
        }
    }

    /// <summary>Whether no account has read permission. Root could still read the entry, but its owner has locked it.</summary>
    public static bool IsUnreadable(FileSystemInfo entry) => !OperatingSystem.IsWindows() && entry.Exists
        && (entry.UnixFileMode & (UnixFileMode.UserRead | UnixFileMode.GroupRead | UnixFileMode.OtherRead)) == 0;

    public static string Relative(string root, string path) => Path.GetRelativePath(root, path).Replace(Path.DirectorySeparatorChar, '/');

    /// <summary>The absolute path with all links resolved. A link cycle remains unresolved.</summary>
    public static string RealPath(string path, int linksMax = 16)
    {
        path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (Path.GetDirectoryName(path) is not { } parent)
        {
            return path;
        }
        var entry = new FileInfo(Path.Combine(RealPath(parent, linksMax), Path.GetFileName(path)));
        return linksMax > 0 && entry.LinkTarget is { } to ? RealPath(Path.Combine(entry.DirectoryName!, to), linksMax - 1) : entry.FullName;
    }

    /// <summary>If the file system ignores case, only a listing shows that a file was renamed from "Plan" to "plan".</summary>
    private static bool MayIgnoreCase(string folder, string name) =>
        Path.Exists(Path.Combine(folder, name.ToUpperInvariant())) && Path.Exists(Path.Combine(folder, name.ToLowerInvariant()));

    /// <param name="entry">A file or, if it does not exist as a file, a folder.</param>
    private static string? ExclusionOf(FileInfo entry, GitIgnore ignore) =>
        entry.Name[0] == '.' || entry.Attributes.HasFlag(FileAttributes.Hidden) ? SkippedFiles.Hidden
        : entry.Name is ['~', '$', ..] or [.., '~'] or ['#', .., '#'] ? SkippedFiles.Backup
        : !entry.Exists && SkippedFolders.Contains(entry.Name) ? SkippedFiles.BuildOutput
        : ignore.Excludes(entry.FullName, isFolder: !entry.Exists) ? SkippedFiles.Ignored
        : entry.Attributes.HasFlag(FileAttributes.ReparsePoint) && entry.LinkTarget is not null ? SkippedFiles.Link
        : !entry.Exists ? null
        : Secrets.IsCredentialsName(entry.Name) ? SkippedFiles.Credentials
        : !DocumentReader.Knows(entry.Name) ? $"{entry.Extension} files are not read"
        : null;

    private static FoundFile Examine(string path, FileInfo file) =>
        IsUnreadable(file) ? new(path, file.FullName, SkippedFiles.Denied)
        : FileStamp.Of(file).Length > DocumentReader.BytesMax ? new(path, file.FullName, $"larger than {DocumentReader.BytesMax >> 20} MB")
        : new(path, file.FullName, Stamp: FileStamp.Of(file));
}
