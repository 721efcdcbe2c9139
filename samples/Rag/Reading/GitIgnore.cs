using System.Collections.Concurrent;
using MAB.DotIgnore;

namespace MiniMilvus.Rag.Reading;

/// <summary>The .gitignore rules that apply inside a folder.</summary>
internal sealed class GitIgnore(string folder, IgnoreRule[] rules, GitIgnore? parent)
{
    // Every save consults the rules, and compiling them is slow.
    private static readonly ConcurrentDictionary<string, IgnoreRule[]> Compiled = new();

    /// <summary>The rules inherited from the enclosing repository. A folder that is itself ignored was chosen on purpose.</summary>
    public static GitIgnore? Above(string folder) =>
        !Path.Exists(Path.Combine(folder, ".git")) && Path.GetDirectoryName(folder) is { } outer
        && (Path.Exists(Path.Combine(outer, ".git")) ? new GitIgnore(outer, [], null) : Above(outer)) is { } inherited
        && Enter(outer, inherited) is { } all && !all.Excludes(folder, isFolder: true) ? all : null;

    /// <summary>Adds the .gitignore of <paramref name="folder"/>, if it has one, to the rules of the folders above it.</summary>
    public static GitIgnore? Enter(string folder, GitIgnore? parent)
    {
        var file = Path.Combine(folder, ".gitignore");
        try
        {
            return File.Exists(file) ? new(folder, [.. File.ReadLines(file).SelectMany(l => Compiled.GetOrAdd(l, Parse))], parent) : parent;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Git also continues without the rules of a file that it cannot read.
            return parent;
        }
    }

    /// <summary>The last matching rule of the innermost file decides. The caller has already checked the folders above the path.</summary>
    public bool Excludes(string path, bool isFolder)
    {
        var relative = Path.GetRelativePath(folder, path).Replace('\\', '/');
        return rules.LastOrDefault(r => r.IsMatch(relative, isFolder)) is { } rule
            ? !rule.PatternFlags.HasFlag(PatternFlags.NEGATION)
            : parent?.Excludes(path, isFolder) == true;
    }

    // To Git, a malformed pattern matches nothing.
    private static IgnoreRule[] Parse(string pattern)
    {
        try
        {
            return [.. new IgnoreList([pattern]).Rules];
        }
        catch (ArgumentException)
        {
            return [];
        }
    }
}
