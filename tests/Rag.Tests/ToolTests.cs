using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Mcp;
using MiniMilvus.Rag.Terminal;
using MiniMilvus.Rag.Tests.Library;
using MiniMilvus.Rag.Tests.Support;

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
        await Assert.ThrowsAsync<MiniMilvusException>(() => SearchAsync(library, "boat", filter: new(ModifiedAfter: "last week")));
    }

    [Fact]
    public async Task Filters_see_front_matter_that_exceeds_its_column()
    {
        var words = Enumerable.Range(0, 100).Select(i => $"{new string('é', 150)}{i:D2}").ToList();
        var list = $"---\ndone: true\ntags: [{string.Join(", ", words)}, Tax]\n---\nA boat.";
        var folder = server.Write(
            _alias, ("n/list.md", list), ("n/small.md", "---\ntags: tax\n---\nA boat."),
            ("n/keys.md", $"---\n{string.Concat(words.Select(word => $"{word}: x\n"))}---\nA boat."));
        using var library = await OpenAsync(folder, server.Write(_alias, ("n2/secret.md", list)));
        var scope = library.ScopeOf([folder]);

        (string, string)[] cases =
        [
            ("""{"tags": "tax"}""", "list.md small.md"), ("""{"tags": "tax", "done": true}""", "list.md"),
            ("""{"tags": "tax", "done": false}""", ""), ($$"""{"{{words[^1]}}": "x"}""", "keys.md"),
        ];
        foreach (var (json, expected) in cases)
        {
            var filter = Having(json);
            Assert.Equal(expected, Names(await new ListTool(filter, false, 10, 0).RunAsync(library, scope, default), "files"));
            Assert.Equal(expected, Names(await new SearchTool("boat", 10, false, filter).RunAsync(library, scope, default), "passages"));
        }
    }

    [Fact]
    public async Task Detected_encoding_is_reported_across_restarts_until_the_file_is_converted()
    {
        const string text = "Grüße aus der Küche in Kaunas\n";
        var folder = server.Write(_alias, ("n/sure.md", """**Grüße** {"DetectedEncoding":"none"}"""));
        await File.WriteAllBytesAsync(Path.Combine(folder, "a.txt"), Samples.In("windows-1252", text));
        using var first = await OpenAsync(folder);
        using var restarted = await OpenAsync();
        await restarted.RefreshAsync(null, default);
        foreach (var library in new[] { first, restarted })
        {
            var read = Json(await new ReadTool("a.txt", 0, 0, 99).RunAsync(library, library.ScopeOf([]), default));
            var hit = (await SearchAsync(library, "Kaunas")).GetProperty("passages")[0];
            Assert.All([read, hit], r => Assert.Equal("windows-1252", r.GetProperty("detectedEncoding").GetString()));
            Assert.Equal(["a.txt: read as windows-1252"], Wording.Encodings(library.Sources[0]));
            Assert.Empty(Wording.Warnings(library.Sources[0]));
        }
        server.Write(_alias, ("n/a.txt", text));
        await restarted.RefreshAsync(null, default);
        Assert.Empty(Wording.Encodings(restarted.Sources[0]));
    }

    [Fact]
    public async Task Warning_is_reported_across_restarts_until_the_file_is_repaired()
    {
        const string text = "Eglė;Kaunas\n";
        var folder = server.Write(_alias, ("n/sure.md", """**Eglė** {"Warning":"none"}"""));
        await File.WriteAllBytesAsync(Path.Combine(folder, "a.csv"), [.. Samples.In("utf-8", $"\uFEFF{text}"), 0xE9]);
        using var first = await OpenAsync(folder);
        using var restarted = await OpenAsync();
        await restarted.RefreshAsync(null, default);
        foreach (var library in new[] { first, restarted })
        {
            var read = Json(await new ReadTool("a.csv", 0, 0, 99).RunAsync(library, library.ScopeOf([]), default));
            var hit = (await SearchAsync(library, "Kaunas")).GetProperty("passages")[0];
            Assert.All([read, hit], r => Assert.Contains("U+FFFD", r.GetProperty("warning").GetString(), StringComparison.Ordinal));
            Assert.Equal("""["a.csv"]""", Assert.Single(Warnings(library)).GetProperty("paths").GetRawText());
        }
        server.Write(_alias, ("n/a.csv", text));
        await restarted.RefreshAsync(null, default);
        Assert.Empty(Warnings(restarted));

        static IEnumerable<JsonElement> Warnings(DocumentLibrary library) =>
            Json(StatusTool.Run(library.ScopeOf([]), null)).GetProperty("sources")[0].GetProperty("warnings").EnumerateArray();
    }

    [Fact]
    public async Task Hidden_text_stays_marked_in_the_store()
    {
        using var library = await OpenAsync(server.Write(_alias, ("n/a.html", "<p hidden>A berth was $4.</p><p>A berth is $9.</p>")));
        var read = Json(await new ReadTool("a.html", 0, 0, 99).RunAsync(library, library.ScopeOf([]), default));
        var hit = (await SearchAsync(library, "berth")).GetProperty("passages")[0];
        Assert.All([read, hit], r => Assert.Equal("A berth was $4.", Assert.Single(r.GetProperty("hidden").EnumerateArray()).GetString()));
        var document = await library.OpenAsync(library.Sources[0].Id, "a.html", default);
        Assert.Equal([true, false], document!.Blocks.Select(block => block.IsHidden));
    }

    [Fact]
    public async Task Outdated_version_is_not_served_before_the_file_is_read_again()
    {
        var folder = server.Write(_alias, ("n/touched.md", "A boat."), ("n/secret.md", "A boat."));
        (await OpenAsync(folder)).Dispose();
        server.Write(_alias, ("n/secret.md", "N obng."));
        Array.ForEach(Directory.GetFiles(folder), file => File.SetLastWriteTimeUtc(file, DateTime.UtcNow.AddMinutes(-1)));
        using var library = await OpenAsync();

        Assert.Equal("touched.md", Names(await SearchAsync(library, "boat"), "passages"));
        Assert.Null(await library.OpenAsync(library.Sources[0].Id, "secret.md", default));
        await library.RefreshAsync(null, default);
        Assert.Equal("secret.md", Names(await SearchAsync(library, "obng", exact: true), "passages"));
    }

    [Fact]
    public async Task Every_line_of_an_email_is_found_except_base64()
    {
        string[] lines =
        [
            "Received: from relay.example", "\tby gateway with ESMTP", "Message-ID: <4711@example.org>", "Subject: Gate",
            "Content-Type: multipart/alternative; boundary=cut", "", "--cut", "", "Only in plain text.", new('A', 76), "--cut",
            "Content-Type: text/html", "", "<a href=\"/track/99\">It sticks.</a>", "--cut--",
        ];
        using var library = await OpenAsync(server.Write(_alias, ("n/a.eml", string.Join("\r\n", lines))));

        foreach (var line in lines.Where(line => line.Length > 0))
        {
            Assert.Equal(line[0] == 'A' ? "" : "a.eml", Names(await SearchAsync(library, line, exact: true), "passages"));
        }
        var hits = await library.SearchAsync(library.ScopeOf([]), "ESMTP", 10, default);
        Assert.Contains(lines[1], hits[0].Passage.Text, StringComparison.Ordinal);
        Assert.Equal("Gate\nIt sticks.", hits[1].Passage.Text);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Hit_in_a_csv_file_names_the_columns(bool exact)
    {
        var rows = string.Concat(Enumerable.Range(0, 50).Select(i => $"lamp{i};{i};7\n"));
        using var library = await OpenAsync(server.Write(_alias, ("n/a.csv", $"Inventory\nitem;\"price; net\";stock\n{rows}oar;3;4\n")));

        var hit = (await SearchAsync(library, "oar", exact)).GetProperty("passages")[0];
        Assert.Contains("oar;3;4", hit.GetProperty("text").GetString(), StringComparison.Ordinal);
        Assert.Equal("""["item","price; net","stock"]""", hit.GetProperty("columns").GetRawText());
    }

    [Fact]
    public async Task Search_uses_keywords_and_says_so_if_the_query_cannot_be_embedded()
    {
        using var library = await OpenAsync(server.Write(_alias, ("n/a.md", "A canoe."), ("n/b.md", "A lamp.")));
        server.Model.BeforeEmbedding = texts => texts is ["canoe"] ? throw MiniMilvusException.Unavailable("no quota") : Task.CompletedTask;

        var result = await SearchAsync(library, "canoe");
        Assert.Equal("a.md", Names(result, "passages"));
        Assert.Matches("keyword only.*no quota", result.GetProperty("warning").GetString());
        Assert.Null((await SearchAsync(library, "lamp")).GetProperty("warning").GetString());
    }

    [Fact]
    public async Task Private_key_in_utf16_is_not_indexed()
    {
        var folder = server.Write(_alias, ("n/a.md", "A boat."));
        await File.WriteAllBytesAsync(Path.Combine(folder, "b.txt"), Samples.In("utf-16", "-----BEGIN PRIVATE KEY-----\r\nbm90IGEga2V5"));
        using var library = await OpenAsync(folder);

        Assert.Contains(new SourceFile("b.txt", 0, SkippedFiles.PrivateKey), library.Sources[0].Files);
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

    private static FileFilter Having(string json) => new(Properties: JsonSerializer.Deserialize<Dictionary<string, JsonElement>>(json));

    private static async Task<JsonElement> SearchAsync(
        DocumentLibrary library, string query, bool exact = false, FileFilter? filter = null) =>
        Json(await new SearchTool(query, 10, exact, filter ?? new()).RunAsync(library, library.ScopeOf([]), default));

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
