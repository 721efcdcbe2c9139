using System.Diagnostics.Tracing;
using Grpc.Core;
using MiniMilvus.Host.Cli;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Tests;

/// <summary>A text that feeds both BM25 and matching is analyzed by the proxy alone.</summary>
public sealed class AnalyzeOnceTests(RestServer server) : IClassFixture<RestServer>
{
    /// <summary>Every stored text has this length, which tells its analyses from those of queries.</summary>
    private const int TextLength = 60;

    /// <summary>Enough for each of two shards to get index files.</summary>
    private const int Rows = 3_000;

    private static readonly string[] s_words = ["red", "foxes", "jumped", "over", "the", "lazy", "hens", "oak"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Speed", "Slow")]
    public async Task Text_is_analyzed_once_across_insert_search_flush_and_delete(int shards)
    {
        var name = $"once{shards}";
        using var analyses = new AnalysisCounter(name);
        var files = CountIndexFiles();
        var texts = await CreateAsync(name, shards);
        await InsertAsync(name, texts, Enumerable.Range(0, Rows - 5));
        await AssertPhrasesAsync(name, texts.Take(Rows - 5));
        await InsertAsync(name, texts, Enumerable.Range(Rows - 5, 5)); // Too few for a background step.
        await AssertPhrasesAsync(name, texts);
        Assert.NotEmpty(await server.SearchTextAsync(name, "fox"));
        Assert.Equal(Rows, analyses.Count);

        await FlushAsync(name, files + (2 * shards));
        await AssertPhrasesAsync(name, texts);
        await server.PostAsync("entities/delete", name, @"'filter': 'phrase_match(text, \'red fox\')'");
        Assert.Empty(await server.MatchAsync(name, "phrase_match(text, 'red fox')"));
        Assert.Equal(Rows, analyses.Count);

        using var output = new StringWriter();
        var options = new HostOptions { DataFolder = server.Folder };
        Assert.True(await VerifyVerb.RunAsync(new(options, output), againstLog: true, default) == 0, output.ToString());
    }

    [Fact]
    public async Task Delete_by_phrase_removes_exactly_its_rows_from_flushed_and_growing_segments()
    {
        const string Name = "deleted";
        var files = CountIndexFiles();
        var texts = await CreateAsync(Name, shards: 1);
        await InsertAsync(Name, texts, Enumerable.Range(0, Rows / 2));
        await FlushAsync(Name, files + 2);
        await InsertAsync(Name, texts, Enumerable.Range(Rows / 2, Rows / 2));

        await server.PostAsync("entities/delete", Name, @"'filter': 'phrase_match(text, \'red fox\')'");

        var kept = Enumerable.Range(0, Rows).Where(row => !texts[row].Contains("red foxes", StringComparison.Ordinal)).ToList();
        Assert.Contains(kept, row => texts[row].Contains("foxes red", StringComparison.Ordinal));
        Assert.InRange(kept.Count, 1, Rows - 100);
        Assert.Equal(kept.Select(row => (long)row), await QueryAsync(Name, "id >= 0"));
    }

    [Fact]
    public async Task Partial_update_and_added_field_keep_the_tokens_with_their_rows()
    {
        const string Name = "changed";
        var texts = await CreateAsync(Name, shards: 2);
        await InsertAsync(Name, texts, Enumerable.Range(0, 200));
        await server.PostAsync("collections/fields/add", Name, TextRequests.AddedField("'enable_analyzer': true, 'enable_match': true"));
        await InsertAsync(Name, texts, Enumerable.Range(200, 100));
        texts[7] = "lazy hens";
        await server.PostAsync("entities/upsert", Name, "'partialUpdate': true, 'data': [{'id': 7, 'text': 'lazy hens'}]");
        await server.PostAsync("entities/upsert", Name, "'partialUpdate': true, 'data': [{'id': 9, 'x': 'red oak'}]");

        await AssertPhrasesAsync(Name, texts.Take(300));
        Assert.Equal([9L], await server.MatchAsync(Name, "phrase_match(x, 'red oak')"));
    }

    [Fact]
    public async Task Dumped_insert_has_no_tokens()
    {
        const string Name = "dumped";
        await InsertAsync(Name, await CreateAsync(Name, shards: 1), [0]);
        var collection = await server.Grpc.DescribeCollectionAsync(new() { CollectionName = Name });
        var shard = collection.VirtualChannelNames[0];

        using var call = server.Grpc.DumpMessages(
            new() { Pchannel = shard[..shard.LastIndexOf('_')], StartTimetick = collection.CreatedTimestamp },
            deadline: DateTime.UtcNow.AddMinutes(2));
        var insert = await call.ResponseStream.ReadAllAsync().Select(response => response.Message)
            .FirstAsync(message => message.Properties["vchannel"] == shard && message.Properties["type"] == "Insert");

        Assert.Equal(0, insert.Payload[6]); // The number of fields with analyzed texts.
    }

    private async Task<string[]> CreateAsync(string name, int shards)
    {
        // The stop word makes the analyzer of this collection unique.
        var parameters = $"'enable_match': true, 'analyzer_params': {{'type': 'english', 'stop_words': ['{name}']}}";
        await server.PostAsync("collections/create", name, $"'params': {{'shardsNum': {shards}}}, {TextRequests.Bm25Schema(parameters)}");
        await AssertPhrasesAsync(name, []); // Waits until the collection is loaded.
        var random = new Random(1);
        return [.. Enumerable.Range(0, Rows).Select(_ => string.Join(' ', random.GetItems(s_words, 8)).PadRight(TextLength))];
    }

    private async Task InsertAsync(string name, string[] texts, IEnumerable<int> rows) => await server.PostAsync(
        "entities/insert", name, $"'data': [{string.Join(", ", rows.Select(row => $"{{'id': {row}, 'text': '{texts[row]}'}}"))}]");

    private async Task AssertPhrasesAsync(string name, IEnumerable<string> texts)
    {
        foreach (var phrase in new[] { "red foxes", "lazy hens", "oak oak jumped" })
        {
            var expected = texts.Index().Where(row => row.Item.Contains(phrase, StringComparison.Ordinal)).Select(row => (long)row.Index);
            Assert.Equal(expected, await QueryAsync(name, $@"phrase_match(text, \'{phrase}\')"));
        }
    }

    private async Task<IEnumerable<long>> QueryAsync(string name, string filter)
    {
        var rows = await server.PostAsync("entities/query", name, $"'filter': '{filter}', 'limit': {Rows}, 'consistencyLevel': 'Strong'");
        return rows.EnumerateArray().Select(row => row.GetProperty("id").GetInt64()).Order();
    }

    private async Task FlushAsync(string name, int indexFiles)
    {
        await server.PostAsync("snapshots/create", name, $"'snapshotName': '{name}'"); // Unlike a flush, it is never deferred.
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (CountIndexFiles() < indexFiles)
        {
            await Task.Delay(20, timeout.Token);
        }
    }

    private int CountIndexFiles() =>
        new DirectoryInfo(Path.Combine(server.Folder, "objects")) is { Exists: true } objects
            ? objects.GetFiles("*.idx", SearchOption.AllDirectories).Length
            : 0;

    private sealed class AnalysisCounter(string stopWord) : EventListener
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        protected override void OnEventSourceCreated(EventSource eventSource)
        {
            if (eventSource.Name == "MiniMilvus-Analysis")
            {
                EnableEvents(eventSource, EventLevel.Verbose);
            }
        }

        protected override void OnEventWritten(EventWrittenEventArgs eventData)
        {
            if (eventData.Payload is [string analyzer, TextLength] && analyzer.Contains(stopWord, StringComparison.Ordinal))
            {
                Interlocked.Increment(ref _count);
            }
        }
    }
}
