using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Mcp;
using MiniMilvus.Rag.Tests.Library;

namespace MiniMilvus.Rag.Tests;

public sealed class ToolTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private readonly string _alias = server.NewAlias();

    [Fact]
    public async Task Filters_select_the_same_files_in_every_tool_and_never_leave_the_scope()
    {
        var folder = server.Write(
            _alias, ("n/a.md", "---\nTags: [Tax, 2024]\ndone: true\n---\nA boat."), ("n/x_y/ba.md", "---\ntags: tax\n---\nA boat."),
            ("n/xzy/c.txt", "A boat."));
        var other = server.Write(_alias, ("n2/secret.md", "A boat."));
        File.SetLastWriteTimeUtc(Path.Combine(folder, "a.md"), new DateTime(2020, 5, 1, 12, 0, 0, DateTimeKind.Utc));
        using var library = await OpenAsync(folder, other);
        var scope = library.ScopeOf([folder]);

        (FileFilter, string)[] cases =
        [
            (new(), "a.md ba.md c.txt"), (new("*.md"), "a.md ba.md"), (new("**/a.md"), "a.md"), (new("./x_y/"), "ba.md"),
            (new(Path.Combine(folder, "xzy")), "c.txt"), (new(other), ""), (new("\") or (path like \"*"), ""),
            (new(ModifiedBefore: "2021-01-01"), "a.md"), (new(ModifiedAfter: "2020-05-01T12:00:01Z"), "ba.md c.txt"),
            (Having("""{"tags": "TAX"}"""), "a.md ba.md"), (Having("""{"tags": ["tax", 2024], "done": true}"""), "a.md"),
        ];
        foreach (var (filter, expected) in cases)
        {
            Assert.Equal(expected, Names(await new ListTool(filter, false, 10, 0).RunAsync(library, scope, default), "files"));
            Assert.Equal(expected, Names(await new SearchTool("boat", 10, false, filter).RunAsync(library, scope, default), "passages"));
            Assert.Equal(expected, Names(await new SearchTool("OAT", 10, true, filter).RunAsync(library, scope, default), "passages"));
        }
        Assert.Equal("a.md", Names(await new ListTool(new(), true, 1, 2).RunAsync(library, scope, default), "files"));
        Assert.Throws<MiniMilvusException>(() => new FileFilter(ModifiedAfter: "last week").ToExpression(scope));

        static FileFilter Having(string json) => new(Properties: JsonSerializer.Deserialize<Dictionary<string, JsonElement>>(json));
    }

    [Fact]
    public async Task Withdrawn_file_is_neither_listed_nor_matched_before_its_rows_are_deleted()
    {
        var folder = server.Write(_alias, ("n/a.md", "A boat."), ("n/secret.md", "A boat."));
        (await OpenAsync(folder)).Dispose();
        server.Write(_alias, ("n/.gitignore", "secret.md"));
        using var library = await OpenAsync();
        var scope = library.ScopeOf([folder]);

        Assert.Equal(2, await library.CountPassagesAsync(default));
        Assert.Equal("a.md", Names(await new ListTool(new(), false, 10, 0).RunAsync(library, scope, default), "files"));
        Assert.Equal("a.md", Names(await new SearchTool("boat", 10, true, new()).RunAsync(library, scope, default), "passages"));
    }

    [Fact]
    public async Task Exact_search_crosses_passages_and_its_line_reads_back_verbatim()
    {
        var line = string.Join(' ', Enumerable.Range(0, 120).Select(i => $"The **boat** {i} has sailed."));
        var folder = server.Write(_alias, ("n/a.md", $"# Log\r\n\r\n{line}\r\nEnd\r\n"));
        using var library = await OpenAsync(folder);
        var scope = library.ScopeOf([folder]);
        Assert.True(scope.Sources[0].Files[0].Passages > 2);

        var hits = Json(await new SearchTool(line, 10, true, new()).RunAsync(library, scope, default)).GetProperty("passages");
        Assert.Equal(3, Assert.Single(hits.EnumerateArray()).GetProperty("line").GetInt32());
        var read = new ReadTool("a.md", 0, 0, 0, Line: 3, Lines: 1);
        Assert.Equal($"{line}\r\n", Json(await read.RunAsync(library, scope, default)).GetProperty("text").GetString());
        await Assert.ThrowsAsync<MiniMilvusException>(() => (read with { Line = 5 }).RunAsync(library, scope, default));
    }

    [Fact]
    public async Task Score_is_low_for_the_best_of_unrelated_hits()
    {
        using var library = await OpenAsync(server.Write(_alias, ("n/a.md", "The boat is moored at pier four.")));

        Assert.InRange(await BestAsync("boat moored"), 0.5, 1);
        Assert.InRange(await BestAsync("quantum physics"), 0, 0.3);

        async Task<double> BestAsync(string query) =>
            Json(await new SearchTool(query, 1, false, new()).RunAsync(library, library.ScopeOf([]), default))
                .GetProperty("passages")[0].GetProperty("score").GetDouble();
    }

    private static string Names(object result, string list) => string.Join(' ', Json(result).GetProperty(list).EnumerateArray()
        .Select(f => Path.GetFileName(f.GetProperty("file").GetString())).Distinct().Order(StringComparer.Ordinal));

    private static JsonElement Json(object result) => JsonSerializer.SerializeToElement(result, JsonSerializerOptions.Web);

    private async Task<DocumentLibrary> OpenAsync(params string[] folders)
    {
        var library = await server.OpenAsync(_alias);
        foreach (var folder in folders)
        {
            await library.AddFolderAsync(folder, null, default);
        }
        return library;
    }
}
