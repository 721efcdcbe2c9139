namespace MiniMilvus.EndToEnd;

/// <summary>A fact that builds an earlier commit, which a shallow clone or a source archive lacks.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class HistoryFactAttribute : ToolFactAttribute
{
    public HistoryFactAttribute(string commit) : base("git", "tar")
    {
        if (Skip is null && Tools.RunAsync(TimeSpan.FromMinutes(1), "git", ["cat-file", "-e", commit]).GetAwaiter().GetResult().Code != 0)
        {
            Skip = $"not applicable: this checkout lacks commit {commit} (git fetch --unshallow gets it)";
        }
    }
}
