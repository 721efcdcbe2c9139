using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Formats;

namespace MiniMilvus.Maintenance.Import;

/// <summary>Finds the files that the arguments of <c>minimilvus import</c> name.</summary>
internal static class LocalFiles
{
    /// <summary>The groups of files that are read together, with '/' between folders.</summary>
    /// <param name="notes">Receives the data files that are skipped because they are hidden.</param>
    public static List<ImmutableArray<string>> Find(IEnumerable<string> arguments, TextWriter notes)
    {
        var paths = new List<string>();
        foreach (var argument in arguments)
        {
            var found = Directory.Exists(argument) ? Walk(argument, notes).ToList() : [argument];
            if (found.Count == 0)
            {
                throw MiniMilvusException.Invalid($"folder '{argument}' has no files to import");
            }

            paths.AddRange(found.Select(path => path.Replace(Path.DirectorySeparatorChar, '/')));
        }

        if (paths.Find(path => !File.Exists(path)) is { } missing)
        {
            throw MiniMilvusException.Invalid($"'{missing}' is not an existing file or folder");
        }

        var groups = RowSources.Group(paths.DistinctBy(Path.GetFullPath)).ToList();
        groups.ForEach(RowSources.Check);
        return groups;
    }

    /// <summary>An import reads a file twice, so it must be able to seek.</summary>
    public static FileStream Open(string path)
    {
        var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 256 << 10);
        if (!file.CanSeek)
        {
            file.Dispose();
            throw MiniMilvusException.Invalid("expected a regular file, found a pipe; save it first");
        }

        return file;
    }

    /// <summary>For messages.</summary>
    public static string NameOf(ImmutableArray<string> group) =>
        group is [var one] ? $"file '{one}'" : $"files '{string.Join("', '", group)}'";

    /// <summary>Like Spark and Arrow, this skips markers, checksums and unfinished output: _SUCCESS, .part-0.crc, _temporary.</summary>
    private static IEnumerable<string> Walk(string folder, TextWriter notes)
    {
        foreach (var path in Directory.GetFileSystemEntries(folder).Order(StringComparer.Ordinal))
        {
            var name = Path.GetFileName(path);
            var isFolder = Directory.Exists(path);
            if (name[0] is '.' or '_' && !(isFolder && name.Contains('=', StringComparison.Ordinal)))
            {
                if (isFolder || RowSources.IsKnown(path))
                {
                    notes.WriteLine($"minimilvus: skipped '{path}', because it is hidden; name it to import it");
                }
            }
            else if (isFolder)
            {
                foreach (var inner in Walk(path, notes))
                {
                    yield return inner;
                }
            }
            else
            {
                yield return path;
            }
        }
    }
}
