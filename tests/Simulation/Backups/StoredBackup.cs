using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Simulation.Backups;

/// <summary>A backup that has succeeded, as it is read back from its disk.</summary>
internal sealed record StoredBackup(DeploymentManifest Manifest, List<(BackupReader Reader, CollectionContent Content)> Collections)
{
    /// <summary>The stores are below the folder of a server's objects, so that the same stations receive their faults.</summary>
    public static string RootOf(CollectionId? collection) => $"objects/{collection?.Value ?? 0}";

    public static async Task<StoredBackup> ReadAsync(IDisk disk, Violations violations)
    {
        var manifest = await DeploymentBackup.FindAsync(LocalObjectStore.View(disk, RootOf(null)), default)
            ?? throw new InvalidDataException("the backup has no manifest");
        var backup = new StoredBackup(manifest, []);
        foreach (var id in manifest.Collections)
        {
            var reader = await BackupReader.OpenAsync(await CopyAsync(LocalObjectStore.View(disk, RootOf(id))), default);
            var record = reader.Manifest.Collection;
            var rows = await RowsAfterAsync(reader, Timestamp.Zero, violations);
            backup.Collections.Add((reader, new(
                rows, [.. record.Partitions.Select(p => p.Name)], [.. manifest.Aliases.Where(a => a.Collection == id).Select(a => a.Alias)],
                (int)(TimeToLive.Of(record)?.TotalSeconds ?? 0))));
        }

        return backup;
    }

    /// <summary>The rows of a collection that were committed after a tick.</summary>
    public static async Task<List<StoredRow>> RowsAfterAsync(BackupReader reader, Timestamp tick, Violations violations)
    {
        var (record, rows) = (reader.Manifest.Collection, new List<StoredRow>());
        var columns = new CollectionModel(record.Name, 1, violations) { HasText = record.Schema.Fields.Any(f => f.Name == "text") };
        foreach (var segment in reader.Manifest.Segments)
        {
            var partition = record.Partitions.Single(p => p.Id == segment.Partition).Name;
            using var order = reader.Merge([segment], batchBytes: 1 << 20);
            await order.ReadUntilAsync(tick, default).CountAsync();
            await foreach (var (_, batch) in order.ReadUntilAsync(Timestamp.Max, default))
            {
                var fields = batch.Columns.Select(column => column.ToInsert(record.Schema.Find(column.Field)!)).ToList();
                rows.AddRange(columns.RowsOf(fields).Select(row => new StoredRow(partition, row.Key, row.Value)));
            }
        }

        return rows;
    }

    public (BackupManifest Manifest, CollectionContent Content)? Find(string name) =>
        Collections.Find(c => c.Reader.Manifest.Collection.Name == name) is ({ } reader, var content) ? (reader.Manifest, content) : null;

    /// <summary>The copy survives later power cuts, which end every mount of the disk.</summary>
    private static async Task<IObjectStore> CopyAsync(LocalObjectStore files)
    {
        var copy = new MemoryObjectStore();
        foreach (var key in await files.ListKeysAsync("", default))
        {
            await copy.PutAsync(key, new(await files.GetAsync(key, default)), PutCondition.Always, default);
        }

        return copy;
    }
}
