using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Library;

/// <summary>A file below a source's folder. The path is as citations show it, with forward slashes.</summary>
internal sealed record FoundFile(string Path, string FullPath, string? SkippedBecause = null, FileStamp Stamp = default);

internal readonly record struct FileStamp(long Length, DateTime Modified)
{
    public static FileStamp Of(FileInfo file) => file.Exists ? new(file.Length, file.LastWriteTimeUtc) : default;
}

/// <summary>
/// Lists the files of a folder in path order. Hidden and ignored files and build output are omitted. Links are not followed.
/// Any other file that cannot be indexed is listed with the reason.
/// </summary>
internal static class FolderScan
{
    public const string Unreachable = "a folder that cannot be opened", TooMany = "too many files to scan", Link = "a symbolic link";
    private const int ListedMax = 100_000;

    private static readonly HashSet<string> SkippedFolders =
        new(StringComparer.OrdinalIgnoreCase) { "bin", "obj", "node_modules", "TestResults", "__MACOSX", "__pycache__", "site-packages" };

    /// <param name="place">A folder, or a single file, which is read regardless of its name.</param>
    /// <param name="scopes">Relative paths that limit the scan; the empty path is the whole folder.</param>
    /// <param name="excluded">The <see cref="RealPath"/> of a folder to omit.</param>
    /// <param name="isUnmounted">Is given the relative and the full path of each folder.</param>
    public static IReadOnlyList<FoundFile> Find(
        string place, IEnumerable<string>? scopes = null, string? excluded = null, Func<string, string, bool>? isUnmounted = null)
    {
        var root = RealPath(place);
        if (File.Exists(root))
        {
            return [Examine(Path.GetFileName(place), new FileInfo(root), isNamed: true)];
        }
        var files = new List<FoundFile>();
        Visit(root, [.. scopes ?? [""]], GitIgnore.Above(root));
        return [.. files.OrderBy(f => f.Path, StringComparer.Ordinal)];

        void Visit(string folder, string[] within, GitIgnore? ignore)
        {
            if (folder == excluded || files.Count > ListedMax)
            {
                files.Add(new(Relative(root, folder), folder, folder == excluded ? "the store's own folder" : TooMany));
                return;
            }
            try
            {
                if (isUnmounted?.Invoke(Relative(root, folder), folder) == true)
                {
                    files.Add(new(Relative(root, folder), folder, Unreachable));
                    return;
                }
                ignore = GitIgnore.Enter(folder, ignore);
                var paths = within.Contains("") ? Directory.GetFileSystemEntries(folder).Select(e => Path.GetFileName(e)) : within;
                foreach (var child in paths.Select(p => p.Split('/', 2)).GroupBy(p => p[0], p => p.ElementAtOrDefault(1) ?? ""))
                {
                    // Attributes throws if access is denied, and has every flag set if the entry does not exist.
                    var entry = new FileInfo(Path.Combine(folder, child.Key));
                    if (IsOmitted(child.Key) || entry.Attributes.HasFlag(FileAttributes.Hidden) || entry.FullName == excluded
                        || ignore?.Excludes(entry.FullName, isFolder: !entry.Exists) == true)
                    {
                        continue;
                    }
                    if (entry.Exists)
                    {
                        files.Add(Examine(Relative(root, entry.FullName), entry, isNamed: false));
                    }
                    else if (entry.LinkTarget is null)
                    {
                        Visit(entry.FullName, [.. child], ignore);
                    }
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                files.Add(new FoundFile(Relative(root, folder), folder, Unreachable));
            }
        }
    }

    /// <summary>Whether a relative path is hidden, build output, or an editor's lock or backup file.</summary>
    public static bool IsOmitted(string path) =>
        path.Split('/').Any(name => name is ['.', ..] or ['~', '$', ..] or [.., '~'] || SkippedFolders.Contains(name));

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

    private static FoundFile Examine(string path, FileInfo file, bool isNamed) => new(
        path, file.FullName,
        !isNamed && !DocumentReader.Knows(path) ? $"{Path.GetExtension(path)} files are not read"
        : file.Attributes.HasFlag(FileAttributes.ReparsePoint) && file.LinkTarget is not null ? Link
        : FileStamp.Of(file).Length > DocumentReader.BytesMax ? $"larger than {DocumentReader.BytesMax >> 20} MB"
        : null,
        FileStamp.Of(file));
}
