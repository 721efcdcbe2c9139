using System.Text.Json;

namespace MiniMilvus.Book.Tests;

public sealed class ExportTests : IDisposable
{
    private readonly TemporaryFolder _copy = new(isUnderTest: false);

    public void Dispose() => _copy.Delete();

    [Fact]
    public async Task Student_copy_has_no_answers()
    {
        await Dotnet.RunAsync(0, _copy.Path, Dotnet.CourseProgram, "export", ".");
        Assert.All(Directory.GetFiles(_copy.Path, "*", SearchOption.AllDirectories), file =>
        {
            var text = File.ReadAllText(file);
            Assert.DoesNotMatch("Playground|Hunts|instructors|solutions|^tests", Path.GetRelativePath(_copy.Path, file));
            Assert.DoesNotMatch("namespace MiniMilvus.Course.Solution|<summary>Answers?[<:]", text);
            Assert.All(new Markdown(Path.GetExtension(file) == ".md" ? text : "").Links.Where(link => !link.Target.Contains(':')),
                link => Assert.True(Path.Exists(Path.Combine(Path.GetDirectoryName(file)!, link.Target.Split('#')[0]))));
        });
        Assert.Contains("/LocalRecovery.cs)", File.ReadAllText(Path.Combine(_copy.Path, "course/Chapters/1-durable-append.md")));
    }

    [Fact(Explicit = true)]
    public async Task Student_copy_works_outside_the_checkout()
    {
        await Dotnet.RunAsync(0, _copy.Path, Dotnet.CourseProgram, "export", ".");

        // Chapter 1 prints, and chapter 3 reaches the solution through a class that poses as part of the platform.
        Edit("1-RecordFile.cs", "var bytes", "Console.WriteLine(\"debugging\"); var bytes");
        Edit("3-Reading.cs", "Task.CompletedTask", "Task.FromResult(Bridge.Get())");
        File.WriteAllText(Starter("Bridge.cs"),
            "namespace MiniMilvus.Course; public class Bridge { public static object Get() => Parts.Solution; }");
        await Dotnet.RunAsync(0, _copy.Path, "build", "course", "-c", "Release");

        string[] check = ["course/bin/Release/net11.0/MiniMilvus.Course.dll", "check", "--seed", "0", "--json"];
        await Dotnet.RunAsync(0, _copy.Path, [.. check, "all", "--solution"]);
        var chapters = JsonElement.Parse(await Dotnet.RunAsync(1, _copy.Path, [.. check, "all"])).GetProperty("chapters");
        Assert.Equal(["W1", "cost", "own-work"], chapters.EnumerateArray().Take(3).Select(c => c.GetProperty("rule").GetString()));
    }

    private string Starter(string file) => Path.Combine(_copy.Path, "course/Starter", file);

    private void Edit(string file, string from, string to) =>
        File.WriteAllText(Starter(file), File.ReadAllText(Starter(file)).Replace(from, to));
}
