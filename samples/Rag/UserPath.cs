namespace MiniMilvus.Rag;

/// <summary>Paths as users type them. No shell expands <c>~</c> in an MCP client's configuration or on the page.</summary>
internal static class UserPath
{
    private static string Home =>
        Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);

    public static string ExpandHome(string path) =>
        path is "~" or ['~', '/', ..] || (OperatingSystem.IsWindows() && path is ['~', '\\', ..]) ? Path.Join(Home, path[1..]) : path;

    /// <summary>Removes the quotation marks that file managers put around a copied path.</summary>
    public static string Unquote(string path) => path is ['"', _, .., '"'] or ['\'', _, .., '\''] or ['“', _, .., '”'] ? path[1..^1] : path;

    public static string Resolve(string path, string? workingFolder = null) =>
        Path.TrimEndingDirectorySeparator(Path.GetFullPath(ExpandHome(path), workingFolder ?? Environment.CurrentDirectory));
}
