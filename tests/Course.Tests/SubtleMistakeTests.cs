using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Tests;

/// <summary>The patches in Mistakes/ show only under long stalls, reordering, interrupted recovery, outages or unusual input.</summary>
public sealed class SubtleMistakeTests(ITestOutputHelper output)
{
    public static TheoryData<string, string> Patches => new()
    {
        { "ch1-looks-only-at-the-next-record", "W16" },
        { "ch1-rewrites-the-file-in-recovery", "W1" },
        { "ch1-truncates-an-intact-file", "W16" },
        { "ch1-truncates-before-reporting-damage", "W16" },
        { "ch2-catches-only-ioexception", "W13" },
        { "ch3-drops-rows-at-equal-distance", "Q1" },
        { "ch3-ignores-the-start-position", "T4" },
        { "ch4-sleeps-instead-of-waiting", "Q1" },
        { "ch5-never-seals", "Q8" },
        { "ch5-skips-a-failed-download", "Q8" },
        { "ch6-deletes-nothing", "S3" },
        { "ch6-grace-period-instead-of-order", "W3" },
        { "ch6-looks-for-fence-during-write", "W3" },
        { "ch7-acknowledges-after-five-timeouts", "W1" },
        { "ch8-delete-needs-all-three", "availability" },
        { "ch8-repair-waits-for-one-store", "W6" },
        { "ch9-one-step-per-upper-layer", "distances" },
        { "ch11-commit-gives-up-after-five-conflicts", "index" },
        { "ch12-drops-late-answers", "availability" },
    };

    [Theory]
    [MemberData(nameof(Patches))]
    public void Mistake_fails_its_own_chapter(string patch, string rule)
    {
        var result = Learner.Check(ChapterOf(patch), Apply(patch));
        output.WriteLine(Learner.Describe(result));
        Assert.Equal(rule, result.Failure?.Rule);
    }

    /// <summary>If one seed in 40 finds a mistake, a range of 300 seeds misses it once in 2,000 times.</summary>
    [Theory(Explicit = true)]
    [MemberData(nameof(Patches))]
    public void Mistake_is_found_in_any_range_of_seeds(string patch, string rule)
    {
        const int Seeds = 1_200;
        var rules = Runs.Failures(ChapterOf(patch), Apply(patch), Enumerable.Range(1_000_000, Seeds)).Select(f => f.Failure.Rule).ToList();
        output.WriteLine(string.Join(", ", rules.CountBy(found => found)));
        Assert.InRange(rules.Count(found => found == rule), Seeds / 40, Seeds);
    }

    private static int ChapterOf(string patch) => int.Parse(patch[2..patch.IndexOf('-')]);

    private static List<Type> Apply(string patch)
    {
        var hunks = File.ReadAllText(Path.Combine(Runs.TestFolder, "Mistakes", $"{patch}.patch")).TrimEnd('\n').Split("\n@@").Skip(1);
        return Learner.Compile(
            Learner.Edit(ChapterOf(patch), [.. hunks.SelectMany(hunk => new[] { Without('+', hunk), Without('-', hunk) })]));

        static string Without(char sign, string hunk) =>
            string.Join('\n', hunk.Split('\n').Skip(1).Where(line => line[0] != sign).Select(line => line[1..]));
    }
}
