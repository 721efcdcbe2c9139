using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.Workload;
using MiniMilvus.Simulation.World;
using MiniMilvus.Transport;

namespace MiniMilvus.Simulation.Backups;

/// <summary>Empties the deployment, restores a backup through a proxy, and compares the result with that backup.</summary>
internal sealed class BackupRestore(SimWorld world, SimClient client, SimOperator restorer, CollectionEditor reader)
{
    public async Task RunAsync(StoredBackup backup)
    {
        await EmptyAsync();
        var address = world.Front.Address;
        await restorer.RunAsync(async command =>
        {
            using var connections = Connections.ToRoles("", null, command.Time, command.Platform.OpenChannel);
            var invoker = connections.Connect(address);
            var target = new RestoreTarget(invoker, address, "default", command.Time);
            var restore = new DeploymentRestore(
                backup.Manifest, backup.Collections.ConvertAll(c => c.Reader), invoker, address, command.Output, command.Time);
            await restore.RunAsync(
                source => new RestoreJob(source, target, command.Platform.RandomHex(8), command.Output, command.Time)
                    .RunAsync(source.Manifest.Collection.Name, _ => Task.CompletedTask, default),
                default);
        });

        // A collection whose creation was in progress has no index yet, and cannot be loaded.
        foreach (var (source, expected) in backup.Collections.Where(c => !c.Reader.Manifest.Collection.Indexes.IsEmpty)
            .OrderBy(c => c.Content.TimeToLive == 0))
        {
            var found = await reader.ReadAsync(source.Manifest.Collection.Name);
            var difference = found.Difference(expected.Partitions, expected.TimeToLive)
                ?? CollectionContent.Difference(expected.Rows, found.Rows)
                ?? (found.Aliases.SetEquals(expected.Aliases) ? null : $"has the aliases [{string.Join(' ', found.Aliases)}]");
            if (difference is not null)
            {
                world.Violations.Add(BackupClient.Rule, $"the restore of {source.Manifest.Collection.Name}: {difference}");
            }
        }
    }

    private async Task EmptyAsync()
    {
        var (aliases, shown) = (new ListAliasesResponse(), new ShowCollectionsResponse());
        await client.UntilOkAsync("list aliases", async (s, c) => (aliases = await s.ListAliases(new(), c)).Status);
        await client.UntilOkAsync("show collections", async (s, c) => (shown = await s.ShowCollections(new(), c)).Status);
        foreach (var alias in aliases.Aliases)
        {
            await client.UntilOkAsync($"drop {alias}", (s, c) => s.DropAlias(new() { Alias = alias }, c));
        }

        foreach (var name in shown.CollectionNames)
        {
            await client.UntilOkAsync($"drop {name}", (s, c) => s.DropCollection(new() { CollectionName = name }, c));
        }
    }
}
