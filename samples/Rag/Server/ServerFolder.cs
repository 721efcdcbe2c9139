using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Rag.Server;

/// <summary>
/// Where a server started here keeps its data. Up to version 0.1.0 the server took a relative path from its own working folder, which was
/// that very path: what it wrote lies below it, at the same path once more.
/// </summary>
internal static class ServerFolder
{
    /// <summary>
    /// The full path, after the data of such a version has moved there. Where other data is there, or the two are far apart or in use, they
    /// stay, and the path is that of the version's data: each command finds what it found before.
    /// </summary>
    public static string Open(string folder)
    {
        var place = Path.GetFullPath(folder);
        // Two steps, for a folder cannot take the place of one around it. A crash between them is mended by the next start.
        var (nested, moving) = (Path.GetFullPath(folder, place), $"{place}~");
        var found = HasData(moving) ? moving : nested;
        if (found == place || !HasData(found))
        {
            return place;
        }
        Directory.CreateDirectory(place);
        if (!IsBelow(Path.GetDirectoryName(place)!, found) || FolderLock.FindOwner(MetadataOf(found)) is not null
            || Directory.EnumerateFiles(place, "*", SearchOption.AllDirectories).Any(file => !IsBelow(found, file)))
        {
            return found;
        }
        if (found == nested)
        {
            Directory.Move(nested, moving);
        }
        var left = Directory.GetDirectories(place, "*", SearchOption.AllDirectories).Append(place);
        foreach (var empty in left.OrderByDescending(f => f.Length))
        {
            Directory.Delete(empty);
        }
        Directory.Move(moving, place);
        return place;
    }

    private static string MetadataOf(string folder) => Path.Combine(folder, "meta");

    public static bool HasData(string folder) => Directory.Exists(MetadataOf(folder));

    private static bool IsBelow(string folder, string path) =>
        path.StartsWith(folder + Path.DirectorySeparatorChar, StringComparison.Ordinal);
}
