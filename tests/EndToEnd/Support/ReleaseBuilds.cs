using System.Collections.Concurrent;

namespace MiniMilvus.EndToEnd;

/// <summary>Programs of earlier releases, each built once from the repository's history.</summary>
public sealed class ReleaseBuilds : ITestCondition, IDisposable
{
    /// <summary>Release 0.8.0.</summary>
    public const string Previous = "69bf1e6b";

    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly ConcurrentDictionary<(string Release, string Project), Task<string>> _builds = new();

    /// <summary>A shallow clone or a source archive lacks the commit.</summary>
    public static string? SkipReason => Tools.SkipReason("git", "tar")
        ?? (Tools.RunAsync(TimeSpan.FromMinutes(1), "git", ["cat-file", "-e", Previous]).GetAwaiter().GetResult().Code == 0
            ? null
            : $"not applicable: this checkout lacks commit {Previous} (git fetch --unshallow gets it)");

    /// <summary>MINIMILVUS_RELEASE_69bf1e6b, for example, may name the folder of an existing build.</summary>
    public async Task<string> ServerAsync(string release) => Path.Combine(
        Environment.GetEnvironmentVariable($"MINIMILVUS_RELEASE_{release}") ?? await _builds.GetOrAdd((release, "src/Host"), BuildAsync),
        "minimilvus.dll");

    public async Task<string> RagSampleAsync(string release) =>
        Path.Combine(await _builds.GetOrAdd((release, "samples/Rag"), BuildAsync), "MiniMilvus.Rag.dll");

    public void Dispose() => _folder.Dispose();

    /// <summary>The projects of a release share a folder. Extracting it again preserves the file times, so nothing is rebuilt.</summary>
    private async Task<string> BuildAsync((string, string) build)
    {
        var (release, project) = build;
        var folder = Directory.CreateDirectory(Path.Combine(_folder.Path, release)).FullName;
        string[][] steps =
        [
            ["git", "-C", Tools.Root, "archive", "--output", Path.Combine(folder, "release.tar"), release],
            // A release keeps its language and target framework, but is built by today's SDK and runs on today's runtime.
            ["tar", "-xf", "release.tar", "--exclude", "global.json"],
            [
                "dotnet", "build", project, "-c", "Release", "-m:1", "-p:RunAnalyzers=false;BuildReadyToRun=false",
                "-p:LangVersion=14;RollForward=Major;UseAppHost=false",
                // A release needs no diagnostics, symbols or documentation, which take a third of the compiler's time.
                "-p:Nullable=annotations;WarningLevel=0;TreatWarningsAsErrors=false;NuGetAudit=false;DiscoverEditorConfigFiles=false",
                "-p:EnableNETAnalyzers=false;EnforceCodeStyleInBuild=false;EnableTrimAnalyzer=false;IsAotCompatible=false",
                "-p:DebugType=none;ProduceReferenceAssembly=false;GenerateDocumentationFile=false",
            ],
        ];
        foreach (var step in steps)
        {
            var (code, printed) = await Tools.RunAsync(TimeSpan.FromMinutes(20), step[0], step[1..], folder);
            Assert.True(code == 0, $"Cannot build {release}, which needs the repository's history: {printed}");
        }

        return Path.Combine(folder, project, "bin/Release/net10.0");
    }
}
