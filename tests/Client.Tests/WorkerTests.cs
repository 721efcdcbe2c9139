using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using MiniMilvus.Host;
using MiniMilvus.Launcher;
using static MiniMilvus.Client.Tests.RealServer;

namespace MiniMilvus.Client.Tests;

/// <summary>The requests that an ingestion worker needs, against the real server.</summary>
[Collection(nameof(RealServer))]
public sealed class WorkerTests(RealServer server)
{
    private const string OddPath = "a\" or path != \"";

    [Fact]
    public async Task Replacement_deletes_the_other_rows_of_its_document_and_may_be_empty()
    {
        var collection = await server.CreateAsync(FieldSchema.CreateVarchar("path", 100));
        await collection.InsertAsync([.. Rows(1, 2, 3, 4), FieldData.CreateVarChar("path", [OddPath, OddPath, OddPath, "b"])]);
        var replace = new UpsertParameters { ReplaceFilter = "path == {path}", FilterTemplates = { ["path"] = OddPath } };

        var result = await collection.UpsertAsync([.. Rows(1, 5), FieldData.CreateVarChar("path", [OddPath, OddPath])], replace);
        Assert.Equal((2, 2), (result.UpsertCount, result.DeleteCount));
        Assert.Equal([1, 4, 5], await KeysAsync(collection));

        await collection.UpsertAsync([FieldData.Create<long>("id", []), FieldData.CreateFloatVector("vector", [])], replace);
        Assert.Equal([4], await KeysAsync(collection));
        Assert.Equal(0, (await collection.UpsertAsync([], replace)).DeleteCount);
        await Assert.ThrowsAsync<MilvusException>(() => collection.UpsertAsync([], new UpsertParameters { ReplaceFilter = "" }));
    }

    [Fact]
    public async Task Partial_upsert_keeps_the_omitted_fields_of_the_row_in_its_partition()
    {
        var collection = await server.CreateAsync(FieldSchema.Create<long>("year"));
        await collection.CreatePartitionAsync("old");
        await collection.InsertAsync([.. Rows(7), FieldData.Create("year", [1990L])], new InsertParameters { PartitionName = "old" });

        await collection.UpsertAsync(
            [FieldData.Create("id", [7L]), FieldData.Create("year", [1991L])],
            new UpsertParameters { PartialUpdate = true, PartitionName = "old" });

        var row = await collection.QueryAsync("id == 7", new QueryParameters { OutputFields = { "*" }, PartitionNames = { "old" } });
        Assert.Equal([1991], row.Column<long>("year").Data);
        Assert.Equal([7, 0], row.OfType<FloatVectorFieldData>().Single()[0].ToArray());
    }

    [Fact]
    public async Task Write_that_another_client_repeats_with_the_same_key_is_applied_once()
    {
        var collection = await server.CreateAsync();
        using var successor = new MilvusClient(server.Endpoint, new MilvusClientOptions { Retry = MilvusRetryPolicy.None });
        Func<MilvusCollection, Task<MutationResult>>[] writes =
        [
            c => c.InsertAsync(Rows(1, 2), new InsertParameters { IdempotencyKey = "insert" }),
            c => c.UpsertAsync(Rows(3), new UpsertParameters { IdempotencyKey = "upsert" }),
            c => c.DeleteAsync("id > {least}", new DeleteParameters { IdempotencyKey = "delete", FilterTemplates = { ["least"] = 1 } }),
        ];
        List<ulong> timestamps = [];
        foreach (var write in writes)
        {
            timestamps.Add((await write(collection)).Timestamp);
        }

        await collection.InsertAsync(Rows(4));
        foreach (var (write, timestamp) in writes.Zip(timestamps))
        {
            Assert.Equal(timestamp, (await write(successor.GetCollection(collection.Name))).Timestamp);
        }

        Assert.Equal([1, 4], await KeysAsync(collection));
    }

    [Theory]
    [InlineData("")]
    [InlineData(" ")]
    [InlineData("Küche")]
    [InlineData("two\nlines")]
    public async Task Key_that_a_header_cannot_carry_is_rejected(string key) => await Assert.ThrowsAsync<ArgumentException>(
        () => server.Client.GetCollection("any").InsertAsync(Rows(1), new InsertParameters { IdempotencyKey = key }));

