using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Mcp;

/// <summary>Converts between the file names that an assistant uses and the stored paths, which are relative to a source.</summary>
internal static class FileNames
{
    /// <summary>The absolute path, if the source is a folder or a single file. A typed sentence has no file.</summary>
    public static string? Of(IEnumerable<Source> sources, string id, string path) =>
        sources.FirstOrDefault(s => s.Id == id) is not { } source ? null
        : Path.GetFileName(source.Folder) == path && !Directory.Exists(source.Folder) ? source.Folder
        : Path.Join(source.Folder ?? source.Name, path.Replace('/', Path.DirectorySeparatorChar));

    /// <summary>Empty if the name covers the whole source. A name outside the source stays absolute, and so matches no file.</summary>
    public static string Within(Source source, string name)
    {
        var (path, root) = (AsFolder(UserPath.ExpandHome(name)), AsFolder(source.Folder ?? source.Name));
        return root.StartsWith(path, StringComparison.Ordinal) ? ""
            : path[(path.StartsWith(root, StringComparison.Ordinal) ? root.Length : path is ['.', '/', ..] ? 2 : 0)..].TrimEnd('/');

        static string AsFolder(string text) => text.Replace(Path.DirectorySeparatorChar, '/').TrimEnd('/') + "/";
    }
}
