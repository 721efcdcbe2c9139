using System.Text.Json.Nodes;

namespace MiniMilvus.Tidy;

/// <summary>The benchmark page cites its runs, and the README repeats only rows of that page.</summary>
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
    public void Readme_repeats_rows_of_the_page() =>
        Assert.All(s_readme.Split("<!--headline:readme-->\n")[1].Split("\n\n")[0].Split('\n'), row => Assert.Contains(row, s_page));
}
