using System.Runtime.InteropServices;
using MiniMilvus.Launcher;

namespace MiniMilvus.Rag.Tests;

/// <summary>Real processes under the official TypeScript client. The scenarios are in tests/EndToEnd/node/mcp.mjs.</summary>
public sealed class McpTests : IDisposable
{
    private static readonly string[] s_sample = ["dotnet", Path.Combine(AppContext.BaseDirectory, "MiniMilvus.Rag.dll")];
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    public Task Agents_share_a_store_over_stdio_and_HTTP_and_survive_its_owner()
    {
        Tools.RequireNodeSdk();
        return RunScenarioAsync("shared", s_sample);
    }

    [Fact(Explicit = true)]
    public Task Agents_on_two_collections_survive_repeated_failovers()
    {
        Tools.RequireNodeSdk();
        return RunScenarioAsync("failovers", s_sample);
    }

    [Fact(Explicit = true)]
    public Task Data_folders_that_start_together_on_one_port_stay_separate()
    {
        Tools.RequireNodeSdk();
        return RunScenarioAsync("separate", s_sample);
    }

    [Fact(Explicit = true)]
    public async Task The_installed_tool_finds_the_users_store_from_any_folder()
    {
        Tools.RequireNodeSdk();
        var tools = Path.Combine(_folder.Path, "tools");
        await RunAsync("dotnet", "pack", Path.Combine(Tools.Root, "samples/Rag"), "-c", "Release", "--no-build", "-o", "packages");
        await RunAsync("dotnet", "tool", "install", "MiniMilvus.Rag", "--tool-path", tools, "--source", "packages");

        var folders = Directory.GetDirectories(tools, "*", SearchOption.AllDirectories).Select(Path.GetFileName).ToList();
        Assert.Contains(RuntimeInformation.RuntimeIdentifier, folders);
        Assert.DoesNotContain(folders, name => name is "android" or "ios" or "win-x86");
        await RunScenarioAsync("installed", [Path.Combine(tools, "minimilvus-rag")]);
    }

    private Task RunScenarioAsync(string name, string[] command) => RunAsync(
        "node",
        [Path.Combine(Tools.Root, "tests/EndToEnd/node/mcp.mjs"), name, $"{ReservedPorts.Take()}", $"{ReservedPorts.Take()}", .. command]);

    private async Task RunAsync(string program, params string[] arguments)
    {
        var (code, output) = await Tools.RunAsync(
            TimeSpan.FromMinutes(5), program, arguments, _folder.Path, ("MSBUILDDISABLENODEREUSE", "1"));
        Assert.True(code == 0, output);
    }
}
