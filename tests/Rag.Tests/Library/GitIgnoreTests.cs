using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Tests.Library;

/// <summary>Compares the scan with <c>git check-ignore</c>.</summary>
public sealed class GitIgnoreTests : IDisposable
{
    private static readonly string[] Names = ["a", "b", "ab", "Ba", "a.md", "b.txt", "1", "é", "a b", "#a", "!a", "[a]", "a-", "b "];
    private static readonly string[] Globs =
    [
        "*", "*", "**", "**", "***", "?", "??", "a*", "*a", "*.md", "*.*", "**a", "?**", "*a*b", "[ab]", "[!a]*", "[^b]", "[a-c]?",
        "[A-Z]*", "[b-a]", "[]a]", "a[b-]", "[a", "[[:digit:]]", "[[:upper:]]a", "[[:no:]a]", "[[:a]", @"[\a-\c]", "[é]?", "a[/]b", @"\#a",
        @"\!a", @"\[a]", @"b\ ", @"a\", "A.MD", ".", "",
    ];

    private readonly TemporaryFolder _folder = new();

    private Dictionary<string, string> Variables =>
        new() { ["HOME"] = At("home"), ["XDG_CONFIG_HOME"] = "", ["GIT_CONFIG_NOSYSTEM"] = "1" };

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task Generated_rules_agree_with_git()
    {
        Tools.Require("git");
        var (ignored, total) = (0, 0);
        for (var seed = 0; seed < (Tools.IsLong ? 400 : 12); seed++)
        {
            var (random, repository) = (new Random(seed), $"seed{seed}");
            await GitAsync("", "init", "--template=", repository);
            Write($"{repository}/.git/config", $"[core]\nignoreCase = {seed % 3 == 0}\n");
            Write($"{repository}/.git/info/exclude", Rules(random, 2) + "\n!/set*/");
            Write("home/.config/git/ignore", Rules(random, 2));
            var files = Enumerable.Range(0, 10).SelectMany(set => Fill(random, repository, $"set{set}", depth: 3)).ToArray();
            (ignored, total) = (ignored + await CompareAsync(repository, repository, files), total + files.Length);
        }
        Assert.InRange(ignored, total / 5, total * 4 / 5);
    }

    [Fact]
    public async Task Configuration_nested_repositories_and_worktrees_agree_with_git()
    {
        Tools.Require("git");
        Write("home/.gitconfig", "[include] path = more # comment\n[includeIf \"gitdir:nested/\"]\n\tpath = ~/nested\n");
        Write("home/more", "[Core]\r\n\tExcludesFile = \"~/my #\"ru\\\r\nles ; comment\r\n[core \"other\"]\r\nexcludesFile = none\r\n");
        Write("home/nested", "[core]\nexcludesfile = own-rules\n");
        Write("home/my #rules", "global.md");
        await GitAsync("", "init", "outer");
        await GitAsync("outer", "-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "--allow-empty", "-m", "a");
        await GitAsync("outer", "worktree", "add", "linked");
        await GitAsync("outer", "init", "nested");
        Write("outer/.gitignore", "outer.md");
        Write("outer/.git/info/exclude", "info.md");
        Write("outer/nested/own-rules", "own.md");
        string[] files = ["global.md", "info.md", "outer.md", "own.md"];
        foreach (var (folder, ignored) in new[] { ("outer/sub", 3), ("outer/linked", 2), ("outer/nested", 1) })
        {
            Array.ForEach(files, file => Write($"{folder}/{file}", ""));
            Assert.Equal(ignored, await CompareAsync("outer", folder, files));
            Assert.Equal(ignored, await CompareAsync(folder, folder, files));
        }
    }

    [Theory]
    [InlineData("*a", "a")]
    [InlineData("**/", "a/")]
    [InlineData("**/a/", "a/")]
    public async Task Many_stars_do_not_take_exponential_time(string glob, string path) => Assert.False(await Task.Run(() =>
        GitPattern.Parse(string.Concat(Enumerable.Repeat(glob, 40)) + "b")!
            .Matches(string.Concat(Enumerable.Repeat(path, 100)) + "c", isFolder: false, ignoresCase: false))
        .WaitAsync(TimeSpan.FromMinutes(1)));

    private static string Rules(Random random, int countMax)
    {
        return Pick("", "", "\uFEFF") + string.Concat(Enumerable.Range(0, random.Next(countMax + 1)).Select(_ =>
            Pick("", "", "!") + Pick("", "", "/") + Glob() + Pick("", "", "", "/", " ") + Pick("\n", "\r\n")));

        string Glob() => Pick(random.Next(3) == 0 ? Names : Globs) + (random.Next(3) == 0 ? '/' + Glob() : "");

        string Pick(params string[] choices) => choices[random.Next(choices.Length)];
    }

    private List<string> Fill(Random random, string repository, string folder, int depth)
    {
        Write($"{repository}/{folder}/.gitignore", Rules(random, 2 * depth));
        var files = new List<string>();
        foreach (var path in random.GetItems(Names, 5).Select(n => $"{folder}/{(OperatingSystem.IsWindows() ? n.Trim() : n)}").Distinct())
        {
            if (depth > 1 && random.Next(3) == 0)
            {
                files.AddRange(Fill(random, repository, path, depth - 1));
                continue;
            }
            Write($"{repository}/{path}", "");
            files.Add(path);
        }
        return files;
    }

    /// <returns>The number of ignored files.</returns>
    private async Task<int> CompareAsync(string source, string folder, string[] files)
    {
        var output = await GitAsync(folder, ["-c", "core.quotePath=false", "check-ignore", "--", .. files]);
        var ignored = output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var listed = FolderScan.Find(At(source), options: new() { Variable = Variables.GetValueOrDefault })
            .Where(f => f.SkippedBecause != SkippedFiles.Ignored).Select(f => $"{source}/{f.Path}");
        Assert.Equal(ignored.Select(f => $"{folder}/{f}"), files.Select(f => $"{folder}/{f}").Except(listed));
        return ignored.Length;
    }

    private async Task<string> GitAsync(string folder, params string[] arguments)
    {
        var (code, output) = await Tools.RunAsync(
            TimeSpan.FromMinutes(1), "git", arguments, Directory.CreateDirectory(At(folder)).FullName,
            [.. Variables.Select(v => (v.Key, v.Value))]);
        Assert.True(code is 0 or 1, output);
        return output;
    }

    private string At(string path) => Path.Combine(_folder.Path, path);

    private void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(At(path))!);
        File.WriteAllText(At(path), text);
    }
}
