using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.Workload;
using MiniMilvus.Simulation.World;
using MiniMilvus.Transport;

namespace MiniMilvus.Simulation.Backups;

/// <summary>
/// Empties the deployment, restores a backup through a proxy, and compares the result with that backup. The restore is interrupted, and
/// resumes on a server that an application has begun to use.
/// </summary>
internal sealed class BackupRestore(SimWorld world, SimClient client, SimOperator restorer)
{
    private const string Rule = "D8 a restore changes only what it announces";

    private static readonly GrantEntity s_grant = new()
    {
        Role = new() { Name = "public" },
        Object = new() { Name = "Collection" },
        ObjectName = "*",
        DbName = "default",
        Grantor = new() { Privilege = new() { Name = "Query" } },
    };

    /// <summary>When the restore of each collection began, by the clock of its command.</summary>
    private readonly Dictionary<BackupReader, Timestamp> _began = [];

    private bool RevivesExpired => world.Seed % 3 == 0;

    /// <summary>Lets all users query all collections, or ends that.</summary>
    public Task ChangeGrantAsync(OperatePrivilegeType type) =>
        client.UntilOkAsync($"{type} to public", (s, c) => s.OperatePrivilege(new() { Entity = s_grant, Type = type }, c));

    public async Task RunAsync(StoredBackup backup, CollectionEditor reader)
    {
        await EmptyAsync();
        if (backup.Collections is [.., var last] && last.Reader.Manifest.Collection.Name is var name)
        {
            await RestoreAsync(backup, resumes: false, stopsAt: last.Reader);
            await client.UntilOkAsync($"create {name}", (s, c) => s.CreateCollection(Wire.Create(name, 1, false), c));
            Require(await RestoreAsync(backup, resumes: true) is { Reason: ErrorReason.CollectionAlreadyExists },
                $"--resume took the application's collection {name} for its own");
            await client.UntilOkAsync($"drop {name}", (s, c) => s.DropCollection(new() { CollectionName = name }, c));
        }

        await ChangeGrantAsync(OperatePrivilegeType.Revoke);
        await client.UntilOkAsync("create resident", (s, c) => s.CreateCollection(Wire.Create("resident", 1, false), c));
        var failure = await RestoreAsync(backup, resumes: true);
        Require(failure is null, $"--resume failed: {failure?.Message}");
        var granted = new SelectGrantResponse();
        await client.UntilOkAsync("list grants", async (s, c) => (granted = await s.SelectGrant(new() { Entity = s_grant }, c)).Status);
        Require(granted.Entities.All(grant => grant.Grantor.Privilege.Name != "Query"), "all users can now query the resident collection");

        // A collection whose creation was in progress has no index yet, and cannot be loaded.
        foreach (var (source, expected) in backup.Collections.Where(c => !c.Reader.Manifest.Collection.Indexes.IsEmpty)
            .OrderBy(c => c.Content.TimeToLive == 0))
        {
            var found = await reader.ReadAsync(source.Manifest.Collection.Name);
            var rows = expected.TimeToLive == 0
                ? expected.Rows
                : await UnexpiredAsync(source, TimeSpan.FromSeconds(expected.TimeToLive), found, await reader.NowAsync());
            var difference = found.Difference(expected.Partitions, expected.TimeToLive)
                ?? CollectionContent.Difference(rows, found.Rows)
                ?? (found.Aliases.SetEquals(expected.Aliases) ? null : $"has the aliases [{string.Join(' ', found.Aliases)}]");
            if (difference is not null)
            {
                world.Violations.Add(BackupClient.Rule, $"the restore of {source.Manifest.Collection.Name}: {difference}");
            }
        }
    }

    /// <summary>A row that has expired between its restore and the read counts only if the read has found it.</summary>
    private async Task<List<StoredRow>> UnexpiredAsync(BackupReader source, TimeSpan life, CollectionContent found, Timestamp now)
    {
        var began = _began[source];
        var restored = await StoredBackup.RowsAfterAsync(source, RevivesExpired ? Timestamp.Zero : began.Minus(life), world.Violations);
        var expired = RevivesExpired && began > now.Minus(life) ? Timestamp.Zero : now.Minus(life);
        var alive = await StoredBackup.RowsAfterAsync(source, expired, world.Violations);
        return restored.FindAll(row => alive.Contains(row) || found.Rows.Contains(row));
    }

    private void Require(bool holds, string violation)
    {
        if (!holds)
        {
            world.Violations.Add(Rule, violation);
        }
    }

    /// <summary>Returns the error with which the restore was rejected or stopped, if any.</summary>
    private async Task<MiniMilvusException?> RestoreAsync(StoredBackup backup, bool resumes, BackupReader? stopsAt = null)
    {
        var address = world.Front.Address;
        try
        {
            await restorer.RunAsync(async command =>
            {
                using var connections = Connections.ToRoles("", null, command.Time, command.Platform.OpenChannel);
                var invoker = connections.Connect(address);
                var target = new RestoreTarget(invoker, address, "default", command.Time);
                var sources = backup.Collections.ConvertAll(c => c.Reader);
                await new DeploymentRestore(backup.Manifest, sources, invoker, address, command.Output, command.Time) { Resumes = resumes }
                    .RunAsync(RestoreCollectionAsync, default);

                Task RestoreCollectionAsync(BackupReader source)
                {
                    if (source == stopsAt)
                    {
                        throw MiniMilvusException.Invalid("interrupted");
                    }

                    _began[source] = Timestamp.FromUnixMilliseconds(command.Time.GetUtcNow().ToUnixTimeMilliseconds());
                    var job = new RestoreJob(source, target, command.Platform.RandomHex(8), command.Output, command.Time)
                    {
                        RevivesExpired = RevivesExpired,
                    };
                    return job.RunAsync(source.Manifest.Collection.Name, _ => Task.CompletedTask, default);
                }
            });
            return null;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            return e;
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
