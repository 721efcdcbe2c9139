using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.Peers;
using MiniMilvus.Client;
using MiniMilvus.Launcher;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>The features that take several calls: see <see cref="Maintain"/> and <see cref="ChangeCatalog"/>.</summary>
internal static class Procedures
{
    public static async Task<bool> CreateAndDropCollectionAsync(FeatureServer server, string name)
    {
        await server.CreateAsync($"{name}_new", Collections.Graph);
        var exists = await server.Client.HasCollectionAsync($"{name}_new");
        await server.Client.DropCollectionAsync($"{name}_new");
        return exists;
    }

    public static async Task<bool> CreateAndDropPartitionAsync(FeatureServer server, string name)
    {
        var collection = server.Client.GetCollection(name);
        await collection.CreatePartitionAsync("extra");
        var exists = await collection.HasPartitionAsync("extra");
        await collection.DropPartitionAsync("extra");
        return exists;
    }

    public static async Task<long> ReleaseAndLoadAsync(FeatureServer server, string name)
    {
        var collection = server.Client.GetCollection(name);
        await collection.ReleaseAsync();
        return await LoadAndCountAsync(collection);
    }

    public static async Task<long> ForkAsync(FeatureServer server, string name)
    {
        var original = server.Client.GetCollection(name);
        var fork = server.Client.GetCollection($"{name}_fork");
        await original.CreateSnapshotAsync("fork");
        await original.RestoreSnapshotAsync("fork", fork.Name);
        var rows = await LoadAndCountAsync(fork);
        await fork.DropAsync();
        await original.DropSnapshotAsync("fork");
        return rows;
    }

    /// <summary>The commands are processes of their own, so only the server's part of the restore is timed.</summary>
    public static async Task<long> RestoreAsync(FeatureServer server, string name)
    {
        var program = ServerProgram.Command(ServerProcess.OwnProgram);
        var timeout = TimeSpan.FromMinutes(10);
        var backup = Bench.NewFolder($"backup-{name}");
        var restored = server.Client.GetCollection($"{name}_restored");
        await PeerProcess.RunAsync(timeout, [.. program, "backup", name, "--to", backup, "--data", server.Process.Folder]);
        await PeerProcess.RunAsync(
            timeout, [.. program, "restore", "--from", backup, "--address", server.Process.Grpc, "--collection", restored.Name]);
        Directory.Delete(backup, recursive: true);
        await server.FlushAndIndexAsync(restored.Name);
        var rows = await LoadAndCountAsync(restored);
        await restored.DropAsync();
        return rows;
    }

    private static async Task<long> LoadAndCountAsync(MilvusCollection collection)
    {
        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync(TimeSpan.FromMilliseconds(20));
        return await collection.CountAsync();
    }
}
