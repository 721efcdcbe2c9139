namespace MiniMilvus.Rag.Library;

/// <summary>Copies of the files that were dropped on the page. A browser does not reveal their original paths.</summary>
internal sealed class DroppedFolder(string root)
{
    public const string Id = "dropped";
    public const string Name = "Dropped files";

    public IReadOnlyList<FoundFile> Files() => Directory.Exists(root) ? FolderScan.Find(root) : [];

    /// <summary>Copies the files of one drop. Each replaces an earlier file of the same name.</summary>
    /// <returns>The paths of the copies within the source.</returns>
    public async Task<List<string>> AddAsync(IReadOnlyList<DroppedFile> files, CancellationToken ct)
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
            File.Move(path + "~", path, overwrite: true);
            paths.Add(unique.Replace('\\', '/'));
        }
        return paths;
    }

    /// <summary>Deletes a listed file or skipped folder. Any other path is ignored.</summary>
    public void Remove(string path)
    {
        var full = Files().FirstOrDefault(file => file.Path == path)?.FullPath;
        if (Directory.Exists(full))
        {
            Directory.Delete(full, recursive: true);
        }
        else if (full is not null)
        {
            File.Delete(full);
        }
    }

    public void Clear()
    {
        if (Directory.Exists(root))
        {
            // The folder itself stays, with its permissions.
            Array.ForEach(Directory.GetDirectories(root), folder => Directory.Delete(folder, recursive: true));
            Array.ForEach(Directory.GetFiles(root), File.Delete);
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
