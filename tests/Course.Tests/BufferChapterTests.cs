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
    [InlineData("W14", "value : await bucket.GetAsync(key)", "value : value == Fence ? await bucket.GetAsync(key) : Fence")]
    [InlineData("S3", "_ = FreeAsync(uploaded, chunk, _records);", "")]
    [InlineData("S3", "await uploaded;", "")]
    [InlineData(Rules.Price, "_ = FreeAsync(", "await FreeAsync(")]
    [InlineData("W1", "uploaded.SkipLast(uploaded.Count % _chunkSize).ToList()", "new List<Message>()")]
    [InlineData("W14", "uploaded.SkipLast(uploaded.Count % _chunkSize)", "uploaded")]
    [InlineData("W1", "if (messages.Count < end)", "if (messages.Count <= end)")]
    [InlineData("S3", "_chunkSize = policy.BlockMessagesMax", "_chunkSize = 3 * policy.BlockMessagesMax")]
    [InlineData("W3", "RetryAsync(async () => await bucket.PutIfAbsentAsync(key, value) ? value : await bucket.GetAsync(key));",
        "RetryAsync(async () => { if (await bucket.PutIfAbsentAsync(key, value)) return value; "
        + "try { return await bucket.GetAsync(key); } catch (IOException) when (value != Fence) { return value; } });")]
    [InlineData("W1", "messages.AddRange((await stores", "try { messages.AddRange((await stores",
        "if (messages.Count < end)", "} catch (IOException) { return [.. uploaded, .. messages.Skip(uploaded.Count)]; } "
        + "if (messages.Count < end)")]
    public void Mistake_breaks_its_rule(string rule, params string[] replacements) =>
        Assert.Equal(rule, Runs.FirstFailure(13, replacements)?.Rule);

    [Fact]
    public void Object_names_need_a_separator() => Assert.NotNull(
        Runs.FirstFailure(13, ["{segment}/{_blocks++}", "{segment}{_blocks++}", "{segment}/{number}", "{segment}{number}"]));

    /// <summary>On this seed, the load ends before the last block is full.</summary>
    [Fact]
    public void Blocks_may_be_cut_by_a_periodic_timer()
    {
        var ticking = Learner.Edit(13, "clock.DelayAsync(policy.IntervalMs)", "_tick?.IsCompleted == false ? _tick : _tick = "
            + "clock.DelayAsync(policy.IntervalMs)", "private int _blocks;", "private int _blocks; private Task? _tick;");
        Assert.Empty(Runs.Failures(13, Learner.Compile(ticking), [0, 481_560]));
    }

    [Fact]
    public void The_chapter_shows_the_bill_of_the_solution() => Assert.Contains(
        $"```text\n{Learner.Check(13, Parts.Solution, seed: 0).Figures}```",
        File.ReadAllText(Path.Combine(Learner.CourseFolder, "Chapters/13-price-of-a-log.md")));
}
