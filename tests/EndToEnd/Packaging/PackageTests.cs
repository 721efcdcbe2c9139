using System.IO.Compression;
using System.Reflection.PortableExecutable;
using System.Runtime.InteropServices;
using System.Xml.Linq;

namespace MiniMilvus.EndToEnd;

/// <summary>Packages are made of the server, the client and the log, and used outside this repository.</summary>
public sealed partial class PackageTests(PackageFolder made) : IClassFixture<PackageFolder>
{
    [Fact(Explicit = true)]
    public async Task The_sample_of_the_log_builds_and_runs_on_the_packages_alone()
    {
        using var folder = new DataFolder();
        var (sample, cache) = (Path.Combine(folder.Path, "sample"), Path.Combine(folder.Path, "cache"));
        Directory.CreateDirectory(sample);
        File.Copy(Path.Combine(Tools.Root, "samples/Log/Program.cs"), Path.Combine(sample, "Program.cs"));
        await File.WriteAllTextAsync(Path.Combine(sample, "Sample.csproj"), Project(cache, "MiniMilvus.Woodpecker"));
        await PackageFolder.DotnetAsync(sample, "build", "-c", "Release", "--nologo", "-v", "quiet");
        Assert.All(
            new[] { "Core", "Storage", "Woodpecker" }, p => Assert.True(
                Directory.Exists(Path.Combine(cache, $"minimilvus.{p}".ToLowerInvariant())), $"expected the package of {p} to be used"));
        var output = await PackageFolder.DotnetAsync(
            sample, Path.Combine(sample, "bin/Release/net11.0/Sample.dll"), Path.Combine(folder.Path, "log"));
        Assert.NotEmpty(Directory.GetFiles(Path.Combine(folder.Path, "log"), "*.wal", SearchOption.AllDirectories));
        Assert.DoesNotContain("Unhandled exception", output, StringComparison.Ordinal);
    }

    [Fact(Explicit = true)]
    public async Task The_server_installs_as_a_tool_and_a_program_on_the_packages_of_the_client_uses_it()
    {
        using var folder = new DataFolder();
        var (sample, cache, tools) =
            (Path.Combine(folder.Path, "sample"), Path.Combine(folder.Path, "cache"), Path.Combine(folder.Path, "tools"));
        await PackageFolder.DotnetAsync(
            folder.Path, "tool", "install", "MiniMilvus", "--tool-path", tools, "--source", made.Path);
        await using var server = await ServerProcess.StartAsync(
            [Path.Combine(tools, "minimilvus"), "run", "--data", folder.Data, "--grpc-port", "0", "--http-port", "0",
                "--common.security.authorizationEnabled", "true", "--common.security.defaultRootPassword", "Milvus"]);
        Assert.InRange(BytesIn(tools), 1, 155 << 20);
        var licenses = Assert.Single(Directory.GetDirectories(tools, "licenses", SearchOption.AllDirectories));
        Assert.All(["../LICENSE", "Lucene.Net/NOTICE.txt"], name => Assert.True(File.Exists(Path.Combine(licenses, name)), name));
        var mapped = await File.ReadAllTextAsync($"/proc/{server.Id}/maps");
        Assert.Contains($"/tools/net11.0/{RuntimeInformation.RuntimeIdentifier}/minimilvus.dll", mapped, StringComparison.Ordinal);
        Directory.CreateDirectory(sample);
        File.Copy(Path.Combine(Tools.Root, "samples/HelloVectors/Program.cs"), Path.Combine(sample, "Program.cs"));
        await File.WriteAllTextAsync(Path.Combine(sample, "Sample.csproj"), Project(cache, "MiniMilvus.Client"));
        await PackageFolder.DotnetAsync(sample, "build", "-c", "Release", "--nologo", "-v", "quiet");
        var (code, output) = await Tools.RunAsync(TimeSpan.FromSeconds(60), "dotnet",
            [Path.Combine(sample, "bin/Release/net11.0/Sample.dll"), "--address", server.GrpcAddress], sample,
            ("MILVUS_TOKEN", "root:Milvus"));
        Assert.True(code == 0, output);
        Assert.Contains("crimson", output, StringComparison.Ordinal);
    }

    [Fact(Explicit = true)]
    public async Task Snippet_in_the_readme_runs_on_the_embedded_and_vector_data_packages()
    {
        using var folder = new DataFolder();
        var sample = Directory.CreateDirectory(Path.Combine(folder.Path, "sample")).FullName;
        var readme = await File.ReadAllTextAsync(Path.Combine(Tools.Root, "README.md"));
        await File.WriteAllTextAsync(Path.Combine(sample, "hello.cs"), readme.Split("```csharp\n")[1].Split("```")[0]);
        await AddPackagesAsync(sample);

        await PackageFolder.DotnetAsync(
            sample, "build", "hello.cs", "-v", "quiet", "-p:MSBuildWarningsAsErrors=MSB3277", "--artifacts-path", "built",
            $"-p:RestorePackagesPath={Path.Combine(folder.Path, "cache")}", $"-p:RestoreFallbackFolders={Cached()}");

        Assert.Equal("Foxes hunt at dusk.", (await PackageFolder.DotnetAsync(sample, "built/bin/hello.cs/debug/hello.dll")).Trim());
        var image = $"runtimes/{RuntimeInformation.RuntimeIdentifier}/lib/net11.0/MiniMilvus.Core.dll";
        var assets = await File.ReadAllTextAsync(Path.Combine(sample, "built/bin/hello.cs/debug/hello.deps.json"));
        Assert.Equal(HasCompiler, assets.Contains(image, StringComparison.Ordinal));
    }

