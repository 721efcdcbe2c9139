using MiniMilvus.Core.Errors;

namespace MiniMilvus.Rag.Library;

/// <summary>Copies of the files that were dropped on the page. A browser does not reveal their original paths.</summary>
internal sealed class DroppedFolder(string root, Func<bool> isDiskFull)
{
    public const string Id = "dropped";
    public const string Name = "Dropped files";

    /// <summary>Holds removed files, so that a removal can be undone. No dropped name starts with a dot.</summary>
    private const string Trash = ".removed/";

    public IReadOnlyList<FoundFile> Files() => Directory.Exists(root) ? [.. FolderScan.Find(root).Where(file => file.Path != Trash)] : [];

    /// <summary>Copies the files of one drop. Each replaces an earlier file of the same name, unless only that one can be read.</summary>
    /// <param name="onRejected">Receives the path of each such file, and the reason.</param>
    /// <returns>The paths of the copies within the source.</returns>
    public async Task<List<string>> AddAsync(IReadOnlyList<DroppedFile> files, Action<string, string> onRejected, CancellationToken ct)
    {
        // Some file systems ignore case.
        var (paths, taken) = (new List<string>(), new HashSet<string>(StringComparer.OrdinalIgnoreCase));
        foreach (var file in files)
        {
            var (name, unique) = (SafeName(file.Name), SafeName(file.Name));
            for (var number = 2; !taken.Add(unique); number++)
            {
                // Not "name (2)": browsers name downloads that way, so it could replace an unrelated file.
                unique = $"{Path.ChangeExtension(name, null)}~{number}{Path.GetExtension(name)}";
            }
            var path = Path.Combine(root, unique);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            // A rename is atomic, so a crash leaves the old file or the new one.
            await using (Stream content = file.Open(), copy = File.Create(path + "~"))
            {
                await content.CopyToAsync(copy, ct);
            }
            var relative = FolderScan.Relative(root, path);
            if (File.Exists(path) && (isDiskFull() ? SkippedFiles.DiskFull : ProblemOf(relative, path + "~")) is { } problem
                && ProblemOf(relative, path) is null)
            {
                File.Delete(path + "~");
                onRejected(relative, problem);
                continue;
            }
            File.Move(path + "~", path, overwrite: true);
            paths.Add(relative);
        }
        return paths;
    }

    /// <summary>Moves a listed file or skipped folder to the trash. Any other path is ignored.</summary>
    /// <param name="path">Null for all files.</param>
    public void Remove(string? path)
    {
        foreach (var file in Files().Where(file => path is null || file.Path == path))
        {
            var target = Path.Join(root, Trash, file.Path);
            Delete(target);
            Move(file.FullPath, target);
        }
        if (path is null && Directory.Exists(root))
        {
            // These are empty now. The root stays, with its permissions.
            Directory.GetDirectories(root).Where(folder => Path.GetFileName(folder) + '/' != Trash).ToList().ForEach(Delete);
        }
    }

    /// <summary>Moves files back from the trash. A file that has been dropped again in the meantime stays as it is.</summary>
    public void Restore(IEnumerable<string> paths)
    {
        var missing = paths.Select(SafeName).Distinct().Where(path => !Path.Exists(Path.Join(root, path))).ToList();
        if (missing.Find(path => !Path.Exists(Path.Join(root, Trash, path))) is { } lost)
        {
            throw MiniMilvusException.Invalid($"{lost} cannot be restored: removed files are kept only until the program exits.");
        }
        missing.ForEach(path => Move(Path.Join(root, Trash, path), Path.Join(root, path)));
    }

    public void EmptyTrash() => Delete(Path.Join(root, Trash));

    /// <summary>Why a copy would not be indexed under this name, or null.</summary>
    private static string? ProblemOf(string name, string fullPath)
    {
        var found = FolderScan.Find(fullPath)[0] with { Path = name };
        if (found.SkippedBecause is not null)
        {
            return found.SkippedBecause;
        }
        var content = FileContent.Read(found);
        return content.Exclusion ?? FileContent.RejectionOf(name, content.Bytes);
    }

    /// <summary>Moves a file or a folder.</summary>
    private static void Move(string from, string to)
    {
        to = Path.TrimEndingDirectorySeparator(to);
        Directory.CreateDirectory(Path.GetDirectoryName(to)!);
        Directory.Move(from, to);
    }

    private static void Delete(string path)
    {
        if (Directory.Exists(path))
        {
            Directory.Delete(path, recursive: true);
        }
        else if (File.Exists(path))
        {
            File.Delete(path);
        }
    }

    /// <summary>The name with its folders, but never a way out of the root.</summary>
    private static string SafeName(string name)
    {
        var parts = name.Split(['/', '\\'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Where(p => p is not ("." or ".."))
            .Select(p => string.Concat(p.Select(c => Path.GetInvalidFileNameChars().Contains(c) || c == ':' ? '_' : c)).TrimStart('.'))
            .Where(p => p.Length > 0).ToArray();
        return parts.Length == 0 ? "unnamed.txt" : Path.Combine(parts);
    }
}
