using MiniMilvus.Host;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Simulation.Rot;

/// <summary>All storage of a stopped deployment, from which other worlds can start.</summary>
/// <param name="Files">The folder or bucket. Keys of etcd start with <c>etcd/</c>, and files of a log store with its name.</param>
/// <param name="Metadata">The decoded metadata, wherever it is stored.</param>
internal sealed record StorageImage(StoreCopy Files, MetaRange Metadata, TimeSpan TakenAt)
{
    public const string Etcd = "etcd/";

    public static async Task<StorageImage> TakeAsync(SimWorld world)
    {
        var files = await StoreCopy.TakeAsync(world);
        foreach (var entry in (await world.Meta.RangeAsync("", default)).Entries.Where(entry => entry.Lease == 0))
        {
            files[Etcd + entry.Key] = entry.Value.ToArray();
        }

        foreach (var store in world.NodesOf(Roles.LogStore))
        {
            foreach (var (path, bytes) in await StoreCopy.TakeAsync(DiskOf(store), ""))
            {
                files[$"{store.Name}/{path}"] = bytes;
            }
        }

        return new(files, await new SimOperator(world).RunAsync(ReadMetadataAsync), TimeSpan.FromTicks(world.Scheduler.Now));
    }

    /// <summary>Overwrites files in place, as a failing medium would. Null deletes a file.</summary>
    public static async Task WriteAsync(SimWorld world, IEnumerable<(string Path, byte[]? Bytes)> files)
    {
        foreach (var (path, bytes) in files)
        {
            var store = world.Nodes.Find(node => path.StartsWith($"{node.Name}/", StringComparison.Ordinal));
            if (path.StartsWith(Etcd, StringComparison.Ordinal))
            {
                var key = path[Etcd.Length..];
                MetaOperation change = bytes is null ? new MetaOperation.Delete(key) : new MetaOperation.Put(key, bytes);
                await world.Meta.TransactAsync([], [change], default);
            }
            else if (store is not null || world.Options.Deployment == Deployment.Folder)
            {
                var (disk, name) = store is null ? (world.Mount(), path) : (DiskOf(store), path[(store.Name.Length + 1)..]);
                await (bytes is null ? disk.DeleteFileAsync(name, default).AsTask() : StoreCopy.PutAsync(disk, name, bytes));
            }
            else
            {
                await (bytes is null
                    ? world.Objects.DeleteAsync(path, default).AsTask()
                    : world.Objects.PutAsync(path, new(bytes), PutCondition.Always, default).AsTask());
            }
        }
    }

    public static async Task ClearEtcdAsync(SimWorld world) =>
        await WriteAsync(world, (await world.Meta.RangeAsync("", default)).Entries.Select(entry => (Etcd + entry.Key, (byte[]?)null)));

    /// <summary>Fills an empty world, whose clocks and revisions of etcd then continue after those of the image.</summary>
    public async Task RestoreAsync(SimWorld world, StoreCopy files)
    {
        await world.DelayAsync(TakenAt + TimeSpan.FromSeconds(5));
        for (var revision = 0L; world.Options.IsCluster && revision < Metadata.Revision; revision += 2)
        {
            await WriteAsync(world, [($"{Etcd}padding", []), ($"{Etcd}padding", null)]);
        }

        await WriteAsync(world, files.Select(file => (file.Key, (byte[]?)file.Value)));
    }

    private static IDisk DiskOf(SimNode store) => store.Machine.DiskAt($"{SimOptions.DataFolder}/logstore").Mount();

    private static async Task<MetaRange> ReadMetadataAsync(CommandContext command)
    {
        using var connections = command.Connect();
        using var deployment = await command.OpenAsync(connections, default);
        return await deployment.Metadata.ReadAsync(default) ?? throw new InvalidDataException("the image has no metadata");
    }
}
