using System.Text.RegularExpressions;

namespace MiniMilvus.Course.Publishing;

/// <summary>The repository's files and the links between its pages. Paths are relative to the root, with forward slashes.</summary>
internal sealed class Checkout(string root)
{
    /// <summary>Code is matched first, so that <c>array[i](x)</c> in it is not taken for a link.</summary>
    private static readonly Regex s_codeOrLink = new(
        @"^ *(?<fence>`{3,})[^`\n]*\n(?s:.*?)^ *\k<fence>|`[^`\n]*`"
        + @"|(?<image>!?)\[(?<text>(?:`[^`\n]*`|[^\[\]`])*)\]\((?<target>[^)\s#:]+)(?<anchor>#[^)\s]*)?\)", RegexOptions.Multiline);

    public string Root => root;

    public static bool IsPage(string path) => Path.GetExtension(path) == ".md";

    public static bool IsImage(string path) => Path.GetExtension(path) is ".svg" or ".png" or ".jpg" or ".gif";

    /// <summary>The address of a file as seen from a page.</summary>
    public static string Href(string page, string path) =>
        Path.GetRelativePath(Path.GetDirectoryName($"/{page}")!, $"/{path}").Replace('\\', '/').Replace(" ", "%20");

    public string Full(string path) => Path.Combine(root, path);

    public string Read(string path) => File.ReadAllText(Full(path)).ReplaceLineEndings("\n");

    public string Relative(string fullPath) => Path.GetRelativePath(root, fullPath).Replace('\\', '/').TrimEnd('/');

    /// <summary>A folder's files and folders, except hidden ones and build output.</summary>
    public IEnumerable<string> List(string folder) => Directory.GetFileSystemEntries(Full(folder))
        .Where(path => Path.GetFileName(path) is not (['.', ..] or "bin" or "obj" or "out" or "node_modules")).Select(Relative)
        .OrderBy(path => Regex.Replace(path, @"\d+", number => number.Value.PadLeft(9, '0')), StringComparer.Ordinal);

    public IEnumerable<string> Files(string path) => Directory.Exists(Full(path)) ? List(path).SelectMany(Files) : [path];

    /// <param name="retarget">Maps the path that a link names to its new path, or to null to keep only the link's text.</param>
    public string RewriteLinks(string page, string markdown, Func<string, string?> retarget) => s_codeOrLink.Replace(markdown, match =>
    {
        var link = match.Groups;
        if (!link["target"].Success)
        {
            return match.Value;
        }

        var path = Relative(Path.Combine(Full(page), "..", Uri.UnescapeDataString(link["target"].Value)));
        return !path.StartsWith("..", StringComparison.Ordinal) && retarget(path) is { } target
            ? $"{link["image"]}[{link["text"]}]({Href(page, target)}{link["anchor"]})"
            : link["text"].Value;
    });
}
