namespace MiniMilvus.EndToEnd;

/// <summary>Arrays of structs outlive what rows outlive; <c>node/structs.mjs</c> knows what must be there.</summary>
public sealed class StructArrayTests
{
    [Fact]
    public async Task Arrays_of_structs_are_there_after_a_kill_and_come_back_from_a_backup()
    {
        Tools.RequireNodeSdk();
        using var folder = new DataFolder();
        await using (var server = await ServerProcess.StartAsync(folder.Data))
        {
            await CheckAsync(server, "MINIMILVUS_KEEP", "books");
            await server.KillAsync();
        }

        await using (var server = await ServerProcess.HostAsync(folder.Data))
        {
            using var client = server.Connect();
            await client.GetCollection("books").WaitForCollectionLoadAsync();
            await CheckAsync(server, "MINIMILVUS_KEPT", "books");
            await client.GetCollection("books").FlushAsync();
            await CheckAsync(server, "MINIMILVUS_KEPT", "books");
            var backup = Path.Combine(folder.Path, "backup");
            var (code, text) = await Verbs.RunAsync("backup", "books", "--to", backup, "--data", folder.Data);
            Assert.True(code == 0, text);
            (code, text) = await Verbs.RunAsync("restore", "--from", backup, "--to", server.GrpcAddress, "--collection", "restored");
            Assert.True(code == 0, text);
            await CheckAsync(server, "MINIMILVUS_KEPT", "restored");
            await server.StopAsync();
        }
    }

    private static async Task CheckAsync(ServerProcess server, string variable, string collection)
    {
        var (code, output) = await Tools.RunAsync(
            TimeSpan.FromMinutes(3), "node", ["--test-reporter=tap", "structs.mjs"], Path.Combine(Tools.Root, "tests/EndToEnd/node"),
            ("MINIMILVUS_ADDRESS", server.GrpcAddress), (variable, collection));
        Assert.True(code == 0, $"{variable}={collection}: {output}\n-- server --\n{server.Log()}");
    }
}