    [Fact]
    public async Task Renamed_handle_keeps_working_and_a_rejected_name_changes_nothing()
    {
        var (collection, other) = (await server.CreateAsync(), await server.CreateAsync());
        var oldName = collection.Name;
        await collection.InsertAsync(Rows(1));

        await Assert.ThrowsAsync<MilvusException>(() => collection.RenameAsync(other.Name));
        Assert.Equal(oldName, collection.Name);
        await collection.RenameAsync($"{oldName}_renamed");

        Assert.Equal([1], await KeysAsync(collection));
        Assert.False(await server.Client.HasCollectionAsync(oldName));
    }

    [Fact]
    public async Task Requests_of_a_worker_succeed_if_each_first_reply_is_lost()
    {
        using var channel = GrpcChannel.ForAddress(server.Endpoint);
        var options = new MilvusClientOptions { Retry = new() { InitialBackoff = TimeSpan.Zero } };
        using var client = new MilvusClient(options, channel.Intercept(new FirstRepliesLost()));

        var collection = await client.CreateCollectionAsync(
            "lost", [FieldSchema.Create<long>("id", isPrimaryKey: true, autoId: true), FieldSchema.CreateFloatVector("vector", 2)]);
        await collection.CreatePartitionAsync("old");
        await collection.CreateIndexAsync("vector", IndexType.AutoIndex, SimilarityMetricType.L2);
        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync();
        await client.CreateAliasAsync("lost", "lost_alias");
        await client.AlterAliasAsync("lost", "lost_alias");
        await collection.InsertAsync(Rows(1)[1..]);
        await collection.AlterAsync(new Dictionary<string, string> { ["position"] = "1" });
        await collection.FlushAsync();
        var watermark = await collection.SubscribeAsync(subscription: "worker").FirstAsync();
        await collection.AcknowledgeAsync("worker", watermark.Token);
        await collection.DropSubscriptionAsync("worker");
        Assert.Equal(1, await collection.CountAsync());
        await collection.ReleaseAsync();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Request_that_cannot_be_repeated_waits_for_a_stopped_server_because_it_was_never_sent()
    {
        var folder = new TemporaryFolder();
        var settings = TestHost.In(folder.Path) with { GrpcPort = ReservedPorts.Take() };
        var log = new RecordingLogger();
        var retry = new MilvusRetryPolicy { InitialBackoff = TimeSpan.FromMilliseconds(10), MaxBackoff = TimeSpan.FromMilliseconds(10) };
        using var client = new MilvusClient(
            new Uri($"http://127.0.0.1:{settings.GrpcPort}"), new MilvusClientOptions { Retry = retry, LoggerFactory = log });
        await Assert.ThrowsAsync<RpcException>(() => client.CreateDatabaseAsync("never"));
        await using (await MiniMilvusServer.StartAsync(settings, default))
        {
            await client.CreateDatabaseAsync("before");
        }

        var creating = client.CreateDatabaseAsync("during");
        await BackgroundProcess.WaitAsync([], () => Task.FromResult((creating.IsCompleted || log.Entries.Count > 30 ? 0 : 1, "retries")));
        await using (await MiniMilvusServer.StartAsync(settings, default))
        {
            await creating;
            Assert.Equal(["before", "default", "during"], (await client.ListDatabasesAsync()).Order());
        }

        folder.Delete();
    }

    private static async Task<List<long>> KeysAsync(MilvusCollection collection) =>
        [.. (await collection.QueryAsync("id > 0")).Column<long>("id").Data.Order()];

    /// <summary>The server executes every request, but the client gets only the reply to its retry.</summary>
    private sealed class FirstRepliesLost : Interceptor
    {
        private readonly HashSet<string> _methods = [];

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation)
        {
            var call = continuation(request, context);
            return _methods.Add(context.Method.Name)
                ? new(LoseAsync(), call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose)
                : call;

            async Task<TResponse> LoseAsync()
            {
                await call;
                throw new RpcException(new Status(StatusCode.Unavailable, "reply lost"));
            }
        }
    }
}
