using System.Text.RegularExpressions;

namespace MiniMilvus.Tidy;

/// <summary>Documents that cannot rot: links lead somewhere, and quoted code is the source's.</summary>
public sealed class DocumentTests
{
    /// <summary>A line that stands for lines left out of a quotation.</summary>
    private static readonly string[] Ellipses = ["…", "// …", "..."];

    private static IReadOnlyList<string> Documents => Repository.Files("", ".md");

    [Fact]
    public void Every_link_leads_somewhere()
    {
        var parsed = Documents.ToDictionary(path => path, path => new Markdown(Repository.Read(path)));
        Assert.NotEmpty(parsed);
        var offenders = new List<string>();
        foreach (var (path, document) in parsed)
        {
            foreach (var (target, line) in document.Links.Where(link => !IsForeign(link.Target)))
            {
                var parts = target.Split('#', 2);
                var named = Path.Combine(Repository.Root, Path.GetDirectoryName(path)!, parts[0]);
                var file = parts[0].Length == 0 ? path : Path.GetRelativePath(Repository.Root, named).Replace('\\', '/');
                if (!Repository.Has(file) && !Directory.Exists(Repository.Full(file)))
                {
                    offenders.Add($"{path}:{line}: {target} (no such file)");
                }
                else if (parts.Length == 2 && parsed.TryGetValue(file, out var other) && !other.Anchors.Contains(parts[1]))
                {
                    offenders.Add($"{path}:{line}: {target} (no such heading)");
                }
            }
        }

        Repository.None(offenders, "Dead links:");
    }

    [Fact]
    public void Every_page_of_the_manual_is_in_an_index()
    {
        var pages = Repository.Files("docs", ".md");
        var listed = from index in pages
                     where Path.GetFileName(index) == "README.md"
                     from link in new Markdown(Repository.Read(index)).Links
                     select $"{index[..^"README.md".Length]}{link.Target}";
        Repository.None(pages.Except(listed.Append("docs/README.md")), "Not linked from docs/README.md or the README.md of their folder:");
    }

    [Fact]
    public void Source_files_that_pages_name_are_there()
    {
        var sources = Repository.Sources("src", "tests", "samples", "benchmarks", "course").Select(file => $"/{file}").ToList();
        var named = from path in Documents
                    from Match name in Regex.Matches(Repository.Read(path), @"`([\w./]+\.cs)`")
                    select (Path: path, File: name.Groups[1].Value);
        Assert.NotEmpty(named);
        Repository.None(
            named.Where(n => !sources.Exists(s => s.EndsWith($"/{n.File}", StringComparison.Ordinal))).Select(n => $"{n.Path}: {n.File}"),
            "Named on these pages, and not there:");
    }

    [Fact]
    public void Metrics_that_pages_name_are_there()
    {
        var sources = Repository.Sources("src").Select(Repository.Read).ToList();
        var named = (from path in Documents
                     from Match name in Regex.Matches(Repository.Read(path), @"`((?:minimilvus|milvus|woodpecker)_[a-z_]+)`")
                     select (Path: path, Metric: name.Groups[1].Value)).Distinct().ToList();
        Assert.NotEmpty(named);
        var missing = named.Where(n => !sources.Exists(s => s.Contains($"\"{n.Metric}\"", StringComparison.Ordinal)));
        Repository.None(missing.Select(n => $"{n.Path}: {n.Metric}"), "No such metric:");
    }

    /// <summary>Double is a type like others: whatever names it would have to name a new one.</summary>
    [Fact]
    public void Only_files_that_the_recipe_names_tell_field_types_apart()
    {
        var map = Repository.Read("CONTRIBUTING.md");
        var files = Repository.Sources("src")
            .Where(f => Regex.IsMatch(Repository.Read(f), @"\bDataType\.Double\b|\bScalarColumn<double>"))
            .ToList();
        Assert.Contains("src/Core/Rows/ColumnTypes.cs", files);
        Repository.None(
            files.Where(f => !f.StartsWith("src/Core/Rows/", StringComparison.Ordinal)
                && !f.StartsWith("src/Index/Filters/", StringComparison.Ordinal)
                && !map.Contains($"({f})", StringComparison.Ordinal)),
            "A new field type would touch, and CONTRIBUTING.md does not say so:");
    }

