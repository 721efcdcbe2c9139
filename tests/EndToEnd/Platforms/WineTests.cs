using System.Net.Http.Json;

namespace MiniMilvus.EndToEnd;

/// <summary>The Windows code paths, under Wine. The solution must have been built in Release.</summary>
public sealed class WineTests(WinePrefix wine) : IClassFixture<WinePrefix>
{
    [Fact(Explicit = true)]
    public async Task Server_maps_more_than_its_memory_limit_collects_mapped_files_and_survives_a_kill()
    {
        const int segments = 3, rows = 10_000, vectorBytes = segments * rows * Ledger.Dimension * sizeof(float);
        using var folder = new DataFolder();
        var ledger = new Ledger("mapped");
        var command = await wine.CommandAsync(
            "minimilvus", "run", "--data", WinePrefix.PathOf(folder.Data), "--grpc-port", "0", "--http-port", "0",
            "--queryNode.sealedBytesMax", $"{vectorBytes - 1}", "--dataCoord.compaction.enableAutoCompaction", "false",
            "--dataCoord.gc.dropTolerance", "00:00:01", "--dataNode.garbageInterval", "00:00:01");
        await using (var server = await ServerProcess.StartAsync(command))
        {
            using var client = server.Connect();
            await ledger.CreateAsync(client);
            for (var i = 0; i < segments; i++)
            {
                Assert.True(await ledger.InsertAsync(client, i * rows, rows));
                await client.GetCollection(ledger.Collection).FlushAsync();
            }

            await UntilAsync(server, () => MappedSegments(server) == segments);
            var inputs = MappedColumns(server);
            await ledger.DeleteAsync(client, [1, rows, 2 * rows]);
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            using var reply = await http.PostAsJsonAsync(
                $"http://{server.GrpcAddress}/v2/vectordb/collections/compact", new { collectionName = ledger.Collection });
            Assert.Contains("compactionID", await reply.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            await UntilAsync(server, () => !inputs.Any(File.Exists) && MappedSegments(server) == 1);
            await ledger.AssertByQueryAsync(client);
            Assert.True(await ledger.InsertAsync(client, segments * rows));
            await server.KillAsync();
        }

        await using var restarted = await ServerProcess.StartAsync(command);
        using var again = restarted.Connect();
        await again.GetCollection(ledger.Collection).WaitForCollectionLoadAsync();
        await ledger.AssertByQueryAsync(again);
        await ledger.AssertBySearchAsync(again, step: 1_000);
        var mapped = MappedColumns(restarted);
        Assert.NotEmpty(mapped);
        await again.GetCollection(ledger.Collection).DropAsync();
        await UntilAsync(restarted, () => !mapped.Any(File.Exists) && Directory.GetFiles(folder.Data, ".minimilvus-deleted-*") is []);
    }

    [Fact(Explicit = true)]
    public Task Embedded_tests_pass() => TestAsync("MiniMilvus.Embedded.Tests");

    /// <summary>One excluded test starts the SDK, which the prefix lacks. The other needs the thread pool to itself.</summary>
    [Fact(Explicit = true)]
    public Task Storage_tests_pass() => TestAsync("MiniMilvus.Storage.Tests",
        "A_process_that_has_ended_is_not_alive", "An_answer_comes_also_when_every_thread_of_the_pool_waits_for_it");

    [Fact(Explicit = true)]
    public Task Backup_and_repair_tests_pass() => TestAsync("MiniMilvus.Maintenance.Tests");

    [Fact(Explicit = true)]
    public async Task Course_solution_passes_its_checks_and_keeps_rows_on_a_real_disk()
    {
        using var folder = new DataFolder();
        await RunAsync("MiniMilvus.Course", "check", "8", "--solution", "--out", WinePrefix.PathOf(folder.Path));
        var database = await wine.CommandAsync("MiniMilvus.Course", "run", WinePrefix.PathOf(folder.Data), "--solution");
        await TypeAsync("fill 20\nflush\ninsert a 1 2");
        Assert.Contains("21 rows", await TypeAsync("count"), StringComparison.Ordinal);

        Task<string> TypeAsync(string lines) => WinePrefix.RunAsync(["sh", "-c", "echo \"$0\" | \"$@\"", lines, .. database]);
    }

    private Task TestAsync(string suite, params string[] excluded) =>
        RunAsync(suite, "--filter", string.Join('&', excluded.Select(test => $"FullyQualifiedName!~{test}").Prepend("Speed!=Slow")));

    private async Task RunAsync(params string[] arguments) => await WinePrefix.RunAsync(await wine.CommandAsync(arguments));

    private static string[] MappedColumns(ServerProcess server) =>
    [
        .. File.ReadLines($"/proc/{server.Id}/maps").Where(line => line.EndsWith(".col", StringComparison.Ordinal))
            .Select(line => line[line.IndexOf('/', StringComparison.Ordinal)..]).Distinct(),
    ];

    private static int MappedSegments(ServerProcess server) => MappedColumns(server).DistinctBy(Path.GetDirectoryName).Count();

    private static async Task UntilAsync(ServerProcess server, Func<bool> condition)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        while (!condition())
        {
            Assert.False(limit.IsCancellationRequested, server.Log());
            await Task.Delay(100);
        }
    }
}
