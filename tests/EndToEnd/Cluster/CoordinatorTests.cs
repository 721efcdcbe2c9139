using System.Globalization;
using System.Text;
using MiniMilvus.Client;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>The coordinator in a process of its own, which ends while the others work.</summary>
public sealed class CoordinatorTests
{
    [Fact]
    public async Task Other_roles_go_on_while_the_coordinator_is_killed_and_started_again()
    {
        using var folder = new DataFolder();
        string[] command = [ServerProcess.Runner, ServerProcess.Executable, "run", "--data", folder.Data, "--roles", "coordinator",
            "--grpc-port", $"{ReservedPorts.Take()}", "--http-port", "0"];
        await using var killed = await ServerProcess.StartAsync(command);
        string[] coordinator = ["--coordinator", killed.GrpcAddress];
        await using var writer = await ServerProcess.HostAsync(folder.Data, ["--roles", "streamingnode,datanode", .. coordinator]);
        await using var reader = await ServerProcess.HostAsync(folder.Data, ["--roles", "querynode", .. coordinator]);
        await using var proxy = await ServerProcess.HostAsync(folder.Data, ["--roles", "proxy", .. coordinator]);
        using var client = proxy.Connect();
        var ledger = new Ledger("kept");
        await ledger.CreateAsync(client);
        Assert.True(await ledger.InsertAsync(client, 0, 100), proxy.Log());
        await ledger.AssertByQueryAsync(client);

        await killed.KillAsync();
        var found = await client.GetCollection("kept").SearchAsync<float>("vector", [Ledger.VectorOf(7)], SimilarityMetricType.L2, limit: 1,
            new SearchParameters { ConsistencyLevel = ConsistencyLevel.Eventually });
        Assert.Equal([7L], found.Ids.LongIds!);
        var query = string.Join(',', Ledger.VectorOf(7).Select(v => v.ToString("R", CultureInfo.InvariantCulture)));
        Assert.Contains("\"id\":7", await AskAsync(
            proxy, $$"""{"collectionName": "kept", "data": [[{{query}}]], "limit": 1, "consistencyLevel": "Eventually"}"""),
            StringComparison.Ordinal);

        await using var again = await ServerProcess.StartAsync(command);
        Assert.True(await ledger.InsertAsync(client, 100, 100), proxy.Log());
        await ledger.AssertByQueryAsync(client);
        foreach (var process in new[] { writer, reader, proxy })
        {
            Assert.False(process.HasExited, process.Log());
        }

        Assert.Single(reader.LogLines, line => line.Contains("target loaded", StringComparison.Ordinal)); // and so not anew
    }

    private static async Task<string> AskAsync(ServerProcess proxy, string search)
    {
        using var http = new HttpClient();
        using var json = new StringContent(search, Encoding.UTF8, "application/json");
        using var answer = await http.PostAsync(new Uri($"http://{proxy.GrpcAddress}/v2/vectordb/entities/search"), json);
        return await answer.Content.ReadAsStringAsync();
    }

    [Fact]
    public async Task Standby_takes_over_when_the_coordinator_is_killed()
    {
        using var folder = new DataFolder();
        await using var killed = await ServerProcess.StartAsync(folder.Data, "--roles", "coordinator");
        await using var standby = new Standby(folder);
        await using var others = await ServerProcess.HostAsync(folder.Data,
            "--roles", "streamingnode,datanode,querynode,proxy", "--coordinator", $"{standby.Address},{killed.GrpcAddress}");
        using var client = others.Connect();
        var ledger = new Ledger("kept");
        await ledger.CreateAsync(client);
        Assert.True(await ledger.InsertAsync(client, 0, 100), others.Log());
        Assert.False(standby.IsActive);

        await killed.KillAsync();
        await standby.TakesOverAsync();
        Assert.True(await ledger.InsertAsync(client, 100, 100), others.Log());
        await ledger.AssertByQueryAsync(client);
        Assert.False(others.HasExited, others.Log());
    }

    [Fact]
    public async Task Query_nodes_keep_their_shards_when_the_coordinator_is_cut_off_and_a_standby_takes_over()
    {
        using var folder = new DataFolder();
        await using var lost = await ServerProcess.StartAsync(folder.Data, ["--roles", "coordinator", .. ServerProcess.SlowFailover]);
        using var wire = new Relay(new Uri($"http://{lost.GrpcAddress}").Port);
        await using var standby = new Standby(folder);
        string[] coordinator = ["--coordinator", $"{wire.Address},{standby.Address}"];
        await using var writer = await ServerProcess.HostAsync(folder.Data, ["--roles", "streamingnode,datanode,proxy", .. coordinator]);
        await using var first = await ServerProcess.HostAsync(folder.Data, ["--roles", "querynode", .. coordinator]);
        await using var second = await ServerProcess.HostAsync(folder.Data, ["--roles", "querynode", .. coordinator]);
        using var client = writer.Connect();
        Ledger[] ledgers = [new("a"), new("b")];
        foreach (var ledger in ledgers)
        {
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0, 100), writer.Log());
            await ledger.AssertByQueryAsync(client);
        }

        wire.Cut();
        await lost.KillAsync(); // which nobody hears
        await standby.TakesOverAsync();
        foreach (var ledger in ledgers)
        {
            Assert.True(await ledger.InsertAsync(client, 100, 100), writer.Log());
            await ledger.AssertByQueryAsync(client);
        }

        // One shard each, loaded once.
        Assert.Single(first.LogLines, IsLoad);
        Assert.Single(second.LogLines, IsLoad);

        static bool IsLoad(string line) => line.Contains("target loaded", StringComparison.Ordinal);
    }
}
