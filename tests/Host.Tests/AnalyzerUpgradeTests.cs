using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Host.Tests;

/// <summary>
/// The archive has a data folder and a backup that commit 299dc2ed wrote. The collection "old" has the rows below, two flushed and two in
/// the log. Its field "text" uses the english analyzer, and its fields have parameters that are invalid in analyzer version 2.
/// </summary>
public sealed class AnalyzerUpgradeTests : IAsyncLifetime
{
    private const string Rows = """
        'data': [{'id': 1, 'text': 'a new bicycle'}, {'id': 2, 'text': 'the evening news'},
            {'id': 3, 'text': 'he answered quickly'}, {'id': 4, 'text': 'a quick answer'}]
        """;

    private const string English = "'enable_match': true, 'analyzer_params': {'type': 'english'}";

    private readonly RestServer _server = new();
    private readonly TemporaryFolder _archive = new();

    public async ValueTask InitializeAsync() => await _server.StartFromAsync("analyzer-version-1.zip", _archive.Path);

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _archive.Delete();
    }

    [Fact]
    public async Task An_existing_collection_keeps_its_tokens_through_schema_changes()
    {
        await AssertVersion1Async("old");
        await _server.PostAsync("collections/rename", "old", "'newCollectionName': 'renamed'");
        await _server.PostAsync(
            "collections/fields/alter_properties", "renamed", "'fieldName': 'text', 'fieldParams': {'max_length': 300}");
        await _server.PostAsync("collections/fields/add", "renamed", TextRequests.AddedField(English));
        await AssertVersion1Async("renamed");

        Assert.Equal(0, (await _server.Grpc.TruncateCollectionAsync(new() { CollectionName = "renamed" })).Status.Code);
        await _server.PostAsync("entities/insert", "renamed", Rows);
        await _server.PostAsync("entities/insert", "renamed", "'data': [{'id': 5, 'text': '', 'x': 'quickly'}]");
        await AssertVersion1Async("renamed");
        Assert.Equal([5], await _server.MatchAsync("renamed", "text_match(x, 'quick')")); // An added field has the current version.
    }

    [Fact]
    public async Task A_restored_or_copied_collection_keeps_its_tokens()
    {
        await RestoreAsync(Path.Combine(_archive.Path, "backup"), "restored");
        await AssertVersion1Async("restored");

        var schema = (await _server.Grpc.DescribeCollectionAsync(new DescribeCollectionRequest { CollectionName = "old" })).Schema;
        var created = await _server.Grpc.CreateCollectionAsync(new() { CollectionName = "copy", Schema = schema.ToByteString() });
        Assert.Equal("", created.Reason);
        await _server.PostAsync("indexes/create", "copy", "'indexParams': [{'fieldName': 'words', 'metricType': 'BM25'}]");
        await _server.PostAsync("collections/load", "copy");
        await _server.PostAsync("entities/insert", "copy", Rows);
        await AssertVersion1Async("copy");
    }

    [Fact]
    public async Task A_new_collection_has_the_current_version_also_after_a_restore()
    {
        await _server.PostAsync("collections/create", "current", TextRequests.Bm25Schema(English));
        await _server.PostAsync("entities/insert", "current", Rows);
        var backup = Path.Combine(_archive.Path, "current");
        Assert.Equal(0, await CommandLine.RunAsync(["backup", "current", "--to", backup, "--data", _server.Folder]));
        await RestoreAsync(backup, "restored");
        foreach (var collection in new[] { "current", "restored" })
        {
            Assert.Equal([2], await _server.SearchTextAsync(collection, "news"));
            Assert.Equal([3, 4], await _server.MatchAsync(collection, "text_match(text, 'quick')"));
            var described = await _server.PostAsync("collections/describe", collection);
            Assert.DoesNotContain("analyzer_version", described.GetRawText(), StringComparison.Ordinal);
        }
    }

    /// <summary>Many programs create their collection at every start.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Creating_an_existing_collection_again_succeeds_and_keeps_its_version()
    {
        await _server.PostAsync("collections/create", "again", TextRequests.Bm25Schema(English + ", 'analyzer_version': 1"));
        await _server.PostAsync("collections/create", "again", TextRequests.Bm25Schema(English));
        await _server.PostAsync("entities/insert", "again", Rows);
        await AssertVersion1Async("again");
    }

    [Fact]
    public async Task Collection_that_records_no_analyzer_version_can_be_created_again()
    {
        var schema = (await _server.Grpc.DescribeCollectionAsync(new DescribeCollectionRequest { CollectionName = "old" })).Schema;
        Assert.Equal("", await CreateAsync());
        foreach (var parameters in schema.Fields.Select(field => field.TypeParams))
        {
            parameters.Remove(new() { Key = "analyzer_version", Value = "1" });
        }

        Assert.Equal("", await CreateAsync());
        await AssertVersion1Async("old");

        async Task<string> CreateAsync() =>
            (await _server.Grpc.CreateCollectionAsync(new() { CollectionName = "old", Schema = schema.ToByteString() })).Reason;
    }

    private async Task RestoreAsync(string backup, string name) => Assert.Equal(
        0, await CommandLine.RunAsync(["restore", "--from", backup, "--to", $"{_server.Server.GrpcAddress}", "--collection", name]));

    /// <summary>Porter's stemmer conflates "news" with "new", but not "quickly" with "quick".</summary>
    private async Task AssertVersion1Async(string collection)
    {
        Assert.Equal([1, 2], await _server.SearchTextAsync(collection, "news"));
        Assert.Equal([3], await _server.SearchTextAsync(collection, "quickly"));
        Assert.Equal([4], await _server.MatchAsync(collection, "text_match(text, 'quick')"));
        var tokens = await _server.PostAsync("common/run_analyzer", collection, "'fieldName': 'text', 'text': ['quickly']");
        Assert.Equal("""{"results":[{"tokens":[{"token":"quickli"}]}]}""", tokens.GetRawText());
    }
}
