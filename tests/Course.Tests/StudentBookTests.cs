using System.Text.RegularExpressions;
using MiniMilvus.Course.Publishing;

namespace MiniMilvus.Course.Tests;

/// <summary>Checks the pages that DocFX is given. It builds the site and its search index from nothing else.</summary>
public sealed class StudentBookTests
{
    private static readonly Regex s_secretPath = new(@"Solution|Hunts|bug-hunts|instructors|/solutions/|^tests/|\.patch");
    private static readonly Regex s_secretText = new(@"namespace MiniMilvus\.Course\.(Solution|Tests);|<details>\s*<summary>(?!Hint)");

    [Fact]
    public void Student_edition_has_hints_but_no_answers_and_no_broken_links()
    {
        using var workspace = new Workspace(new(Path.GetFullPath(Path.Combine(Learner.CourseFolder, ".."))));
        new Book(workspace, isForStudents: true).WritePages();
        var pages = new Checkout(workspace.Full("pages"));
        var files = pages.Files(".").ToList();
        Assert.DoesNotContain(files, s_secretPath.IsMatch);
        Assert.DoesNotContain(files, file => s_secretText.IsMatch(pages.Read(file)));
        Assert.DoesNotContain(files, file => pages.Read(file).Contains("</details>\n#", StringComparison.Ordinal));

        var targets = new List<string>();
        foreach (var file in files.Where(file => Checkout.IsPage(file) || file.EndsWith("toc.yml", StringComparison.Ordinal)))
        {
            var text = Regex.Replace(pages.Read(file), @"""href"":""([^""]+\.md)""", "[]($1)");
            pages.RewriteLinks(file, text, target =>
            {
                targets.Add(target);
                return target;
            });
        }

        Assert.Empty(targets.Except(files));
        Assert.Contains("course/Starter/1-RecordFile.cs.md", targets);
        Assert.Contains("docs/invariants.md", targets);
        Assert.Matches(@"(?s)<summary>Hint 1.*playground/index\.html#scene=1", pages.Read("course/Chapters/1-durable-append.md"));
    }
}
