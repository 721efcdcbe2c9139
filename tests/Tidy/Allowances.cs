namespace MiniMilvus.Tidy;

/// <summary>A place where a left-over pattern is right: which file, which pattern, why.</summary>
internal sealed record Allowance(string Path, string Pattern, string Reason);

internal static class Allowances
{
    public static readonly Allowance[] All =
    [
        new("tests/Rag.Tests/Support/StartupHook.cs", "Thread.Sl" + "eep", "A startup hook is synchronous, and this one polls a file."),
        new("tests/EmbeddedProcess/Program.cs", "Thread.Sl" + "eep", "It observes an idle thread pool, which a timer would wake."),
        .. ((string[])["Client", "VectorData", "Embedded"]).Select(library =>
            new Allowance($"src/{library}/", "ConfigureAw" + "ait(false)", "A library must not resume on its caller's context.")),
    ];
}
