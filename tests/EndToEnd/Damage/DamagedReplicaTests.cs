using MiniMilvus.Client;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd.Damage;

public sealed class DamagedReplicaTests
{
    [Fact]
    public async Task Repair_keeps_the_entries_of_the_only_intact_replica()
    {
        using var folder = new DataFolder();
        var port = ReservedPorts.Take();
        string[] settings = ["--woodpecker.storage.type", "quorum", "--coordinator.pChannels", "1", "--grpc-port", $"{port}"];
        var stores = Enumerable.Range(0, 3).Select(i => (Folder: Path.Combine(folder.Path, $"s{i}"), Port: ReservedPorts.Take())).ToList();
        var running = new List<ServerProcess>();
        try
        {
            stores.ForEach(LaunchStore);
            running.Insert(0, await ServerProcess.StartAsync(Command(folder.Data, settings)));
            using var client = new MilvusClient(new Uri($"http://127.0.0.1:{port}"));
            var rows = await client.CreateCollectionAsync(
                "c", [FieldSchema.CreateVarchar("id", 20, isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
            await rows.CreateIndexAsync("vector", IndexType.Flat, SimilarityMetricType.L2);
            foreach (var key in (string[])["first-key", "second-key", "third-key", "last-key"])
            {
                await InsertAsync(rows, key);
            }

            using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
            while (!stores.TrueForAll(store => FilesWith(store.Folder, "last-key").Any()))
            {
                await Task.Delay(100, limit.Token);
            }

            await KillAllAsync();
            foreach (var file in stores.Take(2).SelectMany(store => FilesWith(store.Folder, "second-key")))
            {
                var bytes = await File.ReadAllBytesAsync(file);
                bytes[bytes.AsSpan().IndexOf("second-key"u8)] ^= 1;
                await File.WriteAllBytesAsync(file, bytes);
            }

            stores.ForEach(LaunchStore);
            await using (var failing = ServerProcess.Launch(Command(folder.Data, settings)))
            {
                await Task.WhenAll(running.Select(store => store.ReadyAsync()));
                await failing.WaitForLogAsync("cannot open in term");
            }

            Assert.Contains("is corrupt at offset", await RepairAsync(), StringComparison.Ordinal);
            Assert.Contains("nothing to repair", await RepairAsync(), StringComparison.Ordinal);
            running.Add(await ServerProcess.StartAsync(Command(folder.Data, settings)));
            await InsertAsync(rows, "new-key");
            await rows.LoadAsync();
            Assert.Equal(5, await rows.CountAsync(consistencyLevel: ConsistencyLevel.Strong));
        }
        finally
        {
            await KillAllAsync();
        }

        void LaunchStore((string Folder, int Port) store) => running.Add(ServerProcess.Launch(Command(
            store.Folder, "--roles", "logstore", "--coordinator", $"127.0.0.1:{port}", "--grpc-port", $"{store.Port}")));

        async Task<string> RepairAsync() =>
            (await Verbs.RunAsync(["repair", "log", "--accept-data-loss", "--data", folder.Data, .. settings])).Output;

        async Task KillAllAsync()
        {
            foreach (var process in running)
            {
                await process.DisposeAsync();
            }

            running.Clear();
        }
    }

    private static string[] Command(string data, params string[] settings) =>
        [ServerProcess.Runner, ServerProcess.Executable, "run", "--data", data, "--http-port", "0", .. settings];

    private static Task<MutationResult> InsertAsync(MilvusCollection rows, string key) =>
        rows.InsertAsync([FieldData.CreateVarChar("id", [key]), FieldData.CreateFloatVector("vector", new float[2], 2)]);

    private static IEnumerable<string> FilesWith(string folder, string text) =>
        Directory.GetFiles(folder, "*.wal", SearchOption.AllDirectories)
            .Where(file => File.ReadAllText(file).Contains(text, StringComparison.Ordinal));
}
