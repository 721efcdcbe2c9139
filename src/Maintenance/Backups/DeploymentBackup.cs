using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>Backs up every collection, and then the databases, aliases, users and grants of the same catalog revision.</summary>
internal static class DeploymentBackup
{
    public static async Task<(DeploymentManifest Manifest, bool IsComplete)> WriteAsync(
        Deployment deployment, IObjectStore target, Func<CollectionId, ValueTask<IObjectStore>> create, Func<BackupManifest, Task> report,
        TimeProvider time, CancellationToken ct)
    {
        var source = await BackupSource.OfAsync(deployment, ct);
        var run = new BackupRun(source, time) { Report = report };
        var catalog = await run.RunAsync(catalog => [.. Usable(catalog)], create, new BackupPoint.Latest(), ct);
        var gaps = run.Finished.Values.Select(finished => finished.Manifest).SelectMany(
            m => m.Gaps.Except(source.Gaps), (m, gap) => $"collection '{m.Collection.Name}' of database '{m.Collection.Database}': {gap}");
        var manifest = new DeploymentManifest
        {
            FormatVersion = BackupManifest.CurrentVersion,
            Gaps = [.. source.Gaps, .. gaps],
            TakenAt = time.GetUtcNow(),
            Databases = [.. catalog.Databases.Values.OrderBy(database => database.Id)],
            Collections = [.. run.Finished.Keys.OrderBy(id => id.Value)],
            Aliases = [.. catalog.Aliases.Values.Where(alias => run.Finished.ContainsKey(alias.Collection)).OrderBy(a => a.CreatedAt)],
            Access = catalog.Access,
            LeftOut =
            [
                .. Omissions(catalog).Where(item => item.Count > 0).Select(item => $"{item.What} ({item.Count})"),
                "idempotency keys, subscription tokens and past states of rows",
            ],
        };
        await target.PutAsync(DeploymentManifest.Key, new(manifest.Encode()), PutCondition.Always, ct);
        return (manifest, manifest.Gaps.IsEmpty);
    }

    /// <summary>Returns null for the backup of a single collection, and for an unfinished one.</summary>
    public static async Task<DeploymentManifest?> FindAsync(IObjectStore store, CancellationToken ct) =>
        await store.ListAsync(DeploymentManifest.Key, ct).AnyAsync(file => file.Key == DeploymentManifest.Key, ct)
            ? DeploymentManifest.Decode(ManifestChecksum.Trim((await store.GetUnverifiedAsync(DeploymentManifest.Key, ct)).Span))
            : null;

    private static IEnumerable<CollectionRecord> Usable(CatalogSnapshot catalog) =>
        catalog.Collections.Values.Where(c => c.State == DdlState.Created).OrderBy(c => c.Id.Value);

    private static (string What, int Count)[] Omissions(CatalogSnapshot catalog) =>
    [
        ("snapshots", catalog.Snapshots.Count),
        ("named subscriptions", catalog.Subscriptions.Values.Count(subscription => subscription.IsNamed)),
        ("rows of unfinished imports", catalog.Imports.Values.Count(import => !import.HasEnded)),
        ("resource groups", catalog.ResourceGroups.All.Count(group => group.Name != ResourceGroup.Default)),
        ("replica counts that a load request set", Usable(catalog).Count(c => c.Replicas > 1)),
        ("descriptions of users", catalog.Access?.Users.Values.Count(user => user.Description.Length > 0) ?? 0),
    ];
}
