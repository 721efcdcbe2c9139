using MAB.DotIgnore;

namespace MiniMilvus.Rag.Reading;

/// <summary>The .gitignore rules that apply inside a folder.</summary>
internal sealed class GitIgnore(string folder, IgnoreList rules, GitIgnore? parent)
{
    /// <summary>Adds the .gitignore of <paramref name="folder"/>, if it has one, to the rules of the folders above it.</summary>
    public static GitIgnore? Enter(string folder, GitIgnore? parent)
    {
        var file = Path.Combine(folder, ".gitignore");
        try
        {
            return File.Exists(file) ? new GitIgnore(folder, new IgnoreList(File.ReadAllLines(file).Where(IsValid)), parent) : parent;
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
        return rules.Rules.LastOrDefault(r => r.IsMatch(relative, isFolder)) is { } rule
            ? !rule.PatternFlags.HasFlag(PatternFlags.NEGATION)
            : parent?.Excludes(path, isFolder) == true;
    }

    // To Git, a malformed pattern matches nothing.
    private static bool IsValid(string pattern)
    {
        try
        {
            _ = new IgnoreList([pattern]);
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }
}
