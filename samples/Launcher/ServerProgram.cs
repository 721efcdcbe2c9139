namespace MiniMilvus.Launcher;

/// <summary>A build of the server: either an assembly, which needs <c>dotnet</c>, or a native executable.</summary>
public static class ServerProgram
{
    /// <summary>The server that was built with this program.</summary>
    public static string Own { get; } = Path.Combine(AppContext.BaseDirectory, "minimilvus.dll");

    public static string[] Command(string path) =>
        path.EndsWith(".dll", StringComparison.Ordinal) ? ["dotnet", Path.GetFullPath(path)] : [Path.GetFullPath(path)];
}
