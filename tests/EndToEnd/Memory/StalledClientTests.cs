using System.Text.Json;
using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Client;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>Each kind of client asks for more than the heap of the server. It survives, and serves the others (Q21).</summary>
[Trait("Speed", "Slow")]
public sealed class StalledClientTests(SmallServer server) : IClassFixture<SmallServer>
{
    private const string Docs = SmallServer.Collection;
    private const string Milvus = "milvus.proto.milvus.MilvusService/";
    private const string Subscriptions = "minimilvus.subscriptions.SubscriptionService/";
    private const string RestSubscribe = "v2/vectordb/subscriptions/subscribe";

    [Fact]
    public Task Stalled_snapshots_over_rest_fit() =>
        SurvivesAsync(clients => clients.StartRestAsync(80, RestSubscribe, new { collectionName = Docs, from = "snapshot" }));

    [Fact]
    public Task Stalled_snapshots_and_exports_over_grpc_fit() => SurvivesAsync(clients => Task.WhenAll(
        clients.StartGrpcAsync(50, Subscriptions + "Subscribe", new SubscribeRequest { CollectionName = Docs, Snapshot = true }),
        clients.StartGrpcAsync(50, Subscriptions + "Export", new ExportRequest { CollectionName = Docs })));

    [Fact]
    public Task Stalled_replays_and_dumps_of_the_log_fit() => SurvivesAsync(clients => Task.WhenAll(
        clients.StartRestAsync(30, RestSubscribe, new { collectionName = Docs, from = server.FirstToken }),
        clients.StartGrpcAsync(30, Subscriptions + "Subscribe", new SubscribeRequest { CollectionName = Docs, Token = server.FirstToken }),
        clients.StartGrpcAsync(30, Milvus + "DumpMessages", new DumpMessagesRequest { Pchannel = "by-dev-rootcoord-dml_0" })));

    [Fact]
    public Task Stalled_readers_of_large_results_fit() => SurvivesAsync(clients => Task.WhenAll(
        clients.StartGrpcAsync(40, Milvus + "Query", QueryOf(rows: 400)),
        clients.StartRestAsync(10, "v2/vectordb/entities/query", RestQueryOf(rows: 400)),
        clients.StartRestAsync(10, "v1/vector/query", RestQueryOf(rows: 400))));

    [Fact]
    public Task Many_stalled_readers_of_results_below_a_megabyte_fit_and_give_way() => SurvivesAsync(async clients =>
    {
        await clients.StartGrpcAsync(400, Milvus + "Query", QueryOf(rows: 40));
        await ReadAllAsync();
    });

    [Fact]
    public Task Unfinished_requests_fit_and_give_way() => SurvivesAsync(async clients =>
    {
        var query = new QueryRequest { Expr = new string(' ', 900_000) };
        var insert = new { data = SmallServer.RowsFrom(0, 45) };
        await Task.WhenAll(
            clients.StartGrpcAsync(200, Milvus + "Query", query, finishesRequest: false),
            clients.StartRestAsync(200, "v2/vectordb/entities/insert", insert, finishesRequest: false));
        await ReadAllAsync();
    });

