using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// Histories of key 1, written as "BEGIN-END VERB VALUES". A write is followed by its version, and by ? if its outcome is unknown or ! if
/// it was rejected. A query is followed by the versions that it returned, and a count by its result. A read is Strong unless it names a
/// level. "@p" names the proxy process, "other" another client, and "rest" the protocol.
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

    [Theory]
    [InlineData(null, "0-1 insert 1; 2-3 query 1; 90-91 query eventually; 90-91 count 0 eventually")]
    [InlineData(null, "0-1 insert 1; 2-3 query 1 eventually @p; 4-5 query eventually @p")]
    [InlineData("phantom write", "0-1 insert 1 !; 2-3 query 1 eventually")]
    [InlineData("excess count", "0-1 insert 1; 2-3 count 2 eventually")]
    [InlineData("flip back", "0-1 insert 1 ?; 2-3 query 1 eventually @p; 4-5 query @q")]
    [InlineData(null, "0-1 insert 1; 6-20 query bounded; 6-20 count 0 bounded")]
    [InlineData("lost write", "0-1 insert 1; 7-8 query bounded")]
    [InlineData("incomplete count", "0-1 insert 1; 7-8 count 0 bounded")]
    [InlineData("stale read", "0-1 insert 1; 2-3 upsert 2; 8-9 upsert 3; 10-11 query 1 bounded")]
    [InlineData("flip back", "0-1 insert 1; 2-3 query 1 eventually @p; 4-5 query bounded @p")]
    [InlineData("flip back", "0-1 insert 1; 2-3 query 1 @q; 2-4 query 1 @p; 5-6 query bounded @p")]
    [InlineData(null, "0-1 insert 1; 2-3 query 1 @p; 4-5 query bounded @q")]
    [InlineData(null, "0-1 insert 1; 2-3 query 1; 4-5 query bounded")]
    [InlineData(null, "0-1 insert 1; 2-5 query 1 @p; 4-6 query bounded @p")]
    [InlineData("lost write", "0-1 insert 1; 2-3 query session")]
    [InlineData("resurrected row", "0-1 insert 1; 2-3 delete; 4-5 query 1 session")]
    [InlineData(null, "0-1 insert 1; 2-3 upsert 2 ?; 4-5 query 1 session")]
    [InlineData(null, "0-1 insert 1; 2-3 upsert 2 other; 4-5 query 2; 6-7 query 1 session")]
    [InlineData("stale read", "0-1 insert 1; 2-3 upsert 2 other; 4-5 query 1 session rest")]
    public void Read_is_held_to_the_promise_of_its_level(string? violation, string history) =>
        Assert.Equal(violation, KindOf(Parse(history)));

    [Theory]
    [InlineData("0-1 insert 1 other", "lost write")]
    [InlineData("0-3 insert 1 other", null)]
    public void Session_read_sees_writes_that_were_acknowledged_before_its_own_began(string missed, string? violation) => Assert.Equal(
        violation, KindOf([.. Parse($"{missed}; 4-5 query session"), Parse("2-3 insert 2").Single() with { Keys = [2] }]));

    [Theory]
    [InlineData(true, "partial write")]
    [InlineData(false, null)]
    public void Query_sees_all_rows_of_a_write_or_none_on_each_shard(bool isSameShard, string? violation)
    {
        long other = Enumerable.Range(2, 100).First(key => HistoryChecker.ShardOf(key) == HistoryChecker.ShardOf(1) == isSameShard);
        Assert.Equal(violation, KindOf(Parse("0-1 insert 1; 2-3 query 1 eventually").Select(o => o with { Keys = [1, other] })));
    }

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
    [InlineData("1-2 insert 1", "0-9 query", "effect without its cause")]
    [InlineData("1-2 insert 1", "8-9 query eventually", "effect without its cause")]
    [InlineData("1-5 insert 1", "0-9 query", null)]
    [InlineData("1-2 insert 1 ?", "0-9 query", null)]
    public void Query_may_miss_a_write_only_if_it_saw_none_that_began_after_the_ack(string missed, string read, string? violation)
    {
        var seen = Parse("3-4 insert 2").Single() with { Keys = [2] };
        var query = Parse(read).Single() with { Keys = [1, 2], Rows = [(2, 2)] };
        Assert.Equal(violation, KindOf([.. Parse(missed), seen, query]));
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

    private static string? KindOf(IEnumerable<Operation> history) => HistoryChecker.Check(history).SingleOrDefault()?.Split(':')[0];

    private static IEnumerable<Operation> Parse(string history) =>
        from text in history.Split("; ")
        let words = text.Split(' ', '-')
        let values = words.Skip(3).Where(word => char.IsDigit(word[0])).Select(long.Parse).ToList()
        let verb = Enum.Parse<Verb>(words[2], ignoreCase: true)
        let client = words.Contains("other") ? "other" : "c"
        select new Operation(client, verb, [1], values.FirstOrDefault(), TimeSpan.FromSeconds(long.Parse(words[0])))
        {
            End = TimeSpan.FromSeconds(long.Parse(words[1])),
            Outcome = words[^1] switch { "?" => Outcome.Unknown, "!" => Outcome.Rejected, _ => Outcome.Succeeded },
            Rows = [.. values.Select(version => (1L, version))],
            Count = values.FirstOrDefault(),
            Level = words.Contains("session") ? ConsistencyLevel.Session
                : words.Contains("bounded") ? ConsistencyLevel.BoundedStaleness
                : words.Contains("eventually") ? ConsistencyLevel.Eventually
                : ConsistencyLevel.Strong,
            UsesRest = words.Contains("rest"),
            Process = words.FirstOrDefault(word => word[0] == '@'),
        };
}
