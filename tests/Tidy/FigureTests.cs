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
    public void Both_figures_of_each_row_of_the_readme_are_in_the_manual()
    {
        var manual = s_page + Repository.Read("docs/experiments.md");
        var rows = s_readme.Split("<!--headline:readme-->\n")[1].Split("\n\n")[0].Split('\n')[2..];
        Assert.NotEmpty(rows);
        Assert.All(rows.SelectMany(row => row.Split('|')[2..4]), cell =>
            Assert.Matches($@"[|:] {Regex.Escape(Assert.Single(Regex.Matches(cell, @"\d+([.,]\d+)*")).Value)} ", manual));
    }
}
