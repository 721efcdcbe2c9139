using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace MiniMilvus.Tidy;

/// <summary>Who may know whom, and where versions come from.</summary>
public sealed class ReferenceTests
{
    /// <summary>ARCHITECTURE.md's table. A project may reference fewer, never more.</summary>
    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["Core"] = [],
        ["Contracts"] = ["Core"],
        ["Testing"] = ["Core"],
        ["LiveView"] = ["Core"],
        ["Storage"] = ["Core"],
        ["Transport"] = ["Core", "Contracts", "Storage", "Woodpecker", "Coordinator"],
        ["Index"] = ["Core"],
        ["Languages"] = [],
        ["Analysis"] = ["Core", "Languages"],
        ["Woodpecker"] = ["Core", "Storage"],
        ["Segments"] = ["Core", "Storage"],
        ["Coordinator"] = ["Core", "Storage", "Segments"],
        ["StreamingNode"] = ["Core", "Storage", "Woodpecker", "Segments"],
        ["QueryNode"] = ["Core", "Storage", "Segments", "Index", "Analysis"],
        ["DataNode"] = ["Core", "Storage", "Segments", "Index", "Analysis"],
        ["Proxy"] = ["Core", "Contracts", "Storage", "Segments", "Analysis", "Import"],
        ["Import"] = ["Core", "Contracts"],
        ["Client"] = ["Core", "Contracts"],
        ["Engine"] = ["Core", "Contracts", "Storage", "Segments", "Index", "Woodpecker", "Coordinator", "Proxy", "StreamingNode",
            "QueryNode", "DataNode", "Analysis", "Transport", "LiveView", "Import"],
        ["Maintenance"] = ["Engine"],
        ["Host"] = ["Engine", "Maintenance"],
        ["VectorData"] = ["Client"],
        ["Embedded"] = ["Client", "Languages", "Woodpecker", "Engine", "Host"],
    };

    private static readonly string[] Trees = ["src", "tests", "samples", "benchmarks", "course"];

    private static IEnumerable<string> Projects => Trees.SelectMany(tree => Repository.Files(tree, ".csproj"));

    [Fact]
    public void Projects_reference_only_what_the_table_allows()
    {
        var offenders = new List<string>();
        foreach (var folder in Repository.Folders("src").Except(["Packages"]))
        {
            if (!Allowed.TryGetValue(folder, out var allowed))
            {
                offenders.Add($"src/{folder} is not in the table");
                continue;
            }

            offenders.AddRange(
                References($"src/{folder}/{folder}.csproj").Where(r => !allowed.Contains(r)).Select(r => $"src/{folder} references {r}"));
        }

        Repository.None(offenders, "The reference table (ARCHITECTURE.md) does not have:");
    }

    [Fact]
    public void Document_readers_depend_on_no_other_project() => Assert.Empty(References("samples/Rag.Documents/Rag.Documents.csproj"));

    [Fact]
    public void The_table_names_only_projects_that_exist()
        => Repository.None(Allowed.Keys.Where(p => !Repository.Has($"src/{p}/{p}.csproj")), "No such project:");

    [Fact]
    public void Core_names_no_package_and_no_framework()
    {
        var core = XDocument.Load(Repository.Full("src/Core/Core.csproj"));
        Assert.Empty(core.Descendants("PackageReference"));
        Assert.Empty(core.Descendants("FrameworkReference"));
    }

    /// <summary>The package contains the assemblies that have no package of their own, so it must declare their dependencies.</summary>
    [Fact]
    public void Embedded_package_contains_every_role_and_declares_its_dependencies()
    {
        const string Shared = "src/Embedded/Engine.props";
        var roles = Allowed["Engine"].Append("Engine")
            .Where(p => !Repository.Read($"src/{p}/{p}.csproj").Contains("<IsPackable>", StringComparison.Ordinal)).ToList();
        Assert.Equal(roles.Order(), Items(Shared, "Contained").Order());
        string[] required = [.. Items(Shared, "PackageReference"), .. Packages("Client"), .. Packages("Contracts")];
        var optional = Repository.Files("src/Packages", ".csproj").SelectMany(file => Items(file, "PackageReference"));
        Repository.None(roles.SelectMany(Packages).Except(required).Except(Packages("Embedded")), "MiniMilvus.Embedded lacks:");
        Repository.None(
            roles.Concat(["Storage", "Woodpecker"]).SelectMany(Packages).Except(required).Except(optional), "src/Packages lacks:");

        static IEnumerable<string> Packages(string project) => Items($"src/{project}/{project}.csproj", "PackageReference");

        static IEnumerable<string> Items(string file, string kind) =>
            XDocument.Load(Repository.Full(file)).Descendants(kind).SelectMany(e => ((string)e.Attribute("Include")!).Split(';'));
    }

    [Fact]
    public void Every_project_is_in_the_full_solution_and_nothing_else() =>
        Assert.Equal(Projects.Order(), ProjectsOf("tests/Everything.sln").Order());

    /// <summary>A referenced project that the solution lacks would be built a second time, with other properties.</summary>
    [Fact]
    public void Root_solution_has_its_test_projects_and_exactly_what_they_reference()
    {
        var listed = ProjectsOf("MiniMilvus.sln").ToList();
        var needed = listed.Where(project => Repository.Read(project).Contains("<IsTestProject>true")).ToList();
        for (var next = 0; next < needed.Count; next++)
        {
            var references = XDocument.Load(Repository.Full(needed[next])).Descendants("ProjectReference")
                .SelectMany(reference => ((string)reference.Attribute("Include")!).Split(';'));
            needed.AddRange([.. references.Select(path => Beside(needed[next], path)).Except(needed)]);
        }

        Assert.Equal(needed.Order(), listed.Order());
    }

    private static IEnumerable<string> ProjectsOf(string solution) =>
        Regex.Matches(Repository.Read(solution), "\"([^\"]+\\.csproj)\"").Select(match => Beside(solution, match.Groups[1].Value));

    private static string Beside(string file, string path)
    {
        var full = Path.Combine(Repository.Full(file), "..", path.Replace('\\', '/'));
        return Path.GetRelativePath(Repository.Root, full).Replace('\\', '/');
    }

    [Fact]
    public void Every_package_has_a_central_version_that_is_used()
    {
        var central = XDocument.Load(Repository.Full("Directory.Packages.props")).Descendants("PackageVersion")
            .Select(e => (string?)e.Attribute("Include") ?? (string)e.Attribute("Update")!).ToHashSet();
        var files = Projects.Concat(Repository.Files("src", ".props")).Concat(["Directory.Build.props", "tests/Directory.Build.targets"]);
        var used = new HashSet<string>();
        var offenders = new List<string>();
        foreach (var file in files)
        {
            foreach (var reference in XDocument.Load(Repository.Full(file)).Descendants("PackageReference"))
            {
                var id = (string?)reference.Attribute("Include") ?? (string)reference.Attribute("Update")!;
                used.Add(id);
                if (reference.Attribute("Version") is not null || reference.Attribute("VersionOverride") is not null)
                {
                    offenders.Add($"{file}: {id} carries its own version");
                }
                else if (!central.Contains(id))
                {
                    offenders.Add($"{file}: {id} has no version in Directory.Packages.props");
                }
            }
        }

        offenders.AddRange(central.Where(id => !used.Contains(id)).Select(id => $"Directory.Packages.props: nobody uses {id}"));
        Repository.None(offenders, "Package versions are central:");
    }

    private static IEnumerable<string> References(string project)
        => XDocument.Load(Repository.Full(project)).Descendants("ProjectReference")
            .Select(e => Path.GetFileNameWithoutExtension(((string)e.Attribute("Include")!).Replace('\\', '/')));
}
