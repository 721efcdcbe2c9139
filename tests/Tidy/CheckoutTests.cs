using System.Text.Json;

namespace MiniMilvus.Tidy;

/// <summary>The build must not depend on where, or with which Git settings, the repository was cloned.</summary>
public sealed class CheckoutTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("minimilvus-checkout-");

    public void Dispose()
    {
        // Git's objects are read-only, which prevents their deletion on Windows.
        Array.ForEach(_folder.GetFiles("*", SearchOption.AllDirectories), file => file.IsReadOnly = false);
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData("src/Core", true, false)]
    [InlineData("samples/Rag", false, false)]
    [InlineData("tests/Tidy", false, true)]
    [Trait("Speed", "Slow")]
    public async Task Analyzer_rules_ignore_the_folders_above_the_clone(string project, bool bansSymbols, bool isTest)
    {
        var clone = _folder.CreateSubdirectory("src/tests/o'brien's benchmarks");
        File.Copy(Repository.Full("Directory.Build.props"), Path.Combine(clone.FullName, "Directory.Build.props"));
        var file = Path.Combine(clone.CreateSubdirectory(project).FullName, "Example.csproj");
        await File.WriteAllTextAsync(file, """<Project Sdk="Microsoft.NET.Sdk" />""");

        var (code, output) = await Repository.RunAsync("dotnet", "msbuild", file, "-getItem:AdditionalFiles", "-getProperty:NoWarn");

        Assert.True(code == 0, output);
        var result = JsonElement.Parse(output);
        Assert.Equal(bansSymbols, result.GetProperty("Items").GetProperty("AdditionalFiles").GetArrayLength() > 0);
        Assert.Equal(isTest, result.GetProperty("Properties").GetProperty("NoWarn").GetString()!.Contains("CA1707"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Analyzers_reject_bad_formatting_except_in_exempt_files()
    {
        var clone = _folder.CreateSubdirectory("o'brien's clone");
        var project = clone.CreateSubdirectory("samples/Example").FullName;
        File.Copy(Repository.Full("Directory.Build.props"), Path.Combine(clone.FullName, "Directory.Build.props"));
        File.Copy(Repository.Full(".editorconfig"), Path.Combine(clone.FullName, ".editorconfig"));
        File.WriteAllText(Path.Combine(clone.CreateSubdirectory(".config").FullName, "format-exempt.txt"), "samples/Example/Old.cs");
        File.WriteAllText(Path.Combine(project, "Example.csproj"), """<Project Sdk="Microsoft.NET.Sdk" />""");
        Array.ForEach(["Old", "New"], name => File.WriteAllText(Path.Combine(project, $"{name}.cs"), $"static   class {name};\n"));

        var (_, output) = await Tools.RunAsync(
            TimeSpan.FromMinutes(8), "dotnet", ["build", "-p:RunAnalyzers=true", "--disable-build-servers"], project);

        Assert.Matches(@"New\.cs\S+ error IDE0055", output);
        Assert.DoesNotContain("Old.cs", output);
    }

    [Fact]
    public async Task Git_does_not_convert_line_endings_on_checkout()
    {
        Tools.Require("git");
        string[] files = ["docker-entrypoint.sh", ".ci/run", "a.cs", "a.pdf", "a.csv", "a.golden"];
        File.Copy(Repository.Full(".gitattributes"), Path.Combine(_folder.FullName, ".gitattributes"));
        _folder.CreateSubdirectory(".ci");
        Array.ForEach(files, name => File.WriteAllText(Path.Combine(_folder.FullName, name), "one\ntwo\n"));

        foreach (var command in (string[][])[["init"], ["add", "."], ["checkout-index", "--all", "--prefix=copy/"]])
        {
            var (code, output) = await Repository.RunAsync("git", ["-C", _folder.FullName, "-c", "core.autocrlf=true", .. command]);
            Assert.True(code == 0, output);
        }

        Assert.All(files, name => Assert.Equal("one\ntwo\n", File.ReadAllText(Path.Combine(_folder.FullName, "copy", name))));
    }
}