    [Fact(Explicit = true)]
    public void The_release_build_is_compiled_ahead_of_time_and_so_is_the_tool_for_this_platform()
    {
        var built = Directory.GetFiles(Path.Combine(Tools.Root, "src/Host/bin/Release/net11.0"), "*.dll");
        Assert.All(built, assembly => Assert.Equal(IsToBeCompiled(Path.GetFileName(assembly)), IsCompiled(File.OpenRead(assembly))));
        using var package = ZipFile.OpenRead(Path.Combine(made.Path, $"MiniMilvus.{made.Version}.nupkg"));
        var tools = package.Entries.Where(e => e.Name.EndsWith(".dll", StringComparison.Ordinal)).ToLookup(e => e.FullName.Split('/')[^2]);
        var packed = tools[RuntimeInformation.RuntimeIdentifier].ToList();
        Assert.Equal(built.Length, packed.Count);
        Assert.All(
            ["minimilvus.dll", "MiniMilvus.Proxy.dll", "Google.Protobuf.dll"],
            name => Assert.Equal(HasCompiler, IsCompiled(packed.Single(e => e.Name == name).Open())));
    }

    /// <summary>What the page of a package shows, and what a debugger looks for.</summary>
    [Fact(Explicit = true)]
    public void Each_package_has_a_readme_the_licence_and_symbols()
    {
        var packages = Directory.GetFiles(made.Path, "*.nupkg");
        Assert.Equal(PackageFolder.Projects.Count, packages.Length);
        foreach (var path in packages)
        {
            using var package = ZipFile.OpenRead(path);
            using var specification = package.Entries.Single(e => e.Name.EndsWith(".nuspec", StringComparison.Ordinal)).Open();
            var told = XDocument.Load(specification).Descendants().ToLookup(e => e.Name.LocalName, e => e.Value);
            Assert.Equal((path, "Apache-2.0", "README.md"), (path, told["license"].Single(), told["readme"].Single()));
            Assert.True(package.GetEntry("README.md")?.Length > 100, path);
            Assert.All(["LICENSE", "THIRD-PARTY-NOTICES.md"], name => Assert.NotNull(package.GetEntry(name)));
            // The assemblies of Embedded.Core are copies from other packages.
            if (told["id"].Single() != CorePackage && package.Entries.Any(e => e.Name.EndsWith(".dll", StringComparison.Ordinal)))
            {
                using var symbols = ZipFile.OpenRead(Path.ChangeExtension(path, ".snupkg"));
                Assert.Contains(symbols.Entries, e => e.Name.EndsWith(".pdb", StringComparison.Ordinal));
            }
        }
    }

    /// <summary>As the README does. Another feed offers a higher version of a package, which must not be chosen.</summary>
    private async Task AddPackagesAsync(string sample)
    {
        Directory.CreateSymbolicLink(Path.Combine(sample, "packages"), made.Path);
        File.Copy(Path.Combine(Tools.Root, "src/Packages/local-packages.config"), Path.Combine(sample, "nuget.config"));
        var feed = Directory.CreateDirectory(Path.Combine(sample, "../feed")).FullName;
        await File.WriteAllTextAsync(Path.Combine(sample, "../nuget.config"),
            """<configuration><packageSources><add key="other" value="feed" /></packageSources></configuration>""");
        using var package = ZipFile.Open(Path.Combine(feed, "MiniMilvus.VectorData.99.0.0.nupkg"), ZipArchiveMode.Create);
        using var specification = new StreamWriter(package.CreateEntry("MiniMilvus.VectorData.nuspec").Open());
        await specification.WriteAsync("<package><metadata><id>MiniMilvus.VectorData</id><version>99.0.0</version></metadata></package>");
    }

    /// <summary>Without this package of .NET's the build leaves everything to the just-in-time compiler.</summary>
    private static bool HasCompiler => Directory.GetDirectories(Cached(), "microsoft.netcore.app.crossgen2.*").Length > 0;

    /// <summary>These libraries are large and not loaded at startup.</summary>
    private static bool IsToBeCompiled(string file) => HasCompiler && file.Split('.')[0]
        is not ("Lucene" or "ICU4N" or "J2N" or "NetTopologySuite" or "NodaTime" or "Apache" or "ParquetSharp" or "CsvHelper");

    private static bool IsCompiled(Stream assembly)
    {
        using var bytes = new MemoryStream();
        using (assembly)
        {
            assembly.CopyTo(bytes);
        }

        bytes.Position = 0;
        using var reader = new PEReader(bytes);
        return reader.PEHeaders.CorHeader!.ManagedNativeHeaderDirectory.Size > 0;
    }

    private string Project(string cache, params string[] references) => $"""
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup>
            <OutputType>Exe</OutputType>
            <TargetFramework>net11.0</TargetFramework>
            <Nullable>enable</Nullable>
            <ImplicitUsings>enable</ImplicitUsings>
            <RestoreAdditionalProjectSources>{made.Path}</RestoreAdditionalProjectSources>
            <RestorePackagesPath>{cache}</RestorePackagesPath>
            <RestoreFallbackFolders>{Cached()}</RestoreFallbackFolders>
          </PropertyGroup>
          <ItemGroup>{string.Concat(references.Select(Reference))}</ItemGroup>
        </Project>
        """;

    private string Reference(string package) => $"<PackageReference Include=\"{package}\" Version=\"[{made.Version}]\" />";

    /// <summary>Where this machine keeps the packages that it has downloaded; ours of the moment are not to land there.</summary>
    private static string Cached() => Environment.GetEnvironmentVariable("NUGET_PACKAGES")
        ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
}
