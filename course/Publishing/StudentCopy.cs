using System.Text.RegularExpressions;
using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Publishing;

/// <summary>The course without its answers, and the manual pages and engine files that it links to.</summary>
internal sealed class StudentCopy(Workspace workspace)
{
    private const string StandIns = "MiniMilvus.Course.Solution.dll";

    /// <summary>An allowlist, so that a new folder is not handed out by accident.</summary>
    private static readonly string[] s_included =
    [
        "LICENSE", "global.json", ".gitignore", "Directory.Build.props", "course/Course.csproj", "course/Program.cs", "course/Arguments.cs",
        "course/README.md", "course/Chapters", "course/Checker", "course/Contracts", "course/Platform", "course/Real", "course/Replay",
        "course/Recall", "course/Sentences", "course/Starter", "Directory.Packages.props",
    ];

    private static readonly Regex s_answers = new(@"<details>\s*<summary>\s*(Answer|Solution).*?</details>\n*", RegexOptions.Singleline);

    private readonly Checkout _checkout = workspace.Checkout;

    /// <summary>Whether students may see a file or folder, in the copy or in their edition of the book.</summary>
    public static bool Allows(string path) =>
        IsReading(path) || Array.Exists(s_included, included => $"{path}/".StartsWith($"{included}/", StringComparison.Ordinal));

    /// <summary>Leaves a blank line, or the Markdown that follows would be taken for part of the preceding hint's HTML.</summary>
    public static string WithoutAnswers(string markdown) => s_answers.Replace(markdown, "\n");

    /// <summary>Students get the starters, so an instructor's own solution must not be in them.</summary>
    public static void RequireUnsolvedStarters()
    {
        var solved = Chapter.All.FirstOrDefault(c => new ChapterCheck(c, new(Parts.Starter, n => n == c.Number)).Run(0).Failure is null);
        if (solved is not null)
        {
            throw new IOException($"course/Starter already passes the story of chapter {solved.Number}. Use a clean checkout.");
        }
    }

    /// <summary>Returns the folder of the copy.</summary>
    public async Task<string> BuildAsync()
    {
        RequireUnsolvedStarters();
        CopyFiles();
        await CompileStandInsAsync();
        workspace.Write("copy/README.md", """
            # The MiniMilvus course: student copy

            Start with [the course](course/README.md). You need only the .NET 11 SDK. From this folder, run:

            ```
            dotnet run -c Release --project course -- check 1
            ```

            Edit and hand in [course/Starter](course/Starter). The files outside `course` are excerpts of the real engine and its manual.
            The book, the playground, the bug hunts and the engine's exercises need the full repository.

            """);
        return workspace.Full("copy");
    }

    private void CopyFiles()
    {
        var files = s_included.SelectMany(_checkout.Files).ToList();
        var own = files.Count;
        for (var i = 0; i < files.Count; i++)
        {
            var (file, isOwn) = (files[i], i < own);
            if (!Checkout.IsPage(file))
            {
                workspace.Copy(file, $"copy/{file}");
                continue;
            }

            var text = Book.Marker.Replace(WithoutAnswers(_checkout.Read(file)), marker => marker.Groups[1].Value == "replay"
                ? marker.Result("\n`check $2 --start $2 --seed 0` saves this replay. The playground is not part of the student copy.")
                : "");
            workspace.Write($"copy/{file}", _checkout.RewriteLinks(file, text, target =>
            {
                if ((isOwn || Checkout.IsImage(target)) && IsReading(target) && !files.Contains(target)
                    && File.Exists(_checkout.Full(target)))
                {
                    files.Add(target);
                }

                return files.Contains(target) || s_included.Contains(target) || target == "course/Solution" ? target : null;
            }));
        }
    }

    /// <summary>The engine and its manual, without the tests: their mutations are the answers to the bug hunts.</summary>
    private static bool IsReading(string path) => path.Split('/')
        is ["src" or "samples" or "spec" or "benchmarks", ..] or ["docs", not "exercises", ..]
        or ["README.md" or "ARCHITECTURE.md" or "GLOSSARY.md"];

    /// <summary>The copy loads this assembly at run time but does not reference it, so a student's code cannot name its classes.</summary>
    private async Task CompileStandInsAsync()
    {
        foreach (var file in _checkout.Files("course/Solution").Append("Directory.Build.props"))
        {
            workspace.Copy(file, $"solution/{Path.GetFileName(file)}");
        }

        workspace.Copy(typeof(Parts).Assembly.Location, "solution/MiniMilvus.Course.dll");
        workspace.Write("solution/Course.Solution.csproj", """
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><DebugType>none</DebugType><TreatWarningsAsErrors>false</TreatWarningsAsErrors></PropertyGroup>
              <ItemGroup><Reference Include="MiniMilvus.Course.dll" /><Using Include="System.Numerics" /></ItemGroup>
            </Project>
            """);
        await workspace.RunAsync("build", workspace.Full("solution"), "-c", "Release", "-o", workspace.Full("compiled"));
        workspace.Copy(workspace.Full($"compiled/{StandIns}"), $"copy/course/Solution/{StandIns}");
        workspace.Write("copy/course/Solution/README.md",
            "# Stand-ins\n\nThe checker uses this compiled reference solution for the chapters that you have not written yet.\n");
    }
}