    [Fact]
    public void Workflow_runs_every_command_of_the_readme()
    {
        var job = Repository.Read(".github/workflows/ci.yml").Split("\n  readme:\n")[1].Split("\n\n")[0];
        var commands = new Markdown(Repository.Read("README.md")).Fences.Where(fence => fence.Info == "").SelectMany(fence => fence.Lines);
        Assert.Contains("dotnet test", commands);
        Assert.All([.. commands, "windows-latest", "macos-latest"], text => Assert.Contains(text, job));
    }

    [Fact]
    public void Every_fence_is_closed()
    {
        var fences = Documents.Select(path => (path, new Markdown(Repository.Read(path)).Unclosed));
        Repository.None(fences.Where(d => d.Unclosed != 0).Select(d => $"{d.path}:{d.Unclosed}"), "Never closed:");
    }

    [Fact]
    public void Quoted_code_is_in_the_source()
    {
        var offenders = new List<string>();
        foreach (var path in Documents)
        {
            foreach (var fence in new Markdown(Repository.Read(path)).Fences)
            {
                var file = fence.Info.Split(' ').FirstOrDefault(word => word.StartsWith("file=", StringComparison.Ordinal))?[5..];
                if (file is null)
                {
                    if (path.StartsWith("docs/tour/", StringComparison.Ordinal)
                        && fence.Info.StartsWith("csharp", StringComparison.Ordinal))
                    {
                        offenders.Add($"{path}:{fence.Line}: code in the tour says where it is from: ```csharp file=src/…");
                    }
                }
                else if (!Repository.Has(file))
                {
                    offenders.Add($"{path}:{fence.Line}: no file {file}");
                }
                else if (FirstStrange(fence.Lines, File.ReadAllLines(Repository.Full(file))) is { } strange)
                {
                    offenders.Add($"{path}:{fence.Line}: not in {file} at its place: {strange}");
                }
            }
        }

        Repository.None(offenders, "Quotations that differ from the source:");
    }

    [Theory]
    [InlineData("b", null)]
    [InlineData("a\nb", null)]
    [InlineData("a\n…\nd", null)]
    [InlineData("a\nc", "c")]
    [InlineData("d\n…\na", "a")]
    [InlineData("x", "x")]
    public void A_quotation_is_compared_line_by_line_and_in_order(string quoted, string? strange)
        => Assert.Equal(strange, FirstStrange(quoted.Split('\n'), ["a", "  b", "c", "", "d"]));

    /// <summary>
    /// The first quoted line that is not where it should be; null = all are. Lines follow each other without a gap, whatever their indent;
    /// after an ellipsis the next piece may start anywhere further down.
    /// </summary>
    private static string? FirstStrange(IReadOnlyList<string> quoted, IReadOnlyList<string> source)
    {
        var from = 0;
        var piece = new List<string>();
        foreach (var line in quoted.Select(l => l.Trim()).Append(Ellipses[0]))
        {
            if (!Ellipses.Contains(line))
            {
                piece.Add(line);
                continue;
            }

            while (piece.Count > 0 && piece[^1].Length == 0)
            {
                piece.RemoveAt(piece.Count - 1);
            }

            while (piece.Count > 0 && piece[0].Length == 0)
            {
                piece.RemoveAt(0);
            }

            var (end, matched) = Find(piece, source, from);
            if (end < 0)
            {
                return piece[matched];
            }

            (from, piece) = (end, []);
        }

        return null;
    }

    private static (int End, int Matched) Find(List<string> piece, IReadOnlyList<string> source, int from)
    {
        var best = 0;
        for (var start = from; start <= source.Count - piece.Count; start++)
        {
            var matched = 0;
            while (matched < piece.Count && source[start + matched].Trim() == piece[matched])
            {
                matched++;
            }

            if (matched == piece.Count)
            {
                return (start + matched, matched);
            }

            best = Math.Max(best, matched);
        }

        return (-1, best);
    }

    private static bool IsForeign(string target) =>
        target.Contains("://", StringComparison.Ordinal) || target.StartsWith("mailto:", StringComparison.Ordinal);
}
