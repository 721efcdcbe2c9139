using System.Text.RegularExpressions;

namespace MiniMilvus.EndToEnd;

/// <summary>All packages of this repository, made by one command.</summary>
public sealed class PackageFolder : IAsyncLifetime
{
    // A long test compiles natively, which takes several CPU minutes, while the clusters of other tests compete for the cores.
    private static readonly TimeSpan s_bound = TimeSpan.FromMinutes(Tools.IsLong ? 80 : 10);
    private static readonly (string Name, string Value)[] s_quiet = [("DOTNET_NOLOGO", "1"), ("DOTNET_CLI_TELEMETRY_OPTOUT", "1"),
        ("MSBUILDDISABLENODEREUSE", "1"), ("DOTNET_CLI_UI_LANGUAGE", "en")];
    private readonly DataFolder _folder = new();

    public static IReadOnlyList<string> Projects { get; } =
    [
        "Client", "Contracts", "Core", "Embedded", "Embedded.Core", "Embedded.Etcd", "Embedded.Geometry", "Embedded.Parquet", "Embedded.S3",
        "Host", "Languages", "Rag.Documents", "Storage", "Testing", "VectorData", "Woodpecker",
    ];

    public string Path => System.IO.Path.Combine(_folder.Path, "packages");

    /// <summary>The same for all.</summary>
    public string Version { get; private set; } = "";

    public async ValueTask InitializeAsync()
    {
        // This project's own build omits some packages. test.sh says when it has built the whole solution.
        var build = Environment.GetEnvironmentVariable("MINIMILVUS_PREBUILT") == "1" ? "--no-build" : "--disable-build-servers";
        await DotnetAsync(Tools.Root, "pack", "src/packages.slnf", "-c", "Release", build, $"-p:PackageOutputPath={Path}", "-v", "quiet");
        Version = Directory.GetFiles(Path, "*.nupkg")
            .Select(p => Regex.Match(System.IO.Path.GetFileName(p), @"\b\d+\.\d+\.\d+[\w.-]*(?=\.nupkg)").Value).Distinct().Single();
    }

    public ValueTask DisposeAsync()
    {
        _folder.Dispose();
        return ValueTask.CompletedTask;
    }

    public static async Task<string> DotnetAsync(string folder, params string[] arguments)
    {
        var (code, output) = await Tools.RunAsync(s_bound, "dotnet", arguments, folder, s_quiet);
        Assert.True(code == 0, $"dotnet {string.Join(' ', arguments)}: {output}");
        return output;
    }
}
