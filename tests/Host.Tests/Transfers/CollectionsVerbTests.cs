using System.Text.RegularExpressions;
using MiniMilvus.Host.Cli;
using MiniMilvus.Host.Tests.Subscriptions;

namespace MiniMilvus.Host.Tests.Transfers;

public sealed class CollectionsVerbTests(SubscriptionServer server) : IClassFixture<SubscriptionServer>
{
    [Fact]
    public async Task Each_collection_has_its_rows_size_and_state()
    {
        foreach (var name in new[] { "empty", "growing", "partly", "released" })
        {
            await server.CreateAsync(name);
        }

        await server.WriteAsync("insert", "growing", 1, [1, 2, 3]);
        await server.DeleteAsync("growing", "id == 3");
        await server.PostAsync("partitions/create", new { collectionName = "partly", partitionName = "cold" });
        await server.WriteAsync("insert", "partly", 1, [1]);
        await server.WriteAsync("insert", "partly", 1, [2, 3], "cold");
        await server.CompactAsync("partly");
        await server.PostAsync("partitions/release", new { collectionName = "partly", partitionNames = new List<string> { "cold" } });
        await server.WriteAsync("insert", "released", 1, [1, 2, 3, 4]);
        await server.CompactAsync("released");
        await server.PostAsync("collections/release", new { collectionName = "released" });

        using var output = new StringWriter { NewLine = "\n" };
        using var connections = BackupVerb.Connect(certificate: null);
        var verb = new CollectionsVerb(
            connections.Connect(server.Server.GrpcAddress), "test", "default", output, TextWriter.Null, TimeProvider.System);

        Assert.Equal(0, await verb.RunAsync(default));
        Assert.Equal(
            "NAME ROWS SIZE STATE\nempty 0 0 bytes loaded\ngrowing 2 N loaded\npartly 3 N partly loaded\nreleased ~4 N released\n",
            Regex.Replace(Regex.Replace(output.ToString(), " +", " "), @"[1-9][0-9.]* (bytes|[KM]iB)", "N"));
    }
}
