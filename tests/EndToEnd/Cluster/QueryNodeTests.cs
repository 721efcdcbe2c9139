using System.Diagnostics;
using Grpc.Net.Client;
using MiniMilvus.Client;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.EndToEnd;

/// <summary>Query nodes in processes of their own, which are killed, hang and join while a client writes and searches (Q6, Q9).</summary>
public sealed class QueryNodeTests(ITestOutputHelper output)
{
    private const int BatchRows = 50;
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Searches_go_on_and_see_every_row_while_replicas_are_killed_hang_and_join()
    {
        using var folder = new DataFolder();
        await using var server = await ServerProcess.HostAsync(
            folder.Data, ["--roles", "coordinator,streamingnode,datanode,proxy", .. ServerProcess.SlowFailover]);
        await using var first = await JoinAsync(folder, server);
        await using var second = await JoinAsync(folder, server);
        using var client = server.Connect();
        var ledger = new Ledger("shared");
        await ledger.CreateAsync(client);
        await client.GetCollection("shared").LoadAsync(replicaNumber: 2);
        await UntilReplicasAsync(server, 2);

        var (next, slowest) = (0L, TimeSpan.Zero);
        await WorkAsync(10);
        await first.KillAsync();
        await WorkAsync(20);
        output.WriteLine($"one of two replicas killed: the slowest answer took {slowest.TotalMilliseconds:0} ms");

        await using var third = await JoinAsync(folder, server);
        await UntilReplicasAsync(server, 2);
        slowest = TimeSpan.Zero;
        second.Pause();
        await WorkAsync(20);
        output.WriteLine($"one of two replicas hangs: the slowest answer took {slowest.TotalMilliseconds:0} ms");
        await second.KillAsync();
        await ledger.AssertByQueryAsync(client);
        await ledger.AssertBySearchAsync(client, step: 20);

        // Each row is written and then found by a Strong search: none of them may fail, or miss it.
        async Task WorkAsync(int rounds)
        {
            for (var round = 0; round < rounds; round++, next += BatchRows)
            {
                Assert.True(await ledger.InsertAsync(client, next, BatchRows), server.Log());
                var began = Stopwatch.GetTimestamp();
                var found = await client.GetCollection("shared").SearchAsync<float>(
                    "vector", [Ledger.VectorOf(next)], SimilarityMetricType.L2, limit: 1,
                    new SearchParameters { ConsistencyLevel = ConsistencyLevel.Strong });
                Assert.Equal([next], found.Ids.LongIds!);
                slowest = new[] { slowest, Stopwatch.GetElapsedTime(began) }.Max();
            }
        }
    }

    [Fact(Explicit = true)]
    public async Task Node_without_room_for_files_gives_its_shards_to_one_that_joins()
    {
        using var folder = new DataFolder();
        await using var server = await ServerProcess.HostAsync(
            folder.Data, ["--roles", "coordinator,streamingnode,datanode,proxy", .. ServerProcess.SlowFailover]);
        await using var small = await JoinAsync(folder, server, "--queryNode.sealedBytesMax", "1000");
        using var client = server.Connect();
        Ledger[] ledgers = [new("a"), new("b")];
        foreach (var (number, ledger) in ledgers.Index())
        {
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0), server.Log());
            await client.GetCollection(ledger.Collection).FlushAsync();
            await client.GetCollection(ledger.Collection).ReleaseAsync();
            for (var began = Stopwatch.StartNew(); small.LogLines.Count(l => l.Contains("[6009]", StringComparison.Ordinal)) <= number;)
            {
                Assert.True(began.Elapsed < s_patience, small.Log());
                await Task.Delay(20); // else it goes on with the rows that it has
            }

            await client.GetCollection(ledger.Collection).LoadAsync();
        }

        await using var large = await JoinAsync(folder, server);
        await Task.WhenAll(ledgers.Select(l => UntilReadAsync(l, client)));
        Assert.Equal(2, large.LogLines.Count(line => line.Contains("target loaded, 1 sealed", StringComparison.Ordinal)));
    }

    /// <summary>Reads fail with a retriable error until another node has the shard.</summary>
    private static async Task UntilReadAsync(Ledger ledger, MilvusClient client)
    {
        for (var began = Stopwatch.StartNew(); ; await Task.Delay(200))
        {
            try
            {
                await ledger.AssertByQueryAsync(client);
                return;
            }
            catch (MilvusException e) when (e.IsRetriable && began.Elapsed < s_patience)
            {
                continue;
            }
        }
    }

    private static Task<ServerProcess> JoinAsync(DataFolder folder, ServerProcess server, params string[] more) =>
        ServerProcess.StartAsync(folder.Data, ["--roles", "querynode", "--coordinator", server.GrpcAddress, .. more]);

    private static async Task UntilReplicasAsync(ServerProcess server, int count)
    {
        using var channel = GrpcChannel.ForAddress($"http://{server.GrpcAddress}");
        var service = new MilvusService.MilvusServiceClient(channel);
        for (var began = Stopwatch.StartNew(); ;)
        {
            var replicas = (await service.GetReplicasAsync(new GetReplicasRequest { CollectionName = "shared" })).Replicas;
            if (replicas.Count == count)
            {
                return;
            }

            Assert.True(began.Elapsed < s_patience, $"{replicas.Count} replicas answer, expected {count}:\n{server.Log()}");
            await Task.Delay(100);
        }
    }
}
