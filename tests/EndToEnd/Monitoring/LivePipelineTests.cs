using System.Net.ServerSentEvents;
using System.Text.Json;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>The event stream of a real server: an insert on its way, and a search that waits for it.</summary>
public sealed class LivePipelineTests : IDisposable
{
    private readonly DataFolder _folder = new();
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromSeconds(60));

    public void Dispose()
    {
        _patience.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Inserted_rows_are_seen_on_their_whole_way_and_nothing_of_what_they_hold()
    {
        await using var server = await ServerProcess.StartAsync(_folder.Data);
        using var client = server.Connect();
        var collection = await client.CreateCollectionAsync("watched",
        [
            FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateVarchar("text", maxLength: 50),
            FieldSchema.CreateFloatVector("vector", dimension: 2),
        ]);
        await collection.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2);
        await collection.LoadAsync();
        using var http = new HttpClient { BaseAddress = new Uri($"http://{server.HttpAddress}") };
        await using var stream = await http.GetStreamAsync("/webui/events", _patience.Token);
        await using var events = SseParser.Create(stream).EnumerateAsync(_patience.Token).GetAsyncEnumerator();
        var told = "";
        await FindAsync("snapshot", _ => true);

        await collection.InsertAsync(
            [FieldData.Create("id", [1L]), FieldData.CreateVarChar("text", ["never to be told"]),
                FieldData.CreateFloatVector("vector", [new[] { 1f, 2f }])]);
        string[] way = ["received", "checked", "routed", "sent", "accepted", "stamped", "in a segment", "in order", "in a group", "durable",
            "acknowledged", "read", "searchable", "collected"];
        var entry = await FindAsync("log", log => log.GetProperty("entries").EnumerateArray().Any(HasGoneTheWay));
        Assert.Equal(1, entry.GetProperty("entries").EnumerateArray().First(HasGoneTheWay).GetProperty("rows").GetInt32());

        await collection.SearchAsync<float>(
            "vector", [new[] { 1f, 2f }], SimilarityMetricType.L2, 1, new() { ConsistencyLevel = ConsistencyLevel.Strong });
        var search = await FindAsync("search", _ => true);
        Assert.Equal(1, search.GetProperty("results").GetInt32());
        Assert.Single(search.GetProperty("shards").EnumerateArray().ToArray());

        await collection.FlushAsync();
        await FindAsync("segments",
            log => log.GetProperty("segments").EnumerateArray().Any(s => s.GetProperty("state").GetString() is "sealed" or "indexed"));
        Assert.DoesNotContain("never to be told", told, StringComparison.Ordinal);

        bool HasGoneTheWay(JsonElement e) =>
            e.GetProperty("kind").GetString() == "insert" && way.All(s => e.GetProperty("stations").TryGetProperty(s, out _));

        async Task<JsonElement> FindAsync(string type, Func<JsonElement, bool> fits)
        {
            while (await events.MoveNextAsync())
            {
                told += events.Current.Data;
                if (events.Current.EventType == type && JsonElement.Parse(events.Current.Data) is var data && fits(data))
                {
                    return data;
                }
            }

            throw new InvalidOperationException($"the stream ended before the {type} that was awaited:\n{told}");
        }
    }

    [Fact]
    public async Task Page_reports_a_wait_that_ended_before_the_search_was_sent()
    {
        Tools.Require("node");
        foreach (var script in Directory.GetFiles(Path.Combine(Tools.Root, "src/LiveView/Page"), "*.js"))
        {
            File.Copy(script, Path.Combine(_folder.Path, Path.GetFileName(script)));
        }

        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "package.json"), """{ "type": "module" }""");
        const string Script = """
            import { waitedBriefly } from './way.js';
            for (const ready of [135, 125]) {
              console.log(waitedBriefly({ stations: { received: 100, sent: 130 }, shards: [{ waited: true, ready }] }));
            }
            """;
        var result = await Tools.RunAsync(TimeSpan.FromMinutes(1), "node", ["--input-type=module", "--eval", Script], _folder.Path);
        Assert.Equal((0, "waited 5.0 ms for the log\nwaited 25.0 ms for the log\n"), result);
    }
}
