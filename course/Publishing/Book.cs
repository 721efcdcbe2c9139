using System.Text.Json;
using System.Text.RegularExpressions;
using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Publishing;

/// <summary>
/// Prepares the Markdown for DocFX. The book has the course, the manual and everything that they link to: a source file or a folder
/// becomes a page too, so that the site needs no code host.
/// </summary>
/// <param name="isForStudents">Omits what the <see cref="StudentCopy"/> omits. A link to an omitted file becomes plain text.</param>
internal sealed class Book(Workspace workspace, bool isForStudents)
{
    /// <summary>Where a chapter shows its replay or its playground scene.</summary>
    public static readonly Regex Marker = new(@"^<!-- (replay|playground) (\d+) -->$", RegexOptions.Multiline);

    private readonly Checkout _checkout = workspace.Checkout;
    private readonly HashSet<string> _added = [];

    /// <summary>Returns the folder of the site.</summary>
    public async Task<string> BuildAsync()
    {
        if (isForStudents)
        {
            StudentCopy.RequireUnsolvedStarters();
        }

        await Task.WhenAll(
            workspace.RunAsync("publish", "course/Playground", "-c", "Release", "-o", workspace.Full("playground")), BuildPagesAsync());
        Directory.Move(workspace.Full("playground/wwwroot"), workspace.Full("site/playground"));

        // Source maps are most of the template's size, and the manifest names local paths.
        Array.ForEach([.. Directory.GetFiles(workspace.Full("site/public"), "*.map"), workspace.Full("site/manifest.json")], File.Delete);
        workspace.Write("site/.nojekyll", ""); // Otherwise GitHub Pages hides the playground's _framework folder.
        return workspace.Full("site");
    }

    /// <summary>Writes the input of DocFX. Everything in the site, except the playground and the template, comes from "pages".</summary>
    public void WritePages()
    {
        foreach (var file in _checkout.Files("course/Publishing/template").Append("course/Publishing/docfx.json"))
        {
            workspace.Copy(file, Path.GetRelativePath("course/Publishing", file));
        }

        foreach (var page in _checkout.Files("docs").Where(IsShownPage))
        {
            Add(page);
        }

        workspace.Copy("course/Publishing/index.html", "pages/index.html");
        WriteContents("toc.yml",
        [
            new("Course", "course/"), new("Playground", "playground/index.html"), new("Manual", "docs/"), new("About", Add("README.md")),
        ]);
        var chapters = _checkout.List("course/Chapters").Where(Checkout.IsPage);
        string[] course = ["course/README.md", .. chapters, "course/first-change.md", "course/bug-hunts.md", "course/instructors.md"];
        WriteContents("course/toc.yml", course.Where(IsShown).Select(EntryOf));
        WriteContents("docs/toc.yml", ManualContents());
    }

    private async Task BuildPagesAsync()
    {
        await workspace.RunAsync("tool", "restore");
        WritePages();
        await workspace.RunAsync("docfx", "build", workspace.Full("docfx.json"));
    }

    private bool IsShown(string path) => !isForStudents || StudentCopy.Allows(path);

    private bool IsShownPage(string path) => Checkout.IsPage(path) && IsShown(path);

    /// <summary>Follows the sections of the manual's index. A folder's README is followed by the pages that the index omits.</summary>
    private IEnumerable<Entry> ManualContents()
    {
        const string Index = "docs/README.md";
        var listed = new HashSet<string> { Index };
        var sections = _checkout.Read(Index).Split("\n## ")[1..].Select(section =>
        {
            var pages = new List<string>();
            _checkout.RewriteLinks(Index, section, path =>
            {
                pages.Add(path);
                return path;
            });
            return (Title: section.Split('\n')[0], Pages: pages.FindAll(page =>
                IsShownPage(page) && page.Split('/') is ["docs", ..] or [not "README.md"] && listed.Add(page)));
        }).Where(section => section.Pages.Count > 0).ToList();
        return sections.Select(section => new Entry(section.Title, null, [.. section.Pages.Select(WithFolder)])).Prepend(EntryOf(Index));

        Entry WithFolder(string page) => Path.GetFileName(page) != "README.md" ? EntryOf(page) : EntryOf(page) with
        {
            Items = [.. _checkout.List(Path.GetDirectoryName(page)!).Where(IsShownPage).Except(listed).Select(EntryOf)],
        };
    }

