using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Library;

/// <summary>Copies of the files that were dropped on the page; their own places are not known to a page.</summary>
internal sealed class DroppedFolder(string root)
{
    public const string Id = "dropped";
    public const string Name = "Dropped files";

    public IReadOnlyList<FoundFile> Files() => Directory.Exists(root) ? FolderScan.Find(root) : [];

    /// <summary>
    /// Keeps a copy. A file of the same name is replaced when it looks like an earlier state of this one, else both stay.
    /// </summary>
    /// <returns>The path of the copy within the source.</returns>
    public async Task<string> AddAsync(DroppedFile file, CancellationToken ct)
    {
        using var content = new MemoryStream();
        await using (var stream = file.Open())
        {
            await stream.CopyToAsync(content, ct);
        }
        var path = Path.Combine(root, SafeName(file.Name));
        var bytes = content.ToArray();
        for (var number = 2; File.Exists(path) && !IsSameFile(path, await File.ReadAllBytesAsync(path, ct), bytes); number++)
        {
            var name = SafeName(file.Name);
            path = Path.Combine(root, $"{Path.ChangeExtension(name, null)} ({number}){Path.GetExtension(name)}");
        }
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        // Beside it first: a crash leaves the old file or the new one.
        var temporary = path + "~";
        await File.WriteAllBytesAsync(temporary, bytes, ct);
        File.Move(temporary, path, overwrite: true);
        return Path.GetRelativePath(root, path).Replace('\\', '/');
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

    /// <summary>An edited file shares most of its words with its earlier state; another one of the same name does not.</summary>
    private static bool IsSameFile(string name, byte[] before, byte[] after)
    {
        const double sharedMin = 0.5;
        const double keptMin = 0.8;
        const int wordsMin = 20;
        if (before.AsSpan().SequenceEqual(after))
        {
            return true;
        }
        if (Words(name, before) is not { } old)
        {
            return true; // nothing is lost with a file that cannot be read
        }
        if (Words(name, after) is not { } now)
        {
            return false;
        }
        var shared = old.Intersect(now).Count();
        // A diary keeps what it has and grows; a few words are found in many a text.
        return shared >= sharedMin * old.Union(now).Count() || (old.Count >= wordsMin && shared >= keptMin * old.Count);
    }

    /// <returns>Null for a file that cannot be read.</returns>
    private static HashSet<string>? Words(string name, byte[] bytes)
    {
        try
        {
            var document = DocumentReader.Read(name, bytes);
            var text = document.Blocks.IsEmpty ? document.Text : document.CleanText;
            return [.. text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)];
        }
        catch (UnreadableFileException)
        {
            return null;
        }
    }
}
