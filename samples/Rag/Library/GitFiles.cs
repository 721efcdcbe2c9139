using System.Text;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Library;

/// <summary>Reads Git's ignore and configuration files. Git itself need not be installed.</summary>
/// <param name="variable">Looks up an environment variable.</param>
/// <param name="reading">Receives each file before it is read, even if it does not exist.</param>
internal sealed partial class GitFiles(Func<string, string?> variable, Action<string>? reading = null)
{
    private const int IncludeDepthMax = 10;
    private const long BytesMax = 100 << 20;

    private string Home => variable("HOME") ?? Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);

    private string UserFolder => Path.Combine(variable("XDG_CONFIG_HOME") is { Length: > 0 } xdg ? xdg : $"{Home}/.config", "git");

    public GitPattern[] Patterns(string file) => [.. Read(file, Encoding.Latin1).Split('\n').Select(GitPattern.Parse).OfType<GitPattern>()];

    /// <summary>The global excludes, followed by info/exclude. Null if the folder is not the top of a working tree.</summary>
    public (GitPattern[] Excludes, bool IgnoresCase)? Repository(string folder)
    {
        var git = Path.Combine(folder, ".git");
        if (File.Exists(git) && Text(git).Split("gitdir: ", 2) is ["", var linked]) // a submodule or a linked worktree
        {
            git = Path.GetFullPath(linked, folder);
        }
        if (!Directory.Exists(git) || !Directory.EnumerateFileSystemEntries(git, "*", new EnumerationOptions()).Any())
        {
            return null;
        }
        var common = Path.Combine(git, Text($"{git}/commondir"));
        string[] system = IsTrue(variable("GIT_CONFIG_NOSYSTEM")) ? [] : [variable("GIT_CONFIG_SYSTEM") ?? "/etc/gitconfig"];
        string[] user = variable("GIT_CONFIG_GLOBAL") is { } named ? [named] : [$"{UserFolder}/config", $"{Home}/.gitconfig"];
        var settings = system.Concat(user).Concat([$"{common}/config", $"{git}/config.worktree"])
            .SelectMany(file => Settings(Path.Combine(folder, file), git, 0)).ToLookup(s => s.Key, s => s.Value);
        var global = Path.Combine(folder, Expand(settings["CORE.EXCLUDESFILE"].LastOrDefault($"{UserFolder}/ignore")));
        return ([.. Patterns(global), .. Patterns($"{common}/info/exclude")], IsTrue(settings["CORE.IGNORECASE"].LastOrDefault()));
    }

    private List<(string Key, string Value)> Settings(string file, string git, int depth)
    {
        var (settings, folder, section) = (new List<(string, string)>(), Path.GetDirectoryName(file) ?? file, "");
        foreach (var entry in Entry().Matches(Text(file).Replace("\r\n", "\n", StringComparison.Ordinal)).Select(m => m.Groups))
        {
            if (entry["section"].Value.ToUpperInvariant() is { Length: > 0 } name)
            {
                section = !entry["subsection"].Success ? name
                    : name == "INCLUDEIF" && Holds(Unquote(entry["subsection"].Value), folder, git) ? "INCLUDE"
                    : "";
                continue;
            }
            var key = $"{section}.{entry["key"].Value.ToUpperInvariant()}";
            var value = entry["value"].Success ? Unquote(entry["value"].Value.Trim()) : "true";
            settings.AddRange(key == "INCLUDE.PATH" && depth < IncludeDepthMax
                ? Settings(Path.Combine(folder, Expand(value)), git, depth + 1)
                : [(key, value)]);
        }
        return settings;
    }

    /// <summary>Evaluates the condition of an includeIf section.</summary>
    private bool Holds(string condition, string folder, string git)
    {
        return condition.Split(':', 2) switch
        {
            [("gitdir" or "gitdir/i") and var kind, var glob] => Matches(Rooted(Expand(glob)), git, ignoresCase: kind != "gitdir"),
            ["onbranch", var glob] => Matches($"ref: refs/heads/{glob}", Text($"{git}/HEAD"), ignoresCase: false),
            _ => false,
        };

        string Rooted(string glob) => glob is ['.', '/', ..] ? folder + glob[1..] : Path.IsPathRooted(glob) ? glob : $"**/{glob}";

        static bool Matches(string glob, string text, bool ignoresCase) =>
            new GitPattern(Bytes(glob.EndsWith('/') ? glob + "**" : glob), IsNegated: false, IsForFolders: false, IsAnchored: true)
                .Matches(Bytes(text), isFolder: true, ignoresCase);

        static string Bytes(string path) => GitPattern.BytesOf(path.Replace(Path.DirectorySeparatorChar, '/'));
    }

    private string Expand(string path) => path is ['~', '/', ..] ? Home + path[1..] : path;

    private string Text(string file) => Read(file, Encoding.UTF8).Split('\0')[0].Trim();

    private string Read(string file, Encoding encoding)
    {
        try
        {
            file = FolderScan.RealPath(file);
            reading?.Invoke(file);
            // A pipe has no length, and opening it would block.
            var bytes = new FileInfo(file) is { Exists: true, Length: > 0 and <= BytesMax } ? File.ReadAllBytes(file) : [];
            return encoding.GetString(bytes.AsSpan(bytes is [0xEF, 0xBB, 0xBF, ..] ? 3 : 0));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return ""; // Git also continues without a file that it cannot read.
        }
    }

    private static bool IsTrue(string? value) => value?.ToUpperInvariant() is "TRUE" or "YES" or "ON" or "1";

    private static string Unquote(string value) => Quoting().Replace(value, "$1");

    [GeneratedRegex("""
        [#;].*
        | \[ (?<section>[\w.-]+) (\s+ (?<subsection>"(\\.|[^"\\\n])*"))? \]
        | (?<key>[\w-]+) [ \t]* (= (?<value>(\\[\s\S] | "(\\[\s\S]|[^"\\\n])*" | [^"\\\n#;])*))?
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Entry();

    [GeneratedRegex(@"""|\\\n|\\(.)")]
    private static partial Regex Quoting();
}
