namespace MiniMilvus.Tidy;

/// <summary>The patches in tests/Mutations have complete headers and apply, and CI runs some for every role.</summary>
public sealed class MutationTests
{
    private const string Folder = "tests/Mutations";

    [Fact]
    public void Every_patch_names_its_claim_its_project_and_its_tests() => Repository.None(
        Repository.Files(Folder, ".patch").Where(p => Header(p, "claim").Count != 1 || Header(p, "test").Count == 0
            || Header(p, "project") is not [var project] || !Directory.Exists(Repository.Full(project))),
        "Expected one '# claim:', one '# project:' that exists, and '# test:' lines in:");

    [Theory]
    [InlineData("Coordinator"), InlineData("DataNode"), InlineData("Proxy"), InlineData("QueryNode"), InlineData("StreamingNode")]
    [InlineData("Storage"), InlineData("Woodpecker")]
    public void CI_mutates_every_role_and_the_storage_below_them(string project) => Assert.Contains(
        Repository.Files(Folder, ".patch"),
        p => Header(p, "ci") is ["yes"] && Repository.Read(p).Contains($"\n+++ b/src/{project}/", StringComparison.Ordinal));

    /// <summary>Most patches run only weekly, so a renamed test would otherwise go unnoticed until then.</summary>
    [Fact]
    public void Every_named_test_exists() => Repository.None(
        from patch in Repository.Files(Folder, ".patch")
        group patch by Header(patch, "project")[0] into patches
        let words = Repository.Sources(patches.Key).SelectMany(file => Repository.Read(file).Split(' ', '(', ';', '\n')).ToHashSet()
        from patch in patches
        from test in Header(patch, "test")
        where !words.IsSupersetOf(test.Split('.')[^2..])
        select $"{patch}: {test}",
        "The project has no such class or method:");

    [Fact]
    public async Task Every_patch_applies()
    {
        Tools.Require("git");
        var stale = new List<string>();
        foreach (var patch in Repository.Files(Folder, ".patch"))
        {
            if ((await Repository.RunAsync("git", "apply", "--check", patch)).Code != 0)
            {
                stale.Add(patch);
            }
        }

        Repository.None(stale, "These patches do not apply any more:");
    }

    private static List<string> Header(string patch, string key)
        => [.. Repository.Read(patch).Split('\n').TakeWhile(l => !l.StartsWith("diff --git", StringComparison.Ordinal))
            .Where(l => l.StartsWith($"# {key}:", StringComparison.Ordinal)).Select(l => l[(key.Length + 3)..].Trim())];
}
