using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Tests;

/// <summary>Model-written mistakes in chapter 13.</summary>
public sealed class BufferChapterTests
{
    [Theory]
    [InlineData(Rules.Price, "clock.DelayAsync(policy.IntervalMs)", "clock.DelayAsync(policy.IntervalMs / 2)")]
    [InlineData(Rules.Price, "block.Full.SetResult();", "")]
    [InlineData(Rules.Price, "await slot;", "await previous;")]
    [InlineData(Rules.Price, "await previous;", "await previous; await RetryAsync(() => bucket.GetAsync(block.Key));")]
    [InlineData(Rules.Policy, "await slot;", "")]
    [InlineData(Rules.Policy, "Count == policy.BlockMessagesMax", "Count > policy.BlockMessagesMax")]
    [InlineData("W2", "await previous;", "await await Task.WhenAny(previous, clock.DelayAsync(150));")]
    [InlineData("W3", "await previous;", "")]
    [InlineData("W3", "?? await ClaimAsync(key, Fence)", "?? Fence")]
    [InlineData("W14", "value : await bucket.GetAsync(key)", "value : Fence")]
    [InlineData("S3", "_ = FreeAsync(uploaded, chunk, _records);", "")]
    [InlineData("S3", "await uploaded;", "")]
    [InlineData(Rules.Price, "_ = FreeAsync(", "await FreeAsync(")]
    [InlineData("W1", "uploaded.SkipLast(uploaded.Count % _chunkSize).ToList()", "new List<Message>()")]
    [InlineData("W14", "uploaded.SkipLast(uploaded.Count % _chunkSize)", "uploaded")]
    [InlineData("W1", "if (messages.Count < end)", "if (messages.Count <= end)")]
    public void Mistake_breaks_its_rule(string rule, string from, string to) =>
        Assert.Equal(rule, Runs.FirstFailure(13, from, to)?.Rule);

    [Fact]
    public void The_chapter_shows_the_bill_of_the_solution() => Assert.Contains(
        $"```text\n{Learner.Check(13, Parts.Solution, seed: 0).Figures}```",
        File.ReadAllText(Path.Combine(Learner.CourseFolder, "Chapters/13-price-of-a-log.md")));
}
