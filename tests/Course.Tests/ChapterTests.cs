using System.Text.Json;
using System.Text.RegularExpressions;
using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Tests;

public sealed class ChapterTests : IDisposable
{
    private readonly TemporaryFolder _out = new();

    public static TheoryData<int> Chapters => [.. Checking.Chapter.All.Select(chapter => chapter.Number)];

    private static List<Type> OtherDesign =>
        [.. typeof(ChapterTests).Assembly.GetTypes().Where(t => t.Namespace == typeof(OtherDesign.FramedFile).Namespace && !t.IsNested)];

    public void Dispose() => _out.Delete();

    [Theory]
    [MemberData(nameof(Chapters))]
    public void Solution_passes(int chapter) => AssertPasses(Learner.Check(chapter, Parts.Solution));

    [Theory]
    [MemberData(nameof(Chapters))]
    public void Another_design_passes_beside_the_solution(int chapter) => AssertPasses(Learner.Check(chapter, OtherDesign));

    /// <summary>Set MINIMILVUS_WRITE_DOCS=1 to update the chapters.</summary>
    [Theory]
    [MemberData(nameof(Chapters))]
    public void Starter_fails_exactly_as_its_chapter_shows(int chapter)
    {
        var (code, output) = Check(Parts.Starter, $"{chapter}", "--start", $"{chapter}");
        Assert.Equal(1, code);
        var shown = $"```console\n$ check {chapter}\n{output[..output.IndexOf("Replay: ", StringComparison.Ordinal)]}```";
        var page = Directory.GetFiles(Path.Combine(Learner.CourseFolder, "Chapters"), $"{chapter}-*.md").Single();
        if (Environment.GetEnvironmentVariable("MINIMILVUS_WRITE_DOCS") == "1")
        {
            File.WriteAllText(page, Regex.Replace(File.ReadAllText(page), "```console\n[^`]*```", _ => shown));
        }

        Assert.Contains(shown, File.ReadAllText(page));
        Assert.Contains("\"verdict\"", File.ReadAllText(Path.Combine(_out.Path, $"{chapter}-0.html")));
    }

    [Fact]
    public void Proxy_may_search_the_latest_state_after_its_wait() =>
        AssertPasses(Learner.Check(4, Learner.Compile(Learner.Edit(4, "limit, guarantee)", "limit, long.MaxValue)"))));

    [Fact]
    public void Solution_has_at_most_1800_lines() => Assert.InRange(
        Directory.GetFiles(Path.Combine(Learner.CourseFolder, "Solution")).Sum(file => File.ReadAllLines(file).Length), 1, 1800);

    [Fact]
    public void Later_chapter_stops_at_a_mistake_in_an_earlier_one()
    {
        var (code, output) = Check(Mixed(starters: [1]), "3");
        Assert.Equal(1, code);
        Assert.StartsWith("Chapter 1, seed 0: rule W1 broken", output);
        Assert.Contains("check 3 --start 3", output);
        Assert.Equal(0, Check(Mixed(starters: [1]), "3", "--start", "3").Code);
    }

    [Fact]
    public void Grading_charges_each_mistake_to_its_own_chapter()
    {
        var (code, output) = Check(Mixed(starters: [1, 6]), "all", "--json", "--seed", "0");
        var grades = JsonElement.Parse(output);
        var total = Checking.Chapter.All.Count;
        Assert.Equal((1, total - 2, total), (code, grades.GetProperty("passed").GetInt32(), grades.GetProperty("total").GetInt32()));
        Assert.Equal(
            ["W1", null, null, null, null, "W3", .. new string?[total - 6]],
            grades.GetProperty("chapters").EnumerateArray().Select(chapter => chapter.GetProperty("rule").GetString()));
    }

    [Theory]
    [InlineData("await Task.Delay(1);", "determinism", "calls Task.Delay, which uses the real clock")]
    [InlineData("_ = DateTime.UtcNow;", "determinism", "calls DateTime.UtcNow, which uses the real clock")]
    [InlineData("await Task.Run(() => 1);", "determinism", "calls Task.Run, which uses another thread")]
    [InlineData("_ = new Random().Next();", "determinism", "randomness")]
    [InlineData("_ = File.Exists(name);", "determinism", "the real disk")]
    [InlineData("_ = record[1000];", "exception", "IndexOutOfRangeException")]
    [InlineData("await new TaskCompletionSource().Task;", "W13", "never gets an answer")]
    [InlineData("while (true) await Task.Yield();", "loop", "keeps running")]
    [InlineData("while (true) await disk.ExistsAsync(name);", "W13", "never gets an answer")]
    public void Misbehaving_code_gets_a_clear_message(string statement, string rule, string message)
    {
        var failure = Learner.Check(1, AppendingAfter(statement)).Failure;
        Assert.Equal(rule, failure?.Rule);
        Assert.Contains(message, failure!.Explanation);
    }

    [Fact]
    public void Static_state_that_would_survive_a_crash_is_rejected() => Assert.Contains(
        "static field s_count",
        Learner.Check(1, Learner.Compile(Learner.Edit(1, "bool IsIntact", "int s_count; static bool IsIntact"))).Failure?.Explanation);

    [Fact]
    public void Exception_that_nobody_awaits_is_named_as_the_cause_of_the_hang() => Assert.Contains(
        "The last exception was: InvalidOperationException: oops",
        Learner.Check(2, Learner.Compile(Learner.Edit(2, "_waiting = [];\n\n", "throw new InvalidOperationException(\"oops\");\n")))
            .Failure?.Explanation);

    private static void AssertPasses(ChapterResult result) => Assert.True(result.Failure is null, Learner.Describe(result));

    private static List<Type> AppendingAfter(string statement) =>
        Learner.Compile(Learner.Edit(1, "await disk.AppendAsync(name, Encoding", statement + "await disk.AppendAsync(name, Encoding"));

    private static List<Type> Mixed(int[] starters) =>
    [
        .. new Parts(Parts.Starter, starters.Contains).LearnerTypes,
        .. Parts.Solution.Except(new Parts(Parts.Solution, starters.Contains).LearnerTypes),
    ];

    private (int Code, string Output) Check(IReadOnlyList<Type> learner, params string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        var parsed = new Arguments([.. arguments, "--out", _out.Path], CheckCommand.Options);
        return (CheckCommand.Run(parsed, learner, output), output.ToString());
    }
}
