using Grpc.Core;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Segments.Backups;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// Restores a deployment through the client API, after checking that none of its names is in use. The properties of databases come late,
/// because they may deny writes. Credentials come last, because they replace root's password.
/// </summary>
/// <param name="backups">The collections of the manifest, verified.</param>
internal sealed class DeploymentRestore(
    DeploymentManifest manifest, List<BackupReader> backups, CallInvoker invoker, string address, TextWriter notes, TimeProvider time)
{
    private const string DefaultDatabase = "default";

    private readonly MilvusService.MilvusServiceClient _service = new(invoker);
    private readonly RestoreTarget _server = new(invoker, address, DefaultDatabase, time);

    /// <summary>Skips the collections and aliases that exist. A restored collection gets its name only when it is complete.</summary>
    public bool Resumes { get; init; }

    private static MsgBase Whole => new() { Properties = { [AccessMapping.WholeKey] = "true" } };

    public async Task RunAsync(Func<BackupReader, Task> restore, CancellationToken ct)
    {
        var access = manifest.Access is { } record ? AccessMapping.ToWire(record) : null;
        await (access is null ? Task.CompletedTask : RequireAccessAsync(access, ct));
        var databases = (await _server.CallAsync(o => _service.ListDatabasesAsync(new(), o), r => r.Status, ct)).DbNames;
        var existing = await ListNamesAsync(manifest.Databases.Select(d => d.Name).Append(DefaultDatabase).Intersect(databases), ct);
        var collections = backups.Select(backup => backup.Manifest.Collection).ToDictionary(collection => collection.Id);
        var names = collections.Values.Select(c => (c.Database, c.Name)).Concat(manifest.Aliases.Select(a => (a.Database, a.Alias)));
        if (!Resumes && names.Where(existing.Contains).ToList() is [var (database, name), ..])
        {
            throw MiniMilvusException.Invalid(ErrorReason.CollectionAlreadyExists, $"'{name}' already exists in database '{database}'. "
                + "Nothing was restored: use an empty server, or --resume to continue an interrupted restore of this backup");
        }

        foreach (var missing in manifest.Databases.Select(d => d.Name).Except(databases))
        {
            await CallAsync(o => _service.CreateDatabaseAsync(new() { DbName = missing }, o), ct);
        }

        foreach (var backup in backups)
        {
            var source = backup.Manifest.Collection;
            await (existing.Contains((source.Database, source.Name))
                ? notes.WriteLineAsync($"note: skipped collection '{source.Name}' of database '{source.Database}', which exists")
                : restore(backup));
        }

        foreach (var alias in manifest.Aliases.Where(a => !existing.Contains((a.Database, a.Alias))))
        {
            var request = new CreateAliasRequest
            {
                DbName = alias.Database,
                Alias = alias.Alias,
                CollectionName = collections[alias.Collection].Name,
            };
            await CallAsync(o => _service.CreateAliasAsync(request, o), ct);
        }

        foreach (var source in manifest.Databases.Where(d => !d.Properties.IsEmpty))
        {
            var request = new AlterDatabaseRequest { DbName = source.Name };
            request.Properties.AddPairs(source.Properties);
            await CallAsync(o => _service.AlterDatabaseAsync(request, o), ct);
        }

        if (access is not null)
        {
            await CallAsync(o => _service.RestoreRBACAsync(new() { Base = Whole, RBACMeta = access }, o), ct);
            await notes.WriteLineAsync("note: root now has the password that it had in the backup");
        }
    }

    private static IEnumerable<string> NamesIn(RBACMeta access) =>
    [
        .. access.Users.Where(user => user.User != AccessRecord.Root).Select(user => $"user '{user.User}'"),
        .. access.Roles.Select(role => $"role '{role.Name}'"),
        .. access.PrivilegeGroups.Select(group => $"privilege group '{group.GroupName}'"),
    ];

    /// <summary>Only an administrator can read the whole state, and an earlier release omits root from it.</summary>
    private async Task RequireAccessAsync(RBACMeta access, CancellationToken ct)
    {
        var present = (await _server.CallAsync(o => _service.BackupRBACAsync(new() { Base = Whole }, o), r => r.Status, ct)).RBACMeta;
        var problem = present.Users.All(user => user.User != AccessRecord.Root) ? "cannot restore root's password; upgrade it"
            : NamesIn(access).Intersect(NamesIn(present)).FirstOrDefault() is { } taken ? $"already has {taken}"
            : null;
        if (problem is not null)
        {
            throw MiniMilvusException.Invalid($"server {address} {problem}. Nothing was restored");
        }
    }

    private async Task<HashSet<(string Database, string Name)>> ListNamesAsync(IEnumerable<string> databases, CancellationToken ct)
    {
        var names = new HashSet<(string, string)>();
        foreach (var database in databases)
        {
            var collections = await new RestoreTarget(invoker, address, database, time).CollectionsAsync(ct);
            var aliases = await _server.CallAsync(o => _service.ListAliasesAsync(new() { DbName = database }, o), r => r.Status, ct);
            names.UnionWith(collections.Concat(aliases.Aliases).Select(name => (database, name)));
            await RestoreJob.ReportUnfinishedAsync(collections, notes);
        }

        return names;
    }

    private async Task CallAsync(Func<CallOptions, AsyncUnaryCall<Contracts.Wire.Common.Status>> call, CancellationToken ct) =>
        await _server.CallAsync(call, status => status, ct);
}
