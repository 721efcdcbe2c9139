using Grpc.Core;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Segments.Backups;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// Restores a deployment through the client API, after checking that none of its names is in use. The properties of databases come late,
/// because they may deny writes. Credentials come last, because they replace root's password. A server with other users or collections
/// keeps what decides their access: root's password, the grants of built-in roles and the properties of its databases.
/// </summary>
/// <param name="backups">The collections of the manifest, verified.</param>
internal sealed class DeploymentRestore(
    DeploymentManifest manifest, List<BackupReader> backups, CallInvoker invoker, string address, TextWriter notes, TimeProvider time)
{
    private const string DefaultDatabase = "default";
    private const string InUse = "because the server has other users or collections";

    private readonly MilvusService.MilvusServiceClient _service = new(invoker);
    private readonly RestoreTarget _server = new(invoker, address, DefaultDatabase, time);
    private readonly Dictionary<CollectionId, BackupManifest> _sources = backups.Select(b => b.Manifest).ToDictionary(m => m.Collection.Id);

    /// <summary>Skips what a restore of this backup has made. A restored collection gets its name only when it is complete.</summary>
    public bool Resumes { get; init; }

    private static MsgBase Whole => new() { Properties = { [AccessMapping.WholeKey] = "true" } };

    public async Task RunAsync(Func<BackupReader, Task> restore, CancellationToken ct)
    {
        var access = manifest.Access is { } record ? AccessMapping.ToWire(record) : null;
        access = access is null || await RequireAccessAsync(access, ct) ? null : access;
        var databases = await ListDatabasesAsync(ct);
        var existing = await FindRestoredAsync(manifest.Databases.Select(d => d.Name).Append(DefaultDatabase).Intersect(databases), ct);
        foreach (var missing in manifest.Databases.Select(d => d.Name).Except(databases))
        {
            await CallAsync(o => _service.CreateDatabaseAsync(new() { DbName = missing }, o), ct);
        }

        foreach (var backup in backups)
        {
            var source = backup.Manifest.Collection;
            await (existing.Contains((source.Database, source.Name))
                ? notes.WriteLineAsync($"note: skipped collection '{source.Name}' of database '{source.Database}', which is restored")
                : restore(backup));
        }

        foreach (var alias in manifest.Aliases.Where(a => !existing.Contains((a.Database, a.Alias))))
        {
            var name = _sources[alias.Collection].Collection.Name;
            var request = new CreateAliasRequest { DbName = alias.Database, Alias = alias.Alias, CollectionName = name };
            await CallAsync(o => _service.CreateAliasAsync(request, o), ct);
        }

        foreach (var source in manifest.Databases.Where(d => !d.Properties.IsEmpty))
        {
            var request = new AlterDatabaseRequest { DbName = source.Name };
            request.Properties.AddPairs(source.Properties);
            await (databases.Contains(source.Name) && await IsInUseAsync(ct)
                ? notes.WriteLineAsync($"note: database '{source.Name}' keeps its properties, {InUse}; "
                    + $"the backup has {string.Join(", ", source.Properties.Select(p => $"{p.Key}={p.Value}"))}")
                : CallAsync(o => _service.AlterDatabaseAsync(request, o), ct));
        }

        await (access is null ? Task.CompletedTask : RestoreAccessAsync(access, ct));
    }

    /// <summary>Everything that a restore adds to a server, unlike root and the built-in roles, which it has already.</summary>
    private static IEnumerable<(string Name, object Value)> ItemsOf(RBACMeta access) =>
    [
        .. access.Users.Where(user => user.User != AccessRecord.Root).Select(user => ($"user '{user.User}'", user)),
        .. access.Roles.Where(role => !AccessMapping.IsBuiltIn(role.Name)).Select(role => ($"role '{role.Name}'", role)),
        .. access.PrivilegeGroups.Select(group => ($"privilege group '{group.GroupName}'", group)),
        .. access.Grants.Where(g => !AccessMapping.IsBuiltIn(g.Role.Name)).Select(grant => ($"role '{grant.Role.Name}'", grant)),
    ];

    /// <summary>Only an administrator can read the whole state.</summary>
    /// <returns>Whether an earlier run has restored the users and grants, which is atomic.</returns>
    private async Task<bool> RequireAccessAsync(RBACMeta access, CancellationToken ct)
    {
        var present = (await _server.CallAsync(o => _service.BackupRBACAsync(new() { Base = Whole }, o), r => r.Status, ct)).RBACMeta;
        var taken = ItemsOf(access).IntersectBy(ItemsOf(present).Select(item => item.Name), item => item.Name).FirstOrDefault().Name;
        return taken is null || (Resumes && !ItemsOf(access).Except(ItemsOf(present)).Any())
            ? taken is not null
            : throw MiniMilvusException.Invalid($"server {address} already has {taken}. Nothing was restored");
    }

    private async Task RestoreAccessAsync(RBACMeta access, CancellationToken ct)
    {
        var request = new RestoreRBACMetaRequest { RBACMeta = access };
        if (await IsInUseAsync(ct))
        {
            var shared = access.Grants.Where(grant => AccessMapping.IsBuiltIn(grant.Role.Name)).ToList();
            shared.ForEach(grant => access.Grants.Remove(grant));
            var granted = shared.Select(g => $"{g.Grantor.Privilege.Name} on {g.DbName}.{g.ObjectName} to {g.Role.Name}");
            await notes.WriteLineAsync($"note: root keeps its password and public its grants, {InUse}; "
                + $"the backup grants {string.Join(", ", granted.DefaultIfEmpty("public nothing"))}");
            await notes.WriteLineAsync("note: every grant on * covers both the existing and the restored collections");
        }
        else
        {
            request.Base = Whole;
            await notes.WriteLineAsync("note: root gets the password, and public the grants, that they had in the backup");
        }

        await CallAsync(o => _service.RestoreRBACAsync(request, o), ct);
    }

    /// <summary>Evaluated when it matters, because a restore can take hours.</summary>
    private async Task<bool> IsInUseAsync(CancellationToken ct)
    {
        foreach (var database in await ListDatabasesAsync(ct))
        {
            var names = await new RestoreTarget(invoker, address, database, time).CollectionsAsync(ct);
            var own = _sources.Values.Select(source => source.Collection).Where(c => c.Database == database).Select(c => c.Name);
            if (names.Except(own).Except(RestoreJob.Unfinished(names)).Any())
            {
                return true;
            }
        }

        try
        {
            return (await _server.CallAsync(o => _service.ListCredUsersAsync(new(), o), r => r.Status, ct)).Usernames.Count > 1;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            return true; // The caller was denied, so it is not root.
        }
    }

    /// <summary>The names of the backup that exist. Throws unless this restore resumes the one that made them all.</summary>
    private async Task<HashSet<(string Database, string Name)>> FindRestoredAsync(IEnumerable<string> databases, CancellationToken ct)
    {
        var wanted = _sources.Values.Select(source => (source.Collection.Database, source.Collection.Name, Source: source))
            .Concat(manifest.Aliases.Select(alias => (alias.Database, Name: alias.Alias, Source: _sources[alias.Collection]))).ToList();
        var restored = new HashSet<(string, string)>();
        foreach (var database in databases)
        {
            var target = new RestoreTarget(invoker, address, database, time);
            var collections = await target.CollectionsAsync(ct);
            var aliases = await _server.CallAsync(o => _service.ListAliasesAsync(new() { DbName = database }, o), r => r.Status, ct);
            await RestoreJob.ReportUnfinishedAsync(collections, notes);
            var names = collections.Concat(aliases.Aliases).ToHashSet();
            foreach (var (_, name, source) in wanted.Where(item => item.Database == database && names.Contains(item.Name)))
            {
                if (!Resumes || !IsRestored(source, await target.DescribeAsync(name, ct)))
                {
                    throw MiniMilvusException.Invalid(ErrorReason.CollectionAlreadyExists,
                        $"'{name}' already exists in database '{database}'" + (Resumes
                            ? ", and is not known to come from this backup. Nothing was restored: drop or rename it, and resume again. "
                                + "The same applies to a collection that release 0.7.0 restored"
                            : ". Nothing was restored: use an empty server, or --resume after an interrupted restore of this backup"));
                }

                restored.Add((database, name));
            }
        }

        return restored;
    }

    /// <param name="found">The collection that a name of the source resolves to.</param>
    private static bool IsRestored(BackupManifest source, DescribeCollectionResponse found) =>
        found.CollectionName == source.Collection.Name
        && found.Properties.Any(p => p.Key == RestoreJob.OriginProperty && p.Value == RestoreJob.OriginOf(source, found.CollectionID));

    private async Task<IList<string>> ListDatabasesAsync(CancellationToken ct) =>
        (await _server.CallAsync(o => _service.ListDatabasesAsync(new(), o), r => r.Status, ct)).DbNames;

    private async Task CallAsync(Func<CallOptions, AsyncUnaryCall<Contracts.Wire.Common.Status>> call, CancellationToken ct) =>
        await _server.CallAsync(call, status => status, ct);
}
