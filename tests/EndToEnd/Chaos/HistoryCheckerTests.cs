namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// Histories of key 1, written as "BEGIN-END VERB VALUES". A write is followed by its version, and by ? if its outcome is unknown or ! if
/// it was rejected. A query is followed by the versions that it returned, and a count by its result.
/// </summary>
public sealed class HistoryCheckerTests
{
    [Theory]
    [InlineData("0-1 insert 1; 2-3 query 1; 4-5 upsert 2; 6-7 query 2; 6-7 count 1; 8-9 delete; 10-11 query; 10-11 count 0")]
    [InlineData("0-1 insert 1; 2-9 upsert 2; 3-4 query 1; 5-6 query 2")]
    [InlineData("0-1 insert 1; 2-9 upsert 2; 3-6 query 2; 4-5 query 1")]
    [InlineData("0-1 insert 1; 2-3 upsert 2 ?; 4-5 query 1; 6-7 query 2")]
    [InlineData("0-1 insert 1 ?; 2-3 query; 4-5 count 0; 6-7 count 1")]
    [InlineData("0-1 insert 1; 2-3 delete !; 4-5 query 1; 6-7 upsert 2; 8-9 query 2")]
    [InlineData("0-9 query; 1-2 insert 1; 3-4 delete; 5-8 upsert 2; 6-7 query 2")]
    public void Linearizable_history_is_accepted(string history) => Assert.Empty(HistoryChecker.Check(Parse(history)));

    [Theory]
    [InlineData("lost write", "0-1 insert 1; 2-3 query")]
    [InlineData("lost write", "0-1 insert 1; 2-3 upsert 2 ?; 4-5 query")]
    [InlineData("lost write", "0-1 insert 1; 2-3 delete !; 4-5 query")]
    [InlineData("stale read", "0-1 insert 1; 2-3 upsert 2; 4-5 query 1")]
    [InlineData("resurrected row", "0-1 insert 1; 2-3 delete; 4-5 query; 6-7 query 1")]
    [InlineData("flip back", "0-1 insert 1; 2-3 upsert 2 ?; 4-5 query 2; 6-7 query 1")]
    [InlineData("flip back", "0-1 insert 1; 2-3 delete ?; 4-5 query; 6-7 query 1")]
    [InlineData("flip back", "0-1 insert 1 ?; 2-20 query 1; 3-4 query 1; 6-7 query")]
    [InlineData("flip back", "0-9 insert 1; 2-3 query 1; 4-5 query")]
    [InlineData("phantom write", "0-1 insert 1 !; 2-3 query 1")]
    [InlineData("phantom write", "0-1 query 1; 2-3 insert 1")]
    [InlineData("phantom write", "0-1 query 7")]
    [InlineData("duplicate row", "0-1 insert 1; 2-3 query 1 1")]
    [InlineData("excess count", "0-1 insert 1; 2-3 count 2")]
    [InlineData("excess count", "0-1 insert 1; 2-3 delete; 4-5 count 1")]
    [InlineData("incomplete count", "0-1 insert 1; 2-3 count 0")]
    [InlineData("incomplete count", "0-1 insert 1 ?; 2-3 query 1; 4-5 count 0")]
    public void Violation_is_reported_with_its_kind(string kind, string history) =>
        Assert.StartsWith($"{kind}: ", Assert.Single(HistoryChecker.Check(Parse(history))), StringComparison.Ordinal);

    [Fact]
    public void Report_lists_the_operations_that_prove_the_violation() => Assert.Equal(
        """
        flip back: key 1: expected version 2, found version 1 in 6.000-7.000 s, c: Query [1..1] Succeeded
            0.000-1.000 s, c: Insert [1] = 1 Succeeded
            2.000-3.000 s, c: Upsert [1] = 2 Unknown
            4.000-5.000 s, c: Query [1..1] Succeeded
        """.ReplaceLineEndings("\n"),
        Assert.Single(HistoryChecker.Check(Parse("0-1 insert 1; 2-3 upsert 2 ?; 4-5 query 2; 6-7 query 1"))));

    [Theory]
    [InlineData("1-2 insert 1", "effect without its cause")]
    [InlineData("1-5 insert 1", null)]
    [InlineData("1-2 insert 1 ?", null)]
    public void Query_may_miss_a_write_only_if_it_saw_none_that_began_after_the_ack(string missed, string? violation)
    {
        var seen = Parse("3-4 insert 2").Single() with { Keys = [2] };
        var query = Parse("0-9 query").Single() with { Keys = [1, 2], Rows = [(2, 2)] };
        Assert.Equal(violation, HistoryChecker.Check([.. Parse(missed), seen, query]).SingleOrDefault()?.Split(':')[0]);
    }

    [Fact]
    public void Row_outside_the_filter_and_unexpected_error_are_reported()
    {
        var query = Parse("0-1 query").Single();
        var violations = HistoryChecker.Check([query with { Rows = [(2, 1)] }, query with { Outcome = Outcome.Unexpected }]);
        Assert.Equal(["unexpected error", "row outside the filter"], violations.Select(v => v.Split(':')[0]));
    }

    [Theory]
    [InlineData("0-1 insert 1 ?; 2-3 upsert 2")]
    [InlineData("0-3 insert 1; 1-2 upsert 2")]
    public void History_with_concurrent_writes_to_a_key_cannot_be_checked(string history) =>
        Assert.Throws<ArgumentException>(() => HistoryChecker.Check(Parse(history)));

    private static IEnumerable<Operation> Parse(string history) =>
        from text in history.Split("; ")
        let words = text.Split(' ', '-')
        let values = words.Skip(3).Where(word => char.IsDigit(word[0])).Select(long.Parse).ToList()
        let verb = Enum.Parse<Verb>(words[2], ignoreCase: true)
        select new Operation("c", verb, [1], values.FirstOrDefault(), TimeSpan.FromSeconds(long.Parse(words[0])))
        {
            End = TimeSpan.FromSeconds(long.Parse(words[1])),
            Outcome = words[^1] switch { "?" => Outcome.Unknown, "!" => Outcome.Rejected, _ => Outcome.Succeeded },
            Rows = [.. values.Select(version => (1L, version))],
            Count = values.FirstOrDefault(),
        };
}
