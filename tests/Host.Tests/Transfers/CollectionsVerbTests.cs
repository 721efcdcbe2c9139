using System.Text.RegularExpressions;
using Grpc.Core;
using Grpc.Core.Interceptors;
using MiniMilvus.Host.Tests.Subscriptions;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Proxy.Figures;

namespace MiniMilvus.Host.Tests.Transfers;

public sealed class CollectionsVerbTests : IAsyncDisposable
{
    private const string Header = "NAME ROWS SIZE STATE UNFLUSHED UNINDEXED LAST WRITE SUBSCRIPTION LAG\n";
    private readonly SubscriptionServer _server = new();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Each_collection_has_its_figures()
    {
        await _server.InitializeAsync();
        foreach (var name in new[] { "empty", "growing", "partly", "released" })
        {
            await _server.CreateAsync(name);
        }

        await _server.WriteAsync("insert", "growing", 1, [1, 2, 3]);
        await _server.DeleteAsync("growing", "id == 3");
        (await _server.FollowAsync("growing", "mirror")).Dispose();
        await _server.PostAsync("partitions/create", new { collectionName = "partly", partitionName = "cold" });
        await _server.WriteAsync("insert", "partly", 1, [1]);
        await _server.WriteAsync("insert", "partly", 1, [2, 3], "cold");
        await _server.CompactAsync("partly");
        await _server.PostAsync("partitions/release", new { collectionName = "partly", partitionNames = new List<string> { "cold" } });
        await _server.WriteAsync("insert", "released", 1, [1, 2, 3, 4]);
        await _server.CompactAsync("released");
        await _server.PostAsync("collections/release", new { collectionName = "released" });
        await ApplyLogAsync("growing");

        Assert.Equal(
            (0, Header + "empty 0 0 bytes loaded 0 0 - -\ngrowing 2 N loaded 2 0 TIME mirror LAG\npartly 3 N partly loaded 0 0 TIME -\n"
                + "released ~4 N released 0 0 TIME -\n", ""),
            await RunAsync());
    }

    [Fact]
    public async Task Fork_is_counted_apart_from_its_source_and_rows_that_can_expire_are_an_estimate()
    {
        await _server.InitializeAsync();
        await _server.CreateAsync("source");
        await _server.WriteAsync("insert", "source", 1, [1, 2, 3]);
        await _server.ForkAsync("source", "fork");
        await _server.WriteAsync("insert", "source", 1, [4, 5]);
        await _server.DeleteAsync("fork", "id == 1");
        var properties = new Dictionary<string, string> { ["collection.ttl.seconds"] = "86400" };
        await _server.PostAsync("collections/alter_properties", new { collectionName = "source", properties });
        await ApplyLogAsync("source");
        await ApplyLogAsync("fork");

        var (code, output, _) = await RunAsync();

        Assert.Equal(0, code);
        Assert.Matches(@"\nfork ~?2 .*\nsource ~5 ", output);
    }

    [Fact]
    public async Task Page_tells_equal_names_apart_and_omits_an_import_until_it_completes()
    {
        await _server.InitializeAsync();
        await _server.CreateAsync("docs");
        await _server.PostAsync("databases/create", new { dbName = "other" });
        await _server.PostAsync("collections/create", new { dbName = "other", collectionName = "docs", dimension = 2 });
        await _server.WriteAsync("insert", "docs", 1, [1]);

        await _server.ImportAsync(
            "docs", 1, [2, 3], meanwhile: async () => Assert.Equal([("default", 1), ("other", 0)], await RowsAsync()));

        Assert.Equal([("default", 3), ("other", 0)], await RowsAsync());
        Assert.Contains("other.docs", (await _server.ClusterAsync()).GetRawText(), StringComparison.Ordinal);

        async Task<List<(string, long)>> RowsAsync()
        {
            await ApplyLogAsync("docs");
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            var json = await http.GetStringAsync(new Uri($"http://{_server.Server.HttpAddress}/webui/collections.json"));
            return [.. CollectionFigures.Parse(json).Select(row => (row.Database!, row.Rows ?? -1))];
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task User_sees_neither_hidden_collections_nor_figures_without_the_privilege_nor_subscriptions_of_others()
    {
        _server.Configure = options => options with { Security = SecuredServer.Login };
        await _server.InitializeAsync();
        await _server.PostAsync("users/create", new { userName = "ann", password = "secret-1" });
        await _server.PostAsync("roles/create", new { roleName = "reader" });
        await _server.PostAsync("users/grant_role", new { userName = "ann", roleName = "reader" });
        foreach (var name in new[] { "counted", "hidden", "searched" })
        {
            await _server.CreateAsync(name);
        }

        foreach (var (name, privilege) in new[] { ("counted", "GetStatistics"), ("counted", "Query"), ("searched", "Search") })
        {
            await _server.PostAsync(
                "roles/grant_privilege", new { roleName = "reader", objectType = "Collection", objectName = name, privilege });
        }

        (await _server.FollowAsync("counted", "of_root")).Dispose();
        (await _server.FollowAsync("counted", "of_ann", "ann:secret-1")).Dispose();

        Assert.Equal(
            (1, Header + "counted 0 0 bytes loaded 0 0 - of_ann LAG\nsearched ? ? ? ? ? ? ?\n",
                "minimilvus: collection 'searched': expected the privilege GetStatistics\n"),
            await RunAsync("ann:secret-1"));
    }

    /// <summary>A Strong read returns once the query node has applied every write.</summary>
    private async Task ApplyLogAsync(string name) => await _server.PostAsync("collections/get_stats", new { collectionName = name });

    private async Task<(int Code, string Output, string Errors)> RunAsync(string login = SubscriptionServer.Root)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var errors = new StringWriter { NewLine = "\n" };
        using var connections = BackupVerb.Connect(certificate: null);
        var invoker = connections.Connect(_server.Server.GrpcAddress).Intercept((Metadata _) => SubscriptionServer.Login(login));
        var code = await new CollectionsVerb(invoker, "test", "default", output, errors, TimeProvider.System).RunAsync(default);
        var text = Regex.Replace(Regex.Replace(output.ToString(), " +", " "), @"[1-9][0-9.]* (bytes|[KM]iB)", "N");
        return (code, Regex.Replace(Regex.Replace(text, @"~?20\d\d-\S+Z", "TIME"), @"[0-9.]+ s\b", "LAG"), errors.ToString());
    }
}
