using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace MiniMilvus.Tidy;

public sealed class ReleaseTests
{
    private static readonly string s_version =
        XDocument.Parse(Repository.Read("Directory.Build.props")).Descendants("VersionPrefix").Single().Value;

    private static readonly string[] s_toolAssets = ["src/Host/obj/project.assets.json", "samples/Rag/obj/project.assets.json"];

    [Theory]
    [InlineData("deploy/helm/minimilvus/Chart.yaml", @"\nversion: (\S+)")]
    [InlineData("deploy/helm/minimilvus/Chart.yaml", @"\nappVersion: (\S+)")]
    [InlineData("CHANGELOG.md", @"\n## (\d\S+)")]
    public void Repeated_versions_match_the_build(string file, string pattern) =>
        Assert.Equal(s_version, Regex.Match(Repository.Read(file), pattern).Groups[1].Value);

    [Fact]
    public Task Workflows_pass_actionlint()
    {
        Tools.Require("actionlint");
        return RunAsync("actionlint", ["-shellcheck=", .. Repository.Files(".github/workflows", ".yml")]);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Package_versions_rise_with_each_commit_after_a_tagged_release()
    {
        Tools.Require("git");
        var folder = Directory.CreateTempSubdirectory();
        var targets = Path.Combine(folder.CreateSubdirectory("src").FullName, "Release.targets");
        try
        {
            File.Copy(Repository.Full("src/Release.targets"), targets);
            File.SetLastWriteTimeUtc(targets, new DateTime(2026, 1, 1, 0, 1, 0, DateTimeKind.Utc));
            Assert.Equal(new Version(1, 2, 3, 60), await VersionAsync());

            await GitAsync("init");
            await GitAsync("commit", "--allow-empty", "-m", "Release");
            await GitAsync("tag", "v1.2.3");
            var previous = await VersionAsync();
            Assert.Equal(new Version(1, 2, 3), previous);
            for (var i = 0; i < 2; i++)
            {
                await GitAsync("commit", "--allow-empty", "-m", "Change");
                var next = await VersionAsync();
                Assert.True(next > previous, $"{next} follows {previous}");
                previous = next;
            }
        }
        finally
        {
            // Git's objects are read-only, which prevents their deletion on Windows.
            Array.ForEach(folder.GetFiles("*", SearchOption.AllDirectories), file => file.IsReadOnly = false);
            folder.Delete(recursive: true);
        }

        Task GitAsync(params string[] arguments) => RunAsync("git", ["-C", folder.FullName, "-c", "user.name=Test",
            "-c", "user.email=test@example.com", "-c", "commit.gpgSign=false", "-c", "tag.gpgSign=false", .. arguments]);

        async Task<Version> VersionAsync() => Version.Parse(await RunAsync("dotnet",
            ["msbuild", targets, "-t:SetPackageVersion", "-p:VersionPrefix=1.2.3;PackageVersion=1.2.3", "-getProperty:PackageVersion"]));
    }

    [Fact]
    public void Notices_list_every_shipped_package_with_its_license()
    {
        Assert.SkipUnless(s_toolAssets.All(Repository.Has), "the tools have not been restored");
        var rows = Repository.Read("THIRD-PARTY-NOTICES.md").Split('\n');
        Repository.None(
            s_toolAssets.SelectMany(ShippedPackages)
                .Where(p => !rows.Any(row => row.Contains($"`{p.Id}`", StringComparison.Ordinal)
                    && (p.License is null || row.Contains($"| {p.License} |", StringComparison.Ordinal))))
                .Select(p => $"{p.Id}: {p.License ?? "see its license file"}"),
            "Add these packages to THIRD-PARTY-NOTICES.md:");
    }

    private static IEnumerable<(string Id, string? License)> ShippedPackages(string assetsFile)
    {
        var assets = JsonNode.Parse(Repository.Read(assetsFile))!;
        foreach (var (name, library) in assets["targets"]![0]!.AsObject())
        {
            if ((string?)library!["type"] == "package" && (library["runtime"] ?? library["runtimeTargets"]) is not null)
            {
                var folder = assets["packageFolders"]!.AsObject()
                    .Select(root => Path.Combine(root.Key, (string)assets["libraries"]![name]!["path"]!)).First(Directory.Exists);
                var license = XDocument.Load(Directory.GetFiles(folder, "*.nuspec").Single()).Descendants()
                    .SingleOrDefault(e => e.Name.LocalName == "license" && (string?)e.Attribute("type") == "expression");
                yield return (name.Split('/')[0], license?.Value);
            }
        }
    }

    private static async Task<string> RunAsync(string program, string[] arguments)
    {
        var (code, output) = await Repository.RunAsync(program, arguments);
        Assert.True(code == 0, output);
        return output;
    }
}
