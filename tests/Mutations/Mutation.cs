namespace MiniMilvus.Mutations;

/// <summary>A patch file. Paths are relative to the repository.</summary>
internal sealed record Mutation(string Name, string Project, string[] Tests, string[] Files, bool IsInCi)
{
    public const string Folder = "tests/Mutations";

    public static string PathOf(string name) => $"{Folder}/{name}.patch";

    public static Mutation Read(string name)
    {
        var lines = File.Exists(PathOf(name)) ? File.ReadAllLines(PathOf(name)) : throw new InvalidDataException("no such mutation");
        return Values("# claim:") is [_] && Values("# test:") is [_, ..] tests
            && Values("# project:") is [var project] && Directory.Exists(project)
            ? new(name, project, tests, Values("+++ b/"), Values("# ci:") is ["yes"])
            : throw new InvalidDataException("expected a header of one '# claim:', one '# project:' that exists, and '# test:' lines");

        string[] Values(string prefix) =>
            [.. lines.Where(l => l.StartsWith(prefix, StringComparison.Ordinal)).Select(l => l[prefix.Length..].Trim())];
    }
}
