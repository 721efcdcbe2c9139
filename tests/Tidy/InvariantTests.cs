using System.Text.RegularExpressions;

namespace MiniMilvus.Tidy;

/// <summary>docs/invariants.md defines every rule that code and documents cite, and a rule that is built has a test.</summary>
public sealed partial class InvariantTests
{
    private const string Page = "docs/invariants.md";
    private const string Open = "*Not built yet*";

    private static Dictionary<string, string> Rules =>
        Rule().Matches(Repository.Read(Page)).ToDictionary(m => m.Groups["code"].Value, m => m.Groups["text"].Value);

    private static IEnumerable<string> SimulationChecks =>
        from path in Repository.Sources("tests/Simulation")
        from line in File.ReadLines(Repository.Full(path))
        from Match name in Violation().Matches(line[..^Comment(line).Length])
        from Match code in Code().Matches(name.Groups["codes"].Value)
        select code.Value;

    [Fact]
    public void Every_rule_that_is_cited_is_defined()
    {
        var rules = Rules;
        Assert.NotEmpty(rules);
        Repository.None(
            from path in Repository.Sources("src").Concat(Repository.Files("", ".md"))
            from line in File.ReadLines(Repository.Full(path)).Select((text, i) => (Text: text, Number: i + 1))
            from Match match in Code().Matches(path.EndsWith(".cs", StringComparison.Ordinal) ? Comment(line.Text) : line.Text)
            where !rules.ContainsKey(match.Value)
            select $"{path}:{line.Number}: {match.Value}",
            $"Cited, and not defined in {Page}:");
    }

    [Fact]
    public void Every_rule_has_a_test_or_is_marked_as_not_built()
    {
        var tests = Repository.Sources("tests").Select(Repository.Read).ToList();
        var claims = Repository.Files("tests/Mutations", ".patch").SelectMany(p => File.ReadLines(Repository.Full(p)))
            .Where(line => line.StartsWith("# claim:", StringComparison.Ordinal));
        Repository.None(
            Rules.Where(r => !r.Value.StartsWith(Open, StringComparison.Ordinal) && !TestName().IsMatch(r.Value)
                    && !r.Value.Contains(".golden)", StringComparison.Ordinal)).Select(r => r.Key)
                .Except(SimulationChecks).Except(claims.SelectMany(line => Code().Matches(line)).Select(m => m.Value)),
            $"No mutation or simulation checks these, and {Page} neither names a test or a golden script nor says '{Open}':");
        Repository.None(
            Rules.Values.SelectMany(text => TestName().Matches(text))
                .Where(m => !tests.Exists(text => Declares(text, m.Groups["class"].Value, m.Groups["method"].Value))).Select(m => m.Value),
            $"{Page} names these tests, and they are not there:");
    }

    [Theory]
    [InlineData(Page, "injected faults and checks")]
    [InlineData("tests/Simulation/README.md", "Checked, by the names of the violations:")]
    public void The_pages_list_what_the_simulation_checks(string page, string start)
    {
        var line = Repository.Read(page).Split('\n').Single(l => l.Contains(start, StringComparison.Ordinal));
        line = line[line.IndexOf(start, StringComparison.Ordinal)..];
        var listed = Code().Matches(line[..line.IndexOf('.', StringComparison.Ordinal)]).Select(m => m.Value);
        Assert.Equal(SimulationChecks.Distinct().Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
    }

    private static string Comment(string line) => line.IndexOf("//", StringComparison.Ordinal) is >= 0 and var at ? line[at..] : "";

    private static bool Declares(string text, string type, string method) =>
        text.Contains($"class {type}", StringComparison.Ordinal) && text.Contains($" {method}(", StringComparison.Ordinal);

    [GeneratedRegex(@"^- \*\*(?<code>[WTSQFCD]\d+)\*\* (?<text>.+(?:\n  .+)*)$", RegexOptions.Multiline)]
    private static partial Regex Rule();

    [GeneratedRegex(@"\b[WTSQFCD]\d{1,2}\b")]
    private static partial Regex Code();

    [GeneratedRegex(@"""\[?(?<codes>[WTSQFCD]\d+(?:, [WTSQFCD]\d+)*) [a-z]")]
    private static partial Regex Violation();

    [GeneratedRegex(@"`(?<class>\w+Tests)\.(?<method>\w+)`")]
    private static partial Regex TestName();
}