    private Entry EntryOf(string page) =>
        new(Regex.Match(_checkout.Read(page), "(?m)^# (.*)").Groups[1].Value.Replace("`", ""), $"../{Add(page)}");

    /// <summary>JSON is valid YAML.</summary>
    private void WriteContents(string file, IEnumerable<Entry> entries) =>
        workspace.Write($"pages/{file}", JsonSerializer.Serialize(entries, JsonSerializerOptions.Web));

    /// <summary>Adds a file or folder and whatever it links to, and returns its path in the book.</summary>
    private string Add(string path)
    {
        var isFolder = Directory.Exists(_checkout.Full(path));
        var isBinary = Checkout.IsImage(path) || Path.GetExtension(path) is ".zip" or ".gz" or ".bin" or ".pdf";
        var name = isFolder ? $"{path}/files.md" : isBinary || Checkout.IsPage(path) ? path : $"{path}.md";
        name = Regex.Replace(name, @"(?<=^|/)\.", "dot-"); // Web servers hide dot files.
        if (!_added.Add(path) || !Path.Exists(_checkout.Full(path)))
        {
            return name;
        }

        if (isBinary)
        {
            workspace.Copy(path, $"pages/{name}");
        }
        else if (Checkout.IsPage(path))
        {
            var text = isForStudents ? StudentCopy.WithoutAnswers(_checkout.Read(path)) : _checkout.Read(path);
            text = _checkout.RewriteLinks(path, text, target => IsShown(target) ? Add(target) : null);
            workspace.Write($"pages/{name}", Marker.Replace(text, marker => Embed(name, marker)));
        }
        else
        {
            var body = isFolder
                ? string.Concat(_checkout.List(path).Where(IsShown)
                    .Select(file => $"- [{Path.GetFileName(file)}]({Checkout.Href(name, Add(file))})\n"))
                : $"``````{Language(path)}\n{_checkout.Read(path).TrimEnd()}\n``````\n";
            workspace.Write($"pages/{name}", $"---\n_noindex: true\n_layout: landing\n---\n# `{path}`\n\n{body}");
        }

        return name;
    }

    private static string Language(string path) =>
        Path.GetExtension(path) is ".cs" or ".js" or ".json" or ".proto" or ".py" or ".sh" or ".yml" or ".yaml"
            ? Path.GetExtension(path)[1..]
            : "text";

    private string Embed(string page, Match marker)
    {
        var chapter = Chapter.All.FirstOrDefault(chapter => $"{chapter.Number}" == marker.Groups[2].Value)
            ?? throw new IOException($"{page}: {marker} names no chapter");
        if (marker.Groups[1].Value == "playground")
        {
            var scene = $"{Checkout.Href(page, "playground/index.html")}#scene={chapter.Number}";
            return $"\n<p><a class=\"btn btn-primary\" href=\"{scene}\">Try it in the playground</a></p>\n";
        }

        var (starter, solution) = (Replay("starter", Parts.Starter), Replay("solution", Parts.Solution));

        // The starter of chapter 9 links nothing, so its replay has no graph to show.
        var (shown, whose) = chapter is HnswChapter ? (solution, "solution") : (starter, "starter");
        return $"\n<iframe class=\"replay\" src=\"{shown}\" title=\"Replay of the {whose}'s run\" loading=\"lazy\"></iframe>\n\n"
            + $"This is the {whose}'s run. Open [the starter's]({starter}) or [the solution's]({solution}) on its own page.\n";

        string Replay(string name, IReadOnlyList<Type> types)
        {
            var result = new ChapterCheck(chapter, new(types, n => n == chapter.Number)).Run(0);
            var file = $"replays/{chapter.Number}-{name}.html";
            workspace.Write($"pages/{file}", result.Replay?.ToHtml()
                ?? throw new IOException($"cannot replay the {name} of chapter {chapter.Number}: {result.Failure?.Explanation}"));
            return Checkout.Href(page, file);
        }
    }

    private sealed record Entry(string Name, string? Href, Entry[]? Items = null);
}
