using MiniMilvus.Client;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>The command that docs/replication.md begins with.</summary>
public sealed class TrialStoresTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_command_starts_a_server_and_three_stores_that_keep_its_log(bool hasUsers)
    {
        using var folder = new DataFolder();
        string[] command =
        [
            ServerProcess.Runner, ServerProcess.Executable, "run", "--data", folder.Data, "--http-port", "0", "--log-stores", "3",
            "--grpc-port", hasUsers ? "0" : $"{ReservedPorts.Take()}",
            "--common.security.authorizationEnabled", hasUsers ? "true" : "false", "--common.security.defaultRootPassword", "Milvus",
        ];
        await using var server = await ServerProcess.StartAsync(command);
        using var client = new MilvusClient(new Uri($"http://{server.GrpcAddress}"), "root", "Milvus");
        var rows = await client.CreateCollectionAsync(
            "rows", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
        await rows.InsertAsync([FieldData.Create("id", new long[] { 1, 2 }), FieldData.CreateFloatVector("vector", new float[4], 2)]);
        var kept = Enumerable.Range(1, 3).Count(store => Bytes(Path.Combine(folder.Data, $"store-{store}", "logstore")) > 0);
        Assert.True(kept >= 2, $"expected the insert at two stores of three at least, found it at {kept}:\n{server.Log()}");
    }

    private static long Bytes(string folder) =>
        Directory.Exists(folder) ? new DirectoryInfo(folder).EnumerateFiles("*.wal", SearchOption.AllDirectories).Sum(f => f.Length) : 0;
}
