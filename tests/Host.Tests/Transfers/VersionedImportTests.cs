using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Formats;

namespace MiniMilvus.Host.Tests.Transfers;

/// <summary><c>minimilvus import</c> into a collection that declares documents and versions.</summary>
public sealed class VersionedImportTests(RestServer server) : IClassFixture<RestServer>, IDisposable
{
    private const string ByKey = """ "minimilvus.version_field": "version" """;
    private const string ByDocument = ByKey + """, "minimilvus.document_field": "doc" """;

    private readonly RowCommands _commands = new(server);

    public void Dispose() => _commands.Dispose();

    [Theory]
    [InlineData("up", new[] { 3, 4, 5 }, "imported 9 rows into collection 'up'\nremoved 2 rows that newer versions no longer have\n")]
    [InlineData("down", new[] { 5, 4, 3 }, "imported 2 rows into collection 'down'\nskipped 7 rows of outdated versions\n")]
    public async Task Files_in_any_order_leave_the_highest_version_and_count_what_they_did(string name, int[] versions, string messages)
    {
        await CreateAsync(name, ByDocument, shards: 1);

        await _commands.ImportAsync(name, [.. versions.Select(version => _commands.Save($"{version}.jsonl", Document(version)))]);

        Assert.Equal(["a0 5", "a1 5"], await RowsAsync(name));
        Assert.Equal(messages, $"{_commands.Messages}");
    }

    [Fact]
    public async Task Versions_that_are_shuffled_across_batches_leave_the_highest()
    {
        await CreateAsync("shuffled", ByDocument);
        var documents = Enumerable.Range(0, (IRowSource.ChunkRows / 9) + 200).Select(n => $"d{n}_").ToList();
        string[] rows = [.. documents.SelectMany(doc => Enumerable.Range(3, 3).SelectMany(version => Document(version, doc)))];
        new Random(1).Shuffle(rows);
        var path = _commands.Save("rows.jsonl", rows);

        await _commands.ImportAsync("shuffled", path);
        await _commands.ImportAsync("shuffled", path);

        var expected = documents.SelectMany(doc => new[] { $"{doc}0 5", $"{doc}1 5" }).Order(StringComparer.Ordinal);
        Assert.Equal(expected, await RowsAsync("shuffled"));
        Assert.EndsWith(
            $"imported {2 * documents.Count} rows into collection 'shuffled'\nskipped {7 * documents.Count} rows of outdated versions\n",
            $"{_commands.Messages}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Times_are_compared_as_instants_and_each_key_is_a_document()
    {
        await CreateAsync("timed", ByKey, versionType: "Timestamptz");
        const string Header = "id,doc,tenant,vector,version", Start = "a,,acme,\"[1,1]\",";
        var path = _commands.Save("rows.csv", Header, Start + "2026-01-01T11:00:00Z", Start + "2026-01-01T12:00:00+02:00");
        var twice = _commands.Save("twice.csv", Header, Start + "2026-01-01T12:00:00Z", Start + "2026-01-01T14:00:00+02:00");

        await _commands.ImportAsync("timed", path);
        await Assert.ThrowsAsync<MiniMilvusException>(() => _commands.ImportAsync("timed", twice));

        Assert.Equal(["a 2026-01-01T11:00:00Z"], await RowsAsync("timed"));
        Assert.StartsWith("imported 1 rows into collection 'timed'\nskipped 1 rows", $"{_commands.Messages}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("same_version", "a", "acme", 2)]
    [InlineData("other_document", "b", "acme", 3)]
    [InlineData("other_tenant", "a", "zen", 3)]
    public async Task Key_whose_row_would_depend_on_the_order_writes_nothing(string name, string doc, string tenant, int version)
    {
        await CreateAsync(name, ByDocument);
        var path = _commands.Save("a.jsonl", Row("k", "a", 1), Row("k", "a", 2));
        var conflicting = _commands.Save("b.jsonl", Row("k", doc, version, tenant));

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => _commands.ImportAsync(name, path, conflicting));

        Assert.Contains("in one document, and once per version, found k in", error.Message, StringComparison.Ordinal);
        Assert.Empty(await RowsAsync(name));
    }

    [Theory]
    [InlineData("jsonl")]
    [InlineData("parquet")]
    public async Task Export_and_import_copy_the_rows_and_the_rule(string format)
    {
        var copy = $"{format}_copy";
        await CreateAsync(format, ByDocument);
        await _commands.ImportAsync(format, _commands.Save("a.jsonl", [.. Document(3), .. Document(3, "b"), .. Document(3, "c")]));
        await _commands.ImportAsync(format, _commands.Save("b.jsonl", Document(5)));
        await _commands.PostAsync("entities/delete", format, """ "filter": "doc == 'c' and tenant == 'acme'", "version": 4 """);
        await _commands.CreateLikeAsync(format, copy);

        Assert.Equal(0, await _commands.RunAsync("export", format, "--to", _commands.PathOf($"all.{format}")));
        await _commands.ImportAsync(copy, _commands.PathOf($"all.{format}"));
        await _commands.ImportAsync(copy, _commands.Save("late.jsonl", Document(4)));

        Assert.Equal(["a0 5", "a1 5", "b0 3", "b1 3", "b2 3", "b3 3"], await RowsAsync(copy));
        Assert.Equal(await _commands.ExportAsync(format), await _commands.ExportAsync(copy));
    }

    /// <summary>The document shrinks: its versions 3, 4 and 5 have four, three and two rows.</summary>
    private static IEnumerable<string> Document(int version, string doc = "a") =>
        Enumerable.Range(0, 7 - version).Select(n => Row($"{doc}{n}", doc, version));

    private static string Row(string id, string doc, int version, string tenant = "acme") =>
        $$"""{"id": "{{id}}", "doc": "{{doc}}", "tenant": "{{tenant}}", "version": {{version}}, "vector": [1, 1]}""";

    private async Task<IEnumerable<string>> RowsAsync(string name) => (await _commands.ExportAsync(name))
        .Select(line => JsonElement.Parse(line))
        .Select(row => $"{row.GetProperty("id")} {row.GetProperty("version")}")
        .Order(StringComparer.Ordinal);

    private async Task CreateAsync(string name, string properties, int shards = 2, string versionType = "Int64")
    {
        await _commands.PostAsync("collections/create", name, $$$"""
            "params": {"shardsNum": {{{shards}}}}, "indexParams": [{"fieldName": "vector", "metricType": "L2"}], "schema": {"fields": [
              {"fieldName": "id", "dataType": "VarChar", "isPrimary": true, "elementTypeParams": {"max_length": 16}},
              {"fieldName": "doc", "dataType": "VarChar", "elementTypeParams": {"max_length": 16}},
              {"fieldName": "tenant", "dataType": "VarChar", "isPartitionKey": true, "elementTypeParams": {"max_length": 8}},
              {"fieldName": "version", "dataType": "{{{versionType}}}"},
              {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}}]}
            """);
        await _commands.PostAsync("collections/alter_properties", name, $$""" "properties": { {{properties}} } """);
    }
}
