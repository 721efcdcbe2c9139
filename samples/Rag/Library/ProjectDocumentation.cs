using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// MiniMilvus's own documentation, as the build copied it beside the program: something to ask before one has added files.
/// </summary>
internal static partial class ProjectDocumentation
{
    public const string Id = "documentation";
    public const string Name = "MiniMilvus documentation";

    private const int HeadCharsMax = 600;

    public static string Folder => Path.Combine(AppContext.BaseDirectory, "documentation");

    /// <summary>Without decisions that no longer hold: those say where they were replaced.</summary>
    public static IReadOnlyList<FoundFile> Files() =>
        [.. FolderScan.Find(Folder).Where(f => !IsDecision(f) || !Replaced().IsMatch(Head(f.FullPath)))];

    private static bool IsDecision(FoundFile file) =>
        file.SkippedBecause is null && file.Path.StartsWith("docs/decisions/", StringComparison.Ordinal);

    private static string Head(string path)
    {
        using var reader = new StreamReader(path);
        var head = new char[HeadCharsMax];
        return new string(head, 0, reader.ReadBlock(head));
    }

    [GeneratedRegex(@"\b(replaced|superseded) by \[", RegexOptions.IgnoreCase)]
    private static partial Regex Replaced();
}
