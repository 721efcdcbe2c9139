using System.Diagnostics;
using MiniMilvus.Course.Checking;
using MiniMilvus.Course.Real;

namespace MiniMilvus.Course.Tests;

/// <summary>Unusual but correct designs of chapters 1 to 8, which the checker must accept.</summary>
public sealed class CorrectSolutionTests
{
    private static readonly Dictionary<string, string[]> s_designs = new()
    {
        ["syncs the newline separately"] =
            ["{record}\\n\"));", "{record}\")); await disk.SyncAsync(name); await disk.AppendAsync(name, [10]);"],
        ["breaks ties the other way"] = [".OrderBy(", ".Reverse().OrderBy("],
        ["backs off exponentially"] =
        [
            "var position = after;", "var (position, pause) = (after, 5);", "ReadAsync(position);", "ReadAsync(position); pause = 5;",
            "DelayAsync(10)", "DelayAsync(pause = Math.Min(2 * pause, 3_600_000))",
        ],
        ["retries downloads"] =
            ["Replace(await files.GetAsync(file));",
                "while (true) try { Replace(await files.GetAsync(file)); break; } catch (IOException) { /* again */ }"],
        ["uses Task.WhenEach"] =
        [
            "stores.Select(request)", "stores.Select(async store => await request(store))",
            "while (replies.Count < needed)", "await foreach (var next in Task.WhenEach(pending))",
            "var next = await Task.WhenAny(pending);", "", "Add(await next);", "Add(await next); if (replies.Count == needed) break;",
        ],
        ["stores Base64"] =
        [
            "index, record));", "index, Convert.ToBase64String(System.Text.Encoding.ASCII.GetBytes(record))));",
            ".Take(length)", ".Take(length).Select(text => System.Text.Encoding.ASCII.GetString(Convert.FromBase64String(text)))",
        ],
    };

    public static TheoryData<int> Chapters => [.. Enumerable.Range(1, 8)];

    private static List<Type> Other =>
        [.. typeof(Runs).Assembly.GetTypes().Where(type => type.Namespace == typeof(OtherDesign.FramedFile).Namespace && !type.IsNested)];

    [Theory]
    [InlineData(1, "syncs the newline separately")]
    [InlineData(3, "breaks ties the other way")]
    [InlineData(3, "backs off exponentially")]
    [InlineData(5, "retries downloads")]
    [InlineData(8, "uses Task.WhenEach")]
    [InlineData(8, "stores Base64")]
    public void Design_passes(int chapter, string design)
    {
        var result = Learner.Check(chapter, Learner.Compile(Learner.Edit(chapter, s_designs[design])));
        Assert.True(result.Failure is null, Learner.Describe(result));
    }

    [Theory(Explicit = true)]
    [MemberData(nameof(Chapters))]
    [InlineData(11)]
    [InlineData(13)]
    [InlineData(14)]
    public void Both_solutions_pass_other_seeds(int chapter)
    {
        foreach (var types in new[] { Parts.Solution, Other })
        {
            foreach (var (seed, _) in Runs.Failures(chapter, types, Enumerable.Range(int.MaxValue - 3_000, 3_000)))
            {
                Assert.Fail(Learner.Describe(Learner.Check(chapter, types, seed)));
            }
        }
    }

    [Theory(Explicit = true)]
    [MemberData(nameof(Chapters))]
    [InlineData(13)]
    [InlineData(14)]
    public void Other_design_passes_on_its_own_earlier_chapters(int chapter)
    {
        var result = new ChapterCheck(Chapter.Get(chapter), new(Other, n => n <= chapter)) { RunTimeMax = TimeSpan.FromSeconds(30) }
            .Run(null);
        Assert.True(result.Failure is null, Learner.Describe(result));
    }

    /// <summary>The log on the bucket takes longer to recover than this sequencer takes to tick.</summary>
    [Fact]
    public void Periodic_tick_does_not_overtake_recovery() =>
        Assert.Null(new ChapterCheck(Chapter.Get(7), new(Other, n => n == 4)).Run(0).Failure);

    /// <summary>Linux rejects a sync of a named pipe with EINVAL, which RandomAccess.FlushToDisk ignores.</summary>
    [Fact]
    public void Real_sync_reports_its_error()
    {
        if (OperatingSystem.IsLinux())
        {
            var folder = new TemporaryFolder();
            var path = Path.Combine(folder.Path, "pipe");
            using var create = Process.Start("mkfifo", [path]);
            create.WaitForExit();
            using var reader = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            var error = Record.Exception(() => new RealFiles(folder.Path).Sync("pipe"));
            folder.Delete();
            Assert.Contains("cannot sync", Assert.IsType<IOException>(error).Message);
        }
    }
}
