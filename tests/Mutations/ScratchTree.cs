using System.Diagnostics;
using System.Text.Json;
using MiniMilvus.Tests;

namespace MiniMilvus.Mutations;

/// <summary>A temporary copy of the repository, including uncommitted changes, in which the mutations are compiled.</summary>
internal sealed class ScratchTree(TimeSpan timeout, CancellationToken ct) : IDisposable
{
    private const string Output = "bin/Release/net11.0";

    private readonly TemporaryFolder _folder = new(isUnderTest: false);
    private readonly Dictionary<string, SwitchedSource> _sources = [];

    private string Root => _folder.Path;

    public string AssemblyOf(string project) => $"{Root}/{project}/{Output}/MiniMilvus.{Path.GetFileName(project)}.dll";

    /// <summary>Also copies the build outputs, so that only the patched projects have to be compiled.</summary>
    public void Copy(string[] testProjects, bool isPrebuilt)
    {
        if (!isPrebuilt)
        {
            Build(Environment.CurrentDirectory, testProjects);
        }

        var outputs = testProjects.Select(p => $"{p}/{Output}")
            .Concat(Directory.GetDirectories("src").Select(p => $"{p}/obj/Release/net11.0/ref"))
            .Where(Directory.Exists).SelectMany(folder => Directory.GetFiles(folder, "*", SearchOption.AllDirectories));
        var libraries = Directory.GetDirectories("src").Select(p => $"{p}/{Output}/MiniMilvus.{Path.GetFileName(p)}.dll");
        var sources = Run(".", "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").Split('\0');
        foreach (var file in sources.Union(outputs).Union(libraries).Where(File.Exists))
        {
            Directory.CreateDirectory(Path.GetDirectoryName($"{Root}/{file}")!);
            File.Copy(file, $"{Root}/{file}");
        }
    }

    public void Add(Mutation mutation)
    {
        Run(Root, "git", "apply", Mutation.PathOf(mutation.Name));
        var patched = mutation.Files.ToDictionary(file => file, file => File.ReadAllText($"{Root}/{file}"));
        Run(Root, "git", "apply", "--reverse", Mutation.PathOf(mutation.Name));
        foreach (var (file, text) in patched)
        {
            _sources.TryAdd(file, new(File.ReadAllText($"{Root}/{file}")));
            _sources[file].Add(mutation.Name, text);
        }
    }

    /// <summary>No patch changes a declaration, so the new assemblies can replace those beside the tests.</summary>
    public void Compile(string[] testProjects)
    {
        foreach (var (file, source) in _sources)
        {
            File.WriteAllText($"{Root}/{file}", source.Merge());
        }

        string[] patched = [.. _sources.Keys.Select(file => string.Join('/', file.Split('/')[..2])).Distinct()];
        Build(Root, patched, "-m:1", "-p:BuildProjectReferences=false", "-p:BuildReadyToRun=false", "-p:WarningLevel=0");
        var assemblies = patched.SelectMany(p => Directory.GetFiles($"{Root}/{p}/obj/Release/net11.0", "*.dll"));
        foreach (var assembly in assemblies.Append(typeof(TestWorker).Assembly.Location))
        {
            Array.ForEach(testProjects, p => File.Copy(assembly, $"{Root}/{p}/{Output}/{Path.GetFileName(assembly)}", overwrite: true));
        }
    }

    public void Dispose() => _folder.Delete();

    private void Build(string root, string[] folders, params string[] options)
    {
        var projects = folders.Select(p => Path.GetRelativePath("tests", $"{p}/{Path.GetFileName(p)}.csproj"));
        var solution = new { path = $"{root}/tests/Everything.sln", projects };
        var filter = $"{Root}/mutations.slnf";
        File.WriteAllText(filter, JsonSerializer.Serialize(new { solution }));
        Run(root, "dotnet", ["build", filter, "-c:Release", "-v:q", "-p:ShouldUnsetParentConfigurationAndPlatform=false", .. options]);
    }

    private string Run(string folder, string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            Environment = { ["GIT_CEILING_DIRECTORIES"] = Path.GetDirectoryName(Root) },
        })!;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(ct);
        limit.CancelAfter(timeout);
        using var kill = limit.Token.Register(() => process.Kill(entireProcessTree: true));
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        ct.ThrowIfCancellationRequested();
        return process.ExitCode == 0
            ? output
            : throw new InvalidDataException($"{program} {arguments[0]} exited with {process.ExitCode}\n{output}".TrimEnd());
    }
}
