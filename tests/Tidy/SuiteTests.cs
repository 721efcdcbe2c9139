namespace MiniMilvus.Tidy;

/// <summary>The division into tiers and slices must not lose a test.</summary>
public sealed class SuiteTests
{
    private static readonly string[] s_rows = [.. File.ReadLines(Repository.Full("tests/suites.txt")).Where(row => !row.StartsWith('#'))];

    [Fact]
    public void Every_test_project_and_script_has_one_row() => Assert.Equal(
        Repository.Files("tests", ".csproj").Where(project => Repository.Read(project).Contains("<IsTestProject>true"))
            .Select(project => project.Split('/')[1]).Concat(["Arm", "Mutations", "Native", "Spec", "dotnet-test"]).Order(),
        s_rows.Select(row => row.Split(' ')[0]).Order());

    [Fact]
    public void Every_row_has_a_budget_and_a_slice() => Assert.All(s_rows, row => Assert.Matches(@"^\S+ +\d+ +[1-9]\d*$", row));

    [Fact]
    public void Shares_contain_each_case_once_whatever_the_order_of_discovery() => Assert.Equal(
        ["adg", "be", "cf"],
        new[] { "gfedcba", "abcdefg", "cagebfd" }
            .Select((cases, i) => string.Concat(SuiteFramework.Share(cases, c => $"{c}", $"{i + 1}/3"))));
}