    [Fact]
    public async Task Healthy_replays_that_do_not_fit_together_each_receive_every_row_once()
    {
        using var client = new MilvusClient(new Uri($"http://{server.Process.GrpcAddress}"));
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            var ids = new List<long>();
            await foreach (var change in client.GetCollection(Docs).SubscribeAsync(SubscriptionStart.After(server.FirstToken)))
            {
                ids.AddRange(change.Fields.OfType<FieldData<long>>().SelectMany(column => column.Data));
                if (ids.Count >= SmallServer.Rows)
                {
                    break;
                }
            }

            Assert.Equal(Enumerable.Range(0, SmallServer.Rows).Select(id => (long)id), ids);
        }));
        await server.AssertReleasedAsync();
    }

    /// <summary>The stalled clients come first, because the transport's buffers must not outlast them.</summary>
    [Theory]
    [InlineData(16, false)] // The unread ones must not use up the connection's window.
    [InlineData(80, true)]
    public async Task Large_requests_on_one_connection_take_turns(int count, bool isCompressed)
    {
        await SurvivesAsync(clients => clients.StartGrpcAsync(400, Milvus + "Query", QueryOf(rows: 40)));
        var options = new GrpcChannelOptions { HttpHandler = Http2Handler.Create(), DisposeHttpClient = true };
        using var channel = GrpcChannel.ForAddress($"http://{server.Process.GrpcAddress}", options);
        var client = new MilvusService.MilvusServiceClient(channel);
        var request = new HasCollectionRequest { CollectionName = Docs, Base = new() { Properties = { ["pad"] = new('x', 5 << 20) } } };
        Metadata headers = isCompressed ? [new("grpc-internal-encoding-request", "gzip")] : [];
        var calls = Enumerable.Range(0, count).Select(_ => client.HasCollectionAsync(request, headers).ResponseAsync);
        var answers = await Task.WhenAll(calls).WaitAsync(TimeSpan.FromMinutes(3));
        Assert.All(answers, answer => Assert.True(answer.Value, answer.Status.Reason));
        await server.AssertReleasedAsync();
    }

    [Fact]
    public async Task Request_that_the_heap_could_never_hold_is_rejected_unread()
    {
        using var client = server.Process.Connect();
        var error = await Assert.ThrowsAsync<MilvusException>(() => client.GetCollection(Docs).QueryAsync(new string(' ', 90 << 20)));
        Assert.Contains("request too large for the server's memory", error.Message, StringComparison.Ordinal);
        await server.AssertReleasedAsync();
    }

    [Fact]
    public async Task Imports_complete_beside_stalled_subscribers()
    {
        const int jobs = 6, rows = 300;
        await server.CreateAsync("imported");
        await using (var clients = new StalledClients(server.Process.GrpcAddress))
        {
            var stalling = clients.StartGrpcAsync(60, Subscriptions + "Export", new ExportRequest { CollectionName = Docs });
            await Task.WhenAll(Enumerable.Range(0, jobs).Select(job => ImportAsync($"{job}.json", SmallServer.RowsFrom(job * rows, rows))));
            await stalling;
        }

        Assert.Equal(jobs * rows, await CountAsync("imported"));
        await server.PostAsync("collections/drop", new { collectionName = "imported" });
        await server.AssertReleasedAsync();
    }

    private static QueryRequest QueryOf(int rows) => new() { CollectionName = Docs, Expr = $"id < {rows}", OutputFields = { "*" } };

    private static object RestQueryOf(int rows) =>
        new { collectionName = Docs, filter = "id >= 0", limit = rows, outputFields = new List<string> { "*" } };

    private async Task SurvivesAsync(Func<StalledClients, Task> stall)
    {
        await using (var clients = new StalledClients(server.Process.GrpcAddress))
        {
            await stall(clients);
            server.AssertMemorySufficed();
            await server.CreateAsync("neighbor");
            await server.PostAsync("entities/upsert", new { collectionName = "neighbor", data = SmallServer.RowsFrom(0, 1) });
            Assert.Equal(SmallServer.Rows, await CountAsync(Docs));
            server.AssertMemorySufficed();
        }

        await server.AssertReleasedAsync();
        await ReadAllAsync();
    }

    /// <summary>The result needs more than half of the memory for messages.</summary>
    private async Task ReadAllAsync()
    {
        var all = await server.PostAsync("entities/query", RestQueryOf(SmallServer.Rows));
        Assert.Equal(SmallServer.Rows, all.AsArray().Count);
    }

    private async Task<int> CountAsync(string collectionName)
    {
        string[] outputFields = ["count(*)"];
        var rows = await server.PostAsync("entities/query", new { collectionName, filter = "", outputFields });
        return (int)rows[0]!["count(*)"]!;
    }

    private async Task ImportAsync(string file, object[] rows)
    {
        await File.WriteAllBytesAsync(Path.Combine(server.Folder.Data, "import", file), JsonSerializer.SerializeToUtf8Bytes(rows));
        string[][] files = [[file]];
        var job = await server.PostAsync("jobs/import/create", new { collectionName = "imported", files });
        await BackgroundProcess.WaitAsync([], async () =>
        {
            var found = await server.PostAsync("jobs/import/describe", job);
            Assert.True((string?)found["state"] != "Failed", $"{found}");
            return ((string?)found["state"] == "Completed" ? 0 : 1, $"expected a completed import, found {found}");
        });
    }
}
