using System.Collections.Immutable;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// The ignore rules that apply inside a folder, as <c>git check-ignore --no-index</c> evaluates them. Unlike Git, it also applies a
/// .gitignore that is in no repository.
/// </summary>
internal sealed record GitIgnore(GitFiles Files)
{
    /// <summary>In order of precedence.</summary>
    private ImmutableArray<(string Folder, GitPattern[] Patterns, bool IsInRepository)> Levels { get; init; } = [];

    private bool IsInRepository { get; init; }

    private bool IgnoresCase { get; init; }

    /// <summary>The rules inherited from the enclosing repository. A folder that is itself ignored was chosen on purpose.</summary>
    public GitIgnore Above(string folder) => Inherited(folder) ?? this;

    /// <summary>Adds the rules of a folder. A nested repository does not inherit those of the outer one.</summary>
    public GitIgnore Enter(string folder)
    {
        var rules = this;
        if (Files.Repository(folder) is var (excludes, ignoresCase))
        {
            rules = new(Files) { Levels = Levels.RemoveAll(l => l.IsInRepository), IsInRepository = true, IgnoresCase = ignoresCase };
            rules = rules.Add(folder, excludes);
        }
        var file = new FileInfo(Path.Combine(folder, ".gitignore"));
        return !file.Exists || (rules.IsInRepository && file.LinkTarget is not null)
            ? rules
            : rules.Add(folder, Files.Patterns(file.FullName));
    }

    /// <summary>The last matching pattern of the innermost file decides. The caller has checked the folders above the path.</summary>
    public bool Excludes(string path, bool isFolder)
    {
        foreach (var (folder, patterns, _) in Levels)
        {
            var relative = GitPattern.BytesOf(FolderScan.Relative(folder, path));
            if (Array.FindLast(patterns, p => p.Matches(relative, isFolder, IgnoresCase)) is { } pattern)
            {
                return !pattern.IsNegated;
            }
        }
        return false;
    }

    private GitIgnore Add(string folder, GitPattern[] patterns) =>
        patterns is [] ? this : this with { Levels = [(folder, patterns, IsInRepository), .. Levels] };

    private GitIgnore? Inherited(string folder) =>
        Path.GetDirectoryName(folder) is { } outer && (Path.Exists(Path.Combine(outer, ".git")) ? this : Inherited(outer)) is { } above
        && above.Enter(outer) is var all && !all.Excludes(folder, isFolder: true) ? all : null;
}
