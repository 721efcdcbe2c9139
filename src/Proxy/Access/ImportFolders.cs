using System.Collections.Immutable;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Proxy.Access;

/// <summary>Confines the import of a user who is not an administrator to the folder of its database.</summary>
internal static class ImportFolders
{
    /// <summary>The same files, each as <c>import/DATABASE/…</c>. The file store rejects paths that contain <c>..</c>.</summary>
    public static ImmutableArray<ImmutableArray<string>> Confine(ImmutableArray<ImmutableArray<string>> groups, string database) =>
        [.. groups.Select(group => group.Select(path => Confine(path, database)).ToImmutableArray())];

    private static string Confine(string path, string database)
    {
        var (folder, relative) = ($"import/{database}/", path.TrimStart('/'));

        // Clients may prefix the import folder with the root path of the bucket.
        var start = $"/{relative}".IndexOf($"/{folder}", StringComparison.Ordinal);
        return start >= 0 ? relative[start..]
            : relative.StartsWith($"{database}/", StringComparison.Ordinal) ? $"import/{relative}"
            : throw MiniMilvusException.Invalid($"file '{path}': expected a path below '{folder}', the import folder of the database; "
                + "only an administrator can import other files");
    }
}
