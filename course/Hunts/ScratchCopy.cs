using System.Text.RegularExpressions;

namespace MiniMilvus.Course.Hunts;

/// <summary>Copies the simulation and the projects that it needs out of the checkout, and plants a bug in the copy.</summary>
internal static class ScratchCopy
{
    public const string Simulation = "tests/Simulation";
    public const string ScriptFile = "symptom.script";
    private const string MarkerFile = "hunt.txt";

    // A student's half-finished edit should compile, and analyzers would double the build time.
    private const string Relaxed = "<PropertyGroup><RunAnalyzers>false</RunAnalyzers><TreatWarningsAsErrors>false</TreatWarningsAsErrors>"
        + "</PropertyGroup>\n</Project>";

    private static readonly string[] s_buildFiles =
    [
        "global.json", "Directory.Build.props", "Directory.Build.targets", "Directory.Packages.props", "BannedSymbols.txt",
        "BannedSymbols.Simulated.txt",
        "src/Host/ReadyToRun/ReadyToRun.targets", "src/Release.targets", "tests/AnyDisk.cs", "tests/NoRehearsals.cs",
        "tests/PoisonedMemory.cs",
    ];

    public static bool Holds(string folder, int number) =>
        File.Exists(Path.Combine(folder, MarkerFile)) && Read(folder, MarkerFile).Trim() == $"hunt {number}";

    /// <summary>The files of a new copy by relative path.</summary>
    public static SortedDictionary<string, string> Plant(string root, Hunt hunt)
    {
        var files = new SortedDictionary<string, string>(s_buildFiles.ToDictionary(f => f, f => Read(root, f)), StringComparer.Ordinal);
        AddProject($"{Simulation}/Simulation.csproj");
        files["Directory.Build.targets"] = files["Directory.Build.targets"].Replace("</Project>", Relaxed, StringComparison.Ordinal);
        files[ScriptFile] = hunt.Script;
        foreach (var (file, pattern, replacement) in Hunks(Patch(root, hunt)).Concat(hunt.Cleanups))
        {
            var matches = Regex.Count(files.GetValueOrDefault(file, ""), pattern);
            files[file] = matches == 1
                ? Regex.Replace(files[file], pattern, _ => replacement)
                : throw new InvalidDataException($"Cannot plant the bug: expected one place to edit, found {matches}. Is src/ modified?");
        }

        return files;

        void AddProject(string project)
        {
            var folder = Path.GetDirectoryName(project)!;
            foreach (var file in Sources(root, folder))
            {
                files[file] = Read(root, file);
            }

            // A path that starts with an MSBuild property refers to a generated file. A wildcard names web pages, which no hunt needs.
            var included = Regex.Matches(files[project], @"<(?:ProjectReference|Compile|EmbeddedResource) Include=""([^""$][^""*]*)""")
                .SelectMany(item => item.Groups[1].Value.Split(';')).Select(path => Relative(root, Path.Combine(root, folder, path)));
            foreach (var file in included.Where(file => !files.ContainsKey(file)))
            {
                files[file] = Read(root, file);
                if (file.EndsWith(".csproj", StringComparison.Ordinal))
                {
                    AddProject(file);
                }
            }
        }
    }

    /// <summary>Writes the files in name order, so that modification times do not reveal the patched one.</summary>
    public static void Create(string root, string folder, int number)
    {
        foreach (var (file, text) in Plant(root, Hunt.All[number - 1]))
        {
            Write(folder, file, text);
        }

        Write(folder, MarkerFile, $"hunt {number}\n");
    }

    /// <summary>Puts a fresh simulation beside the student's, whose edits must neither be lost nor affect the check.</summary>
    public static string CreateChecker(string root, string folder)
    {
        const string checker = "tests/Checker";
        if (Directory.Exists(Path.Combine(folder, checker)))
        {
            Directory.Delete(Path.Combine(folder, checker), recursive: true);
        }

        foreach (var file in Sources(root, Simulation))
        {
            Write(folder, checker + file[Simulation.Length..], Read(root, file));
        }

        return checker;
    }

    public static string Patch(string root, Hunt hunt) => Read(root, $"tests/Mutations/{hunt.Mutation}.patch");

    private static IEnumerable<Cleanup> Hunks(string patch) =>
        from Match file in Regex.Matches(patch, @"^\+\+\+ b/(.*)\n((?:[-+ @].*\n)*)", RegexOptions.Multiline)
        from hunk in Regex.Split(file.Groups[2].Value, @"^@@.*\n", RegexOptions.Multiline).Skip(1)
        select new Cleanup(file.Groups[1].Value, Regex.Escape(Side(hunk, without: '+')), Side(hunk, without: '-'));

    private static string Side(string hunk, char without) =>
        string.Concat(hunk.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(l => l[0] != without).Select(l => l[1..] + "\n"));

    private static IEnumerable<string> Sources(string root, string folder) =>
        Directory.EnumerateFiles(Path.Combine(root, folder), "*", SearchOption.AllDirectories).Select(file => Relative(root, file))
            .Where(file => Path.GetExtension(file) is ".cs" or ".csproj" or ".proto" or ".golden" && !Regex.IsMatch(file, "/(bin|obj)/"));

    private static string Relative(string root, string path) => Path.GetRelativePath(root, path).Replace('\\', '/');

    private static string Read(string root, string file) =>
        File.ReadAllText(Path.Combine(root, file)).Replace("\r\n", "\n", StringComparison.Ordinal);

    private static void Write(string folder, string file, string text)
    {
        var path = Path.Combine(folder, file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
    }
}
