using System.Net.Http.Json;
using System.Text.Json;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>The bucket is the whole database: another machine needs only its address and keys.</summary>
[Collection(nameof(SharedMinio))]
public sealed class LostMachineTests(SharedMinio minio)
{
    private const string Password = "only the tests know";
    private static readonly string[] s_login = ["--common.security.authorizationEnabled", "true"];
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Server_with_an_empty_folder_finds_everything_and_a_second_one_waits_for_it()
    {
        Tools.Require("minio");
        var bucket = minio.NewBucket();
        string token;
        await using (var lost = new Machine(bucket))
        {
            await lost.Launch([.. s_login, "--common.security.defaultRootPassword", Password]).ReadyAsync();
            using var root = Connect(lost, "root");
            token = await FillAsync(root, id => InsertWithKeyAsync(lost, id));
            await PostAsync(lost, "users/create", new { userName = "ann", password = Password });
            await PostAsync(lost, "users/grant_role", new { userName = "ann", roleName = "admin" });
        }

        await using var second = new Machine(bucket);
        await second.Launch(s_login).ReadyAsync();
        using var ann = Connect(second, "ann");
        await InsertWithKeyAsync(second, 1);
        await InsertWithKeyAsync(second, 4);
        await AssertFilledAsync(ann, token);

        await using var third = new Machine(bucket);
        var ready = third.Launch(s_login).ReadyAsync();
        await third.Server.WaitForLogAsync($"standing by .* is in use by .*{second.Server.Id}");
        await Task.Delay(TimeSpan.FromSeconds(11)); // Longer than the lease of the idle owner.
        Assert.False(ready.IsCompleted, third.Server.Log());
        await InsertAsync(ann, 5);
        Assert.Equal(0, await second.Server.StopAsync());

        await ready;
        using var last = Connect(third, "ann");
        await AssertRowsAsync(last.GetCollection("shelf"), [1, 3, 4, 5]);
        Assert.Empty(second.Server.Complaints().Concat(third.Server.Complaints()));
    }

    [Fact]
    public async Task Embedded_database_with_an_empty_folder_finds_everything_and_fences_the_old_one()
    {
        Tools.Require("minio");
        var bucket = minio.NewBucket();
        await using Machine lost = new(bucket), next = new(bucket);
        await using var old = await lost.OpenEmbeddedAsync();
        var token = await FillAsync(old.Client, id => InsertAsync(old.Client, id));
        Assert.Matches("is in use by", (await Assert.ThrowsAnyAsync<Exception>(next.OpenEmbeddedAsync)).Message);

        lost.Network.Cut();
        await using var db = await next.OpenEmbeddedAsync();
        Task[] late = [InsertAsync(old.Client, 5), old.Client.GetCollection("books").CountAsync(consistencyLevel: ConsistencyLevel.Strong)];
        await Task.Delay(500);
        lost.Network.Heal();

        await Assert.AllAsync(late, call => Assert.ThrowsAnyAsync<Exception>(() => call));
        await AssertFilledAsync(db.Client, token);
    }

    /// <summary>Leaves rows 1 and 2 in files, and rows 3 and 4 and the delete of row 2 in the log.</summary>
    /// <returns>The token of row 3, which a subscriber has acknowledged.</returns>
    private static async Task<string> FillAsync(MilvusClient client, Func<long, Task> insert)
    {
        var books = await client.CreateCollectionAsync(
            "books", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
        await books.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2, indexName: "graph");
        await books.LoadAsync();
        await client.CreateAliasAsync("books", "shelf");
        await insert(1);
        await insert(2);
        await books.FlushAsync();
        await books.WaitForIndexBuildAsync("vector");
        await books.CreateSnapshotAsync("monday");
        await books.SubscribeAsync(subscription: "reader").FirstAsync();
        await insert(3);
        var token = (await NextInsertAsync(books)).Token;
        await books.AcknowledgeAsync("reader", token);
        await insert(4);
        await books.DeleteAsync("id in [2]");
        return token;
    }

    private static async Task AssertFilledAsync(MilvusClient client, string token)
    {
        var books = client.GetCollection("books");
        await AssertRowsAsync(client.GetCollection("shelf"), [1, 3, 4]);
        var index = Assert.Single(await books.DescribeIndexAsync());
        Assert.Equal(("graph", IndexState.Finished), (index.IndexName, index.State));
        Assert.Equal(token, Assert.Single(await books.ListSubscriptionsAsync()).Token);
        Assert.Equal([4], (await NextInsertAsync(books)).Fields.Column<long>("id").Data);

        await books.RestoreSnapshotAsync("monday", "restored");
        await client.GetCollection("restored").LoadAsync();
        await AssertRowsAsync(client.GetCollection("restored"), [1, 2]);
    }

    private static async Task AssertRowsAsync(MilvusCollection collection, long[] ids)
    {
        await collection.WaitForCollectionLoadAsync(timeout: s_timeout);
        ReadOnlyMemory<float> origin = new float[2];
        var found = await collection.SearchAsync(
            "vector", [origin], SimilarityMetricType.L2, 10, new() { ConsistencyLevel = ConsistencyLevel.Strong });
        Assert.Equal(ids, found.Ids.LongIds);

        // Only a count reveals an insert that was applied twice.
        Assert.Equal(ids.Length, await collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong));
    }

    private static Task<ChangeEvent> NextInsertAsync(MilvusCollection books) =>
        books.SubscribeAsync(subscription: "reader").FirstAsync(c => c.Operation == ChangeOperation.Insert).AsTask().WaitAsync(s_timeout);

    private static MilvusClient Connect(Machine machine, string user) =>
        new(new Uri($"http://{machine.Server.GrpcAddress}"), user, Password);

    private static Task<MutationResult> InsertAsync(MilvusClient client, long id) => client.GetCollection("books")
        .InsertAsync([FieldData.Create<long>("id", [id]), FieldData.CreateFloatVector("vector", new float[] { id, 0 }, 2)]);

    private static Task InsertWithKeyAsync(Machine machine, long id) => PostAsync(
        machine, "entities/insert", new { collectionName = "books", data = new[] { new { id, vector = new[] { id, 0 } } } }, $"row-{id}");

    private static async Task PostAsync(Machine machine, string route, object body, string idempotencyKey = "")
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new("Bearer", $"root:{Password}");
        http.DefaultRequestHeaders.Add("Idempotency-Key", idempotencyKey);
        using var response = await http.PostAsJsonAsync($"http://{machine.Server.GrpcAddress}/v2/vectordb/{route}", body);
        var reply = await response.Content.ReadFromJsonAsync<JsonElement>();
        Assert.True(reply.GetProperty("code").GetInt32() == 0, reply.ToString());
    }
}
