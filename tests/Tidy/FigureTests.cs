using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace MiniMilvus.Tidy;

/// <summary>The benchmark page cites its runs, and the README repeats only figures of the manual.</summary>
public sealed class FigureTests
{
    private static readonly string s_page = Repository.Read("docs/benchmarks.md"), s_readme = Repository.Read("README.md");

    [Fact]
    public void Every_stored_run_is_cited() =>
        Assert.All(Repository.Files("benchmarks/results", ".jsonl"), file => Assert.Contains($"(../{file})", s_page));

    [Fact]
    public void Page_names_the_commit_of_the_stored_headline_run()
    {
        var header = JsonNode.Parse(Repository.Read("benchmarks/results/headline.jsonl").Split('\n')[0])!;
        Assert.Contains($"Commit {header["commit"]},", s_page);
    }

    [Fact]
    public void Readme_has_at_most_six_rows_and_their_figures_are_on_the_page()
    {
        var rows = s_readme.Split("<!--headline:readme-->\n")[1].Split("\n\n")[0].Split('\n')[2..];
        Assert.InRange(rows.Length, 1, 6);
        Assert.All(rows[..2], AssertFiguresAreInLinkedSection);
        Assert.All(rows[2..], row =>
        {
            var pairs = Regex.Matches(row, @"\((\S+) against (\S+) ").Select(pair => (A: pair.Groups[1], B: pair.Groups[2])).ToList();
            Assert.NotEmpty(pairs);
            Assert.All(pairs, p => Assert.Matches($@"\| ({p.A} [^|]+\|[^|]+: {p.B}|{p.B} [^|]+\|[^|]+: {p.A}) \|", s_page));
        });
    }

    private static void AssertFiguresAreInLinkedSection(string row)
    {
        var link = Regex.Match(row, @"\]\((\S+)#(\S+)\)").Groups;
        var section = Repository.Read(link[1].Value).Split("\n## ")
            .Single(text => text.StartsWith(link[2].Value.Replace('-', ' '), StringComparison.OrdinalIgnoreCase));
        var figures = Regex.Matches(row.Split('|')[3], @" \d+([.,]\d+)*");
        Assert.NotEmpty(figures);
        Assert.All(figures, figure => Assert.Contains($"|{figure} ", section));
    }
}
