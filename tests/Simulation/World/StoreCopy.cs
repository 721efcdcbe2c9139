using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Simulation.World;

/// <summary>The contents of a standalone server's folder or bucket at one instant, by path.</summary>
internal sealed class StoreCopy(IEnumerable<KeyValuePair<string, byte[]>> files)
    : SortedDictionary<string, byte[]>(files.ToDictionary(), StringComparer.Ordinal)
{
    public StoreCopy Metadata => new(this.Where(file => file.Key.StartsWith("meta/", StringComparison.Ordinal)));

    public StoreCopy Logs => new(this.Where(file => file.Key.StartsWith("logs/", StringComparison.Ordinal)));

    public StoreCopy Objects => new(this.Except(Metadata).Except(Logs));

    public static async Task<StoreCopy> TakeAsync(SimWorld world)
    {
        var copy = new StoreCopy([]);
        await foreach (var found in world.Objects.ListAsync("", default))
        {
            copy[found.Key] = (await world.Objects.GetAsync(found.Key, default)).ToArray();
        }

        return world.Options.Deployment == Deployment.Folder
            ? new([.. copy, .. await TakeAsync(world.Mount(), "meta", "logs", "objects")])
            : copy;
    }

    public static async Task<StoreCopy> TakeAsync(IDisk disk, params string[] roots)
    {
        var (copy, folders) = (new StoreCopy([]), new Queue<string>(roots));
        while (folders.TryDequeue(out var folder))
        {
            foreach (var path in (await disk.ListFilesAsync(folder, default)).Select(name => PathOf(folder, name)))
            {
                await using var file = await disk.OpenAsync(path, DiskOpenMode.Read, default);
                await file.ReadAtAsync(0, copy[path] = new byte[file.Length], default);
            }

            foreach (var name in (await disk.ListFoldersAsync(folder, default)).Where(name => name != ".staging"))
            {
                folders.Enqueue(PathOf(folder, name));
            }
        }

        return copy;

        static string PathOf(string folder, string name) => $"{folder}/{name}".TrimStart('/');
    }

    public bool Matches(StoreCopy other) => Keys.SequenceEqual(other.Keys) && this.All(file => file.Value.SequenceEqual(other[file.Key]));

    /// <summary>Deletes the replaced files, and durably writes these.</summary>
    public async Task RestoreAsync(SimWorld world, StoreCopy replaced)
    {
        var disk = world.Options.Deployment == Deployment.Folder ? world.Mount() : null;
        foreach (var path in replaced.Keys)
        {
            await (disk?.DeleteFileAsync(path, default) ?? world.Objects.DeleteAsync(path, default));
        }

        foreach (var (path, bytes) in this)
        {
            await (disk is null
                ? world.Objects.PutAsync(path, new(bytes), PutCondition.Always, default).AsTask()
                : PutAsync(disk, path, bytes));
        }
    }

    public static async Task PutAsync(IDisk disk, string path, byte[] bytes)
    {
        var parts = path.Split('/');
        for (var depth = 1; depth < parts.Length; depth++)
        {
            await disk.CreateFolderAsync(string.Join('/', parts[..depth]), default);
            await disk.FlushDirectoryAsync(string.Join('/', parts[..(depth - 1)]), default);
        }

        await using var file = await disk.OpenAsync(path, DiskOpenMode.OpenOrCreate, default);
        await file.SetLengthAsync(bytes.Length, default);
        await file.WriteAtAsync(0, bytes, default);
        await file.FlushAsync(default);
        await disk.FlushDirectoryAsync(string.Join('/', parts[..^1]), default);
    }
}
