namespace MiniMilvus.Rag.Library;

/// <summary>
/// The application's help and the FAQ, as the build copied them beside the program: something to ask before one has added files.
/// </summary>
internal static class ProjectDocumentation
{
    public const string Id = "documentation";
    public const string Name = "MiniMilvus documentation";

    public static string Folder => Path.Combine(AppContext.BaseDirectory, "documentation");
}
