using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Tests;

/// <summary>Model-written mistakes in chapter 14.</summary>
public sealed class DatabaseChapterTests
{
    [Theory]
    [InlineData("T4", "log.Follow(_position,", "log.Follow(0,")]
    [InlineData("Q1", "safeTime.WaitAsync(oracle.Next())", "safeTime.WaitAsync(0)")]
    [InlineData("Q6", "await Task.WhenAny(caughtUp, clock.DelayAsync(RetryMs));", "await caughtUp;")]
    [InlineData("W1", "=> log.WriteAsync(change);", "=> Task.WhenAny(log.WriteAsync(change), Task.FromResult(1L)).Unwrap();")]
    [InlineData("W13", "public Task<long> WriteAsync(Change change) => log.WriteAsync(change);",
        "public async Task<long> WriteAsync(Change c) { var t = 0L; "
        + "await RetryAsync(async () => t = await log.WriteAsync(c)); return t; }")]
    [InlineData("S3", "_unsealed -= sealing;", "_unsealed = 0;")]
    [InlineData("S3", "_unsealed -= sealing;", "_unsealed = 0;", "var sealing", "await clock.DelayAsync(400); var sealing")]
    [InlineData("S3", "_maintain.Ring();", "await MaintainAsync();", "_ = LoopAsync(_maintain, MaintainAsync);", "")]
    [InlineData("Q8", "await dataNode.CompactAsync();\n        _handOff.Ring();", "await dataNode.CompactAsync();")]
    [InlineData("F4", "await dataNode.CollectGarbageAsync();", "")]
    [InlineData(Rules.Compaction, "await dataNode.CompactAsync();", "")]
    [InlineData(Rules.Index, "await dataNode.IndexAsync();", "")]
    [InlineData(Rules.Contract, "limit, _position)", "limit, long.MaxValue - 1)")]
    [InlineData(Rules.Contract, "(_handOff, HandOffAsync)", "(_handOff, () => Task.FromResult(HandOffAsync()))")]
    [InlineData(Rules.Contract, "var caughtUp = ", "var guarantee = oracle.Next(); var caughtUp = ",
        "Task.WhenAny(caughtUp, clock.DelayAsync(RetryMs))", "clock.DelayAsync(100)", "limit, _position)", "limit, guarantee)")]
    [InlineData(Rules.Availability, "await clock.DelayAsync(RetryMs);", "await clock.DelayAsync(4_000);")]
    [InlineData(Rules.Price, "await alarm.WaitAsync();", "await Task.WhenAny(alarm.WaitAsync(), clock.DelayAsync(600_000));")]
    [InlineData(Rules.Availability, "await RetryAsync(queryNode.HandOffAsync);", "await queryNode.HandOffAsync();")]
    [InlineData(Rules.Background, "await clock.DelayAsync(0);", "")]
    [InlineData(Rules.Background, "HandOffAsync();\n        _indexTail.Ring();", "HandOffAsync();")]
    [InlineData(Rules.Price, "_unsealed >= policy.ChangesMax", "_unsealed > 0")]
    [InlineData(Rules.Price, "await alarm.WaitAsync();", "await clock.DelayAsync(200);")]
    public void Mistake_breaks_its_rule(string rule, params string[] replacements) =>
        Assert.Equal(rule, Runs.FirstFailure(14, replacements)?.Rule);
}
