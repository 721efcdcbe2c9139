namespace MiniMilvus.EndToEnd;

/// <summary>The tutorial, the tour and the recipes of the manual, against a server process.</summary>
public sealed class ManualTests
{
    private const string Tutorial = "docs/tutorial.md", Programs = "samples/Tutorial/README.md";

    [Fact]
    public async Task Tutorial_runs_as_printed_with_curl()
    {
        Tools.Require("sh", "curl");
        await using var shell = new ManualShell();
        await shell.RunAsync(ManualShell.Blocks(Tutorial));
    }

    [Fact]
    public async Task Tutorial_runs_as_printed_in_Node()
    {
        Tools.RequireNodeSdk();
        await using var shell = new ManualShell();
        File.Copy(Path.Combine(Tools.Root, "samples/Tutorial/tutorial.mjs"), Path.Combine(shell.Folder, "tutorial.mjs"));
        var modules = Path.Combine(Tools.Root, "tests/EndToEnd/node/node_modules");
        Directory.CreateSymbolicLink(Path.Combine(shell.Folder, "node_modules"), modules);
        await RunAcrossKillAsync(shell, Blocks(Programs, "node "));
    }

    [Fact]
    public async Task Tutorial_runs_as_printed_in_CSharp()
    {
        Tools.Require("sh");
        const string Run = "dotnet run -c Release --project samples/Tutorial";
        var built = ServerProcess.Assembly.Replace("src/Host", "samples/Tutorial").Replace("minimilvus.dll", "MiniMilvus.Tutorial.dll");
        await using var shell = new ManualShell();
        await RunAcrossKillAsync(shell, Blocks(Programs, Run).ConvertAll(block => block.Replace(Run, $"dotnet \"{built}\"")));
    }

    [Fact]
    public async Task Tour_of_one_row_runs_as_printed()
    {
        Tools.Require("sh", "curl");
        await using var shell = new ManualShell();
        await shell.RunAsync(ManualShell.Blocks("docs/tour/0-one-row.md"));
    }

    [Fact]
    public async Task Tour_of_a_restart_runs_as_printed()
    {
        Tools.Require("sh", "curl");
        await using var shell = new ManualShell();
        await shell.RunAsync(ManualShell.Blocks("docs/tour/7-restart.md"));
    }

    [Fact]
    public async Task Recipes_run_as_printed()
    {
        Tools.Require("sh", "curl");
        // The first page starts the server.
        string[] pages = ["operating/configuration", "full-text-search", "operating/tenants", "api"];
        await using var shell = new ManualShell();
        await shell.RunAsync(ManualShell.Functions);
        await shell.RunAsync(pages.SelectMany(page => ManualShell.Blocks($"docs/{page}.md")));
    }

    private static Task RunAcrossKillAsync(ManualShell shell, List<string> runs)
    {
        Assert.Equal(2, runs.Count);
        var starts = Blocks(Tutorial, "minimilvus run");
        return shell.RunAsync(starts[0], runs[0], Assert.Single(Blocks(Tutorial, "kill -9")), starts[1], runs[1]);
    }

    private static List<string> Blocks(string page, string prefix) =>
        ManualShell.Blocks(page).FindAll(block => block.StartsWith(prefix, StringComparison.Ordinal));
}
