using System.Net.Http.Json;
using System.Text.Json;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Host.Tests.Subscriptions;

namespace MiniMilvus.Host.Tests;

/// <summary>Open streams, retries and shared limits on a server with several users.</summary>
public sealed class AccessChangeTests : IAsyncLifetime
{
    private const string Ann = "ann:password";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromMinutes(2));
    private readonly SubscriptionServer _server = new()
    {
        Configure = options => options with
        {
            Security = SecuredServer.Login,
            Coordinator = new() { SnapshotsMax = 4 },
            StreamingNode = new() { IdempotencyKeysMax = 4 },
        },
    };

    public async ValueTask InitializeAsync()
    {
        await _server.InitializeAsync();
        await _server.CreateAsync("c", shards: 1);
        await _server.PostAsync("roles/create", new { roleName = "writer" });
        await _server.PostAsync(
            "roles/grant_privilege_v2", new { roleName = "writer", privilege = "CollectionReadWrite", collectionName = "c" });
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _http.Dispose();
        _limit.Dispose();
    }

    [Theory]
    [InlineData("users/update_password", StatusCode.Unauthenticated)]
    [InlineData("users/drop", StatusCode.Unauthenticated)]
    [InlineData("users/revoke_role", StatusCode.PermissionDenied)]
    [Trait("Speed", "Slow")]
    public async Task Every_stream_ends_when_a_new_request_would_be_rejected(string route, StatusCode expected) // (C6)
    {
        await AddUserAsync("ann", "admin");
        using var dump = await DumpAsync(Ann);
        using var roots = await _server.FollowAsync("c", "roots");
        using var subscription = await _server.FollowAsync("c", "anns", Ann);
        using var rest = await _server.SendAsync("subscriptions/subscribe", new { collectionName = "c" }, Ann);
        _http.DefaultRequestHeaders.Add("Authorization", $"Bearer {Ann}");
        await using var page = await _http.GetStreamAsync(new Uri($"http://{_server.Server.HttpAddress}/webui/events"));

        var roleName = route == "users/revoke_role" ? "admin" : null;
        await _server.PostAsync(route, new { userName = "ann", password = "password", newPassword = "changed", roleName });
        var names = await _server.PostAsync("subscriptions/list", new { collectionName = "c" });
        Assert.Equal(route == "users/drop" ? 1 : 2, names.GetArrayLength());
        await (route == "users/drop" ? AddUserAsync("ann", "admin") : Task.CompletedTask);
        await _server.WriteAsync("insert", "c", 1, [1]);

        Assert.Equal(expected, (await Assert.ThrowsAsync<RpcException>(subscription.FailureAsync)).StatusCode);
        Assert.Equal(expected, (await Assert.ThrowsAsync<RpcException>(() => EndOfAsync(dump))).StatusCode);
        Assert.DoesNotContain("insert", await rest.Content.ReadAsStringAsync(_limit.Token), StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<IOException>(() => page.CopyToAsync(Stream.Null, _limit.Token));
        Assert.Single(await roots.UntilAsync(await _server.NowAsync()));
    }

    [Fact]
    public async Task Dump_ends_before_the_rows_of_a_database_whose_reading_is_denied()
    {
        using var dump = await DumpAsync(SubscriptionServer.Root);
        var properties = new Dictionary<string, string> { ["database.force.deny.reading"] = "true" };
        await _server.PostAsync("databases/alter", new { dbName = "default", properties });
        await _server.WriteAsync("insert", "c", 1, [1]);
        Assert.Equal(9, await EndOfAsync(dump));
    }

    [Theory]
    [InlineData("entities/insert", 2, 8)]
    [InlineData("snapshots/create", 2, 250)]
    [InlineData("snapshots/pin", 64, 250)]
    [Trait("Speed", "Slow")]
    public async Task One_user_gets_half_of_a_shared_limit(string route, int half, int code)
    {
        await AddUserAsync("ann", "writer");
        await AddUserAsync("bob", "writer");
        if (route == "snapshots/pin")
        {
            await _server.PostAsync("snapshots/create", new { collectionName = "c", snapshotName = "pinned" });
        }

        for (var i = 0; i <= half; i++)
        {
            Assert.Equal(i < half ? 0 : code, await SendAsync(Ann, route, $"ann{i}"));
        }

        Assert.Equal(0, await SendAsync("bob:password", route, "bob"));
        Assert.Equal(0, await SendAsync(SubscriptionServer.Root, route, "root"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Former_name_serves_retries_after_a_restart_but_permits_no_new_write() // (S14)
    {
        await AddUserAsync("ann", "writer");
        Assert.Equal(0, await SendAsync(Ann, "entities/insert", "first"));
        await _server.PostAsync("collections/rename", new { collectionName = "c", newCollectionName = "d" });
        await _server.CreateAsync("c", shards: 1);
        await _server.RestartAsync();
        Assert.Equal(0, await SendAsync(Ann, "entities/insert", "first"));
        foreach (var route in "entities/insert entities/upsert entities/delete jobs/import/create".Split(' '))
        {
            Assert.Equal((65535, 65535), (await SendAsync(Ann, route, "second"), await SendAsync(Ann, route, "")));
        }

        var rows = await _server.PostAsync("entities/query", new { collectionName = "c", filter = "id > 0", consistencyLevel = "Strong" });
        Assert.Equal(0, rows.GetArrayLength());

        // Nor does it reveal the result of another user's write to the new collection.
        Assert.Equal(0, await SendAsync(SubscriptionServer.Root, "entities/insert", "third"));
        Assert.Equal(65535, await SendAsync(Ann, "entities/insert", "third"));
    }

    private async Task AddUserAsync(string userName, string roleName)
    {
        await _server.PostAsync("users/create", new { userName, password = "password" });
        await _server.PostAsync("users/grant_role", new { userName, roleName });
    }

    private async Task<AsyncServerStreamingCall<DumpMessagesResponse>> DumpAsync(string login)
    {
        var described = await _server.Milvus.DescribeCollectionAsync(new() { CollectionName = "c" }, SubscriptionServer.Login());
        var dump = _server.Milvus.DumpMessages(new() { Pchannel = described.PhysicalChannelNames[0] }, SubscriptionServer.Login(login));
        await _server.DeleteAsync("c", "id == 0"); // The first message shows that the stream is open.
        Assert.True(await dump.ResponseStream.MoveNext(_limit.Token));
        return dump;
    }

    /// <summary>The code that ends a dump. No insert may precede it.</summary>
    private async Task<int> EndOfAsync(AsyncServerStreamingCall<DumpMessagesResponse> dump)
    {
        while (await dump.ResponseStream.MoveNext(_limit.Token) && dump.ResponseStream.Current.Message is { } message)
        {
            Assert.NotEqual("Insert", message.Properties["type"]);
        }

        return dump.ResponseStream.Current.Status.Code;
    }

    private async Task<int> SendAsync(string login, string route, string key)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{_server.Server.GrpcAddress}/v2/vectordb/{route}");
        var (collectionName, data) = ("c", JsonElement.Parse("""[{"id": 1, "vector": [1, 0]}]"""));
        request.Content = JsonContent.Create<object>(route switch
        {
            "entities/insert" or "entities/upsert" => new { collectionName, data },
            "entities/delete" => new { collectionName, filter = "id > 0" },
            "jobs/import/create" => new { collectionName, files = new List<string> { "rows.json" } },
            _ => new { collectionName, snapshotName = route == "snapshots/pin" ? "pinned" : key },
        });
        request.Headers.Add("Authorization", $"Bearer {login}");
        request.Headers.Add("Idempotency-Key", key);
        using var response = await _http.SendAsync(request);
        return JsonElement.Parse(await response.Content.ReadAsStringAsync()).GetProperty("code").GetInt32();
    }
}
