namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// Histories of one alias or user, written as "BEGIN-END VERB VALUE". A change is followed by ? if its outcome is unknown, and by ! if it
/// was rejected.
/// </summary>
public sealed class CatalogCheckerTests
{
    [Theory]
    [InlineData("0-1 set a; 2-3 found a; 4-5 set b; 6-7 found b; 6-7 denied a; 8-9 set none; 10-11 found none; 10-11 denied b")]
    [InlineData("0-1 set a; 2-9 set b; 3-4 found b; 5-6 found a; 7-8 denied b")]
    [InlineData("0-1 set a; 2-9 found a; 3-4 set b")]
    [InlineData("0-1 set a; 2-3 set b ?; 4-5 found b; 6-7 found a")]
    [InlineData("0-1 set a; 2-3 set b !; 4-5 found a; 4-5 denied b")]
    public void Permitted_history_is_accepted(string history) => Assert.Empty(CatalogChecker.Check(Parse(history)));

    [Theory]
    [InlineData("stale catalog", "0-1 set a; 2-3 set b; 4-5 found a")]
    [InlineData("stale catalog", "0-1 set a; 2-3 found none")]
    [InlineData("stale catalog", "0-1 set a; 2-3 set none; 4-5 found a")]
    [InlineData("stale catalog", "0-1 set a; 2-3 set b; 4-5 found a; 6-7 set a")]
    [InlineData("stale catalog", "0-1 set a; 2-3 set b; 4-5 set c ?; 6-7 found a")]
    [InlineData("valid login denied", "0-1 set a; 2-3 set b; 4-5 denied b")]
    [InlineData("valid login denied", "0-1 set a; 2-3 set none !; 4-5 denied a")]
    [InlineData("phantom change", "0-1 set a; 2-3 set b !; 4-5 found b")]
    [InlineData("unexpected error", "0-1 set a #")]
    public void Violation_is_reported_with_its_kind(string kind, string history) =>
        Assert.StartsWith($"{kind}: ", Assert.Single(CatalogChecker.Check(Parse(history))), StringComparison.Ordinal);

    private static IEnumerable<CatalogOperation> Parse(string history) =>
        from text in history.Split("; ")
        let words = text.Split(' ', '-')
        let verb = Enum.Parse<CatalogVerb>(words[2], ignoreCase: true)
        select new CatalogOperation("c", verb, "name", words[3] == "none" ? null : words[3], TimeSpan.FromSeconds(long.Parse(words[0])))
        {
            End = TimeSpan.FromSeconds(long.Parse(words[1])),
            Outcome = words[^1] switch { "?" => Outcome.Unknown, "!" => Outcome.Rejected, "#" => Outcome.Unexpected, _ => default },
        };
}
