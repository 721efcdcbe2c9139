using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Tests;

public sealed class GradingTests
{
    /// <param name="failures">Each is a chapter whose check fails, followed by the learner's chapters that together cause it.</param>
    [Theory]
    [InlineData("33 43 53", "3")]
    [InlineData("53 63 73 83", "3")]
    [InlineData("52 53 66", "236")]
    [InlineData("53 55 63", "35")]
    [InlineData("535", "5")]
    public void Mistake_costs_only_the_chapter_that_contains_it(string failures, string charged)
    {
        var cases = failures.Split(' ').Select(digits => digits.Select(digit => digit - '0').ToArray());
        var grader = new Grader((chapter, isLearners) =>
            new(chapter, 1, cases.Any(c => c[0] == chapter.Number && c.Skip(1).All(isLearners)) ? new("W1", "") : null, null));
        Assert.Equal(charged, string.Concat(grader.GradeAll(Chapter.All).Where(r => r.Failure is not null).Select(r => r.Chapter.Number)));
    }

    [Fact]
    public void Private_seeds_run_after_the_public_ones()
    {
        var chapter = new RecordingChapter([]);
        var seeds = new Arguments(["all", "--seeds", "2147483646-2147483647"], CheckCommand.Options).ExtraSeeds;
        Assert.Null(new ChapterCheck(chapter, new([], _ => false)) { ExtraSeeds = seeds }.Run(null).Failure);
        Assert.Equal([0, 1, int.MaxValue - 1, int.MaxValue], chapter.Played.Distinct());
    }

    private sealed record RecordingChapter(List<int> Played) : Chapter(1, "", [])
    {
        public override int Seeds => 1;

        public override List<Step> Schedule(int seed)
        {
            Played.Add(seed);
            return Get(1).Schedule(seed);
        }

        public override Simulation CreateWorld(RunOptions options) => Get(1).CreateWorld(options);
    }
}
