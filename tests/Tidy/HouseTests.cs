using System.Text.Json;

namespace MiniMilvus.Tidy;

/// <summary>What a visitor expects at the front door.</summary>
public sealed class HouseTests
{
    [Fact]
    public async Task The_compose_file_is_valid()
    {
        Tools.Require("docker-compose");
        var (code, output) = await Repository.RunAsync("docker-compose", "-f", "docker-compose.yml", "config", "-q");
        Assert.True(code == 0, output);
    }

    [Fact]
    public void The_compose_file_names_no_project()
        => Assert.DoesNotContain(
            Repository.Read("docker-compose.yml").Split('\n'), line => line.StartsWith("name:", StringComparison.Ordinal));

    /// <summary>
    /// So that MINIMILVUS_TEST_DIR has every suite that uses a disk work there. The others use none, or write a file that is not under
    /// test.
    /// </summary>
    [Fact]
    public void One_place_decides_where_tests_keep_their_files()
    {
        string[] allowed =
        [
            "tests/Compatibility/Released/", "tests/Support/TemporaryFolder.cs", "tests/EndToEnd/Support/ServerProcess.cs",
            "tests/Rag.Tests/",
            "tests/Simulation/Console/", "tests/Tidy/",
        ];
        Repository.None(
            Repository.Sources("tests").Where(p => !allowed.Any(a => p.StartsWith(a, StringComparison.Ordinal)))
                .Where(
                    p => Repository.Read(p) is var text
                        && (text.Contains("GetTempPath", StringComparison.Ordinal)
                            || text.Contains("CreateTempSubdirectory", StringComparison.Ordinal))),
            "These make a folder of their own; take a TemporaryFolder:");
    }

    [Fact]
    public void The_lock_file_of_the_node_tests_names_no_registry()
    {
        using var json = JsonDocument.Parse(Repository.Read("tests/EndToEnd/node/package-lock.json"));
        var packages = json.RootElement.GetProperty("packages").EnumerateObject().ToList();
        Assert.NotEmpty(packages);
        Repository.None(
            packages.Where(p => p.Value.TryGetProperty("resolved", out _)).Select(p => p.Name), "These name where they were downloaded:");
        Repository.None(packages.Where(p => p.Name.Length > 0 && !p.Value.TryGetProperty("integrity", out _)).Select(p => p.Name),
            "These carry no checksum:");
    }
}
