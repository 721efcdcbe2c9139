using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Formats;

namespace MiniMilvus.Maintenance.Import;

/// <summary>The files that the arguments of <c>minimilvus import</c> name. Paths have '/' between folders.</summary>
/// <param name="Groups">The files, in the groups that are read together.</param>
/// <param name="Named">The paths of the arguments. That of a folder ends with '/'.</param>
internal sealed record LocalFiles(IReadOnlyList<ImmutableArray<string>> Groups, IReadOnlyList<string> Named)
{
    private const string PipeRemedy = "an import reads its files twice, to check all rows before it writes any, so save them to a file";

    /// <param name="notes">Receives the data files that are skipped because they are hidden.</param>
    public static LocalFiles Find(IEnumerable<string> arguments, TextWriter notes)
    {
        var paths = new List<string>();
        var named = new List<string>();
        foreach (var argument in arguments)
        {
            var isFolder = Directory.Exists(argument);
            if (!isFolder)
            {
                RequireFile(argument);
            }

            var found = isFolder ? Walk(argument, notes).ToList() : [argument];
            if (found.Count == 0)
            {
                throw MiniMilvusException.Invalid($"folder '{argument}' has no files to import");
            }

            paths.AddRange(found.Select(WithSlashes));
            named.Add(WithSlashes(isFolder ? $"{argument}/" : argument));
        }

        var groups = RowSources.Group(paths.DistinctBy(Path.GetFullPath)).ToList();
        groups.ForEach(RowSources.Check);
        return new LocalFiles(groups, named);
    }

    /// <summary>An import reads a file twice, so it must be able to seek.</summary>
    public static FileStream Open(string path)
    {
        var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 256 << 10);
        if (!file.CanSeek)
        {
            file.Dispose();
            throw MiniMilvusException.Invalid($"expected a regular file, found the pipe '{path}'; {PipeRemedy}");
        }

        return file;
    }

    /// <summary>For messages.</summary>
    public static string NameOf(ImmutableArray<string> group) =>
        group is [var one] ? $"file '{one}'" : $"files '{string.Join("', '", group)}'";

    private static string WithSlashes(string path) => path.Replace(Path.DirectorySeparatorChar, '/');

    private static void RequireFile(string path)
    {
        if (!File.Exists(path))
        {
            throw MiniMilvusException.Invalid(
                path == "-" ? $"cannot read the standard input; {PipeRemedy}" : $"'{path}' is not an existing file or folder");
        }

        // A pipe such as /dev/stdin has no extension, which would be the less helpful error.
        Open(path).Dispose();
    }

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
