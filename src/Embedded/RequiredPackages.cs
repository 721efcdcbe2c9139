using MiniMilvus.Analysis;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Host;
using MiniMilvus.Import.Formats;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Embedded;

/// <summary>Rejects a database that needs a missing <see cref="OptionalPackage"/>, before any role can act on its data.</summary>
internal static class RequiredPackages
{
    public static void Check(HostOptions options)
    {
        var plan = DeploymentPlan.Of(options);
        if (plan.HasBucket)
        {
            OptionalPackage.S3.Require("StorageType Remote");
        }

        if (plan.HasEtcd)
        {
            OptionalPackage.Etcd.Require("MetaType Etcd");
        }
    }

    public static async Task CheckAsync(IMetaStore meta, CancellationToken ct)
    {
        var collections = (await meta.RangeAsync(CatalogKeys.CollectionPrefix, ct).ConfigureAwait(false))
            .Entries.Select(CatalogCodec.Collection);
        var snapshots = (await meta.RangeAsync(CatalogKeys.SnapshotPrefix, ct).ConfigureAwait(false))
            .Entries.Select(e => CatalogCodec.Snapshot(e).Contents);
        foreach (var collection in collections.Concat(snapshots))
        {
            foreach (var field in collection.Schema.Fields.Concat(collection.NextSchema?.Fields ?? []))
            {
                Check(collection, field);
            }
        }

        var imports = (await meta.RangeAsync(CatalogKeys.ImportPrefix, ct).ConfigureAwait(false)).Entries.Select(CatalogCodec.Import);
        foreach (var file in imports.Where(import => !import.HasEnded).SelectMany(import => import.Files))
        {
            RowSources.Check(file.Paths);
        }
    }

    private static void Check(CollectionRecord collection, FieldSchema field)
    {
        var name = $"field '{field.Name}' of collection '{collection.Name}'";
        if (field.WireType == DataType.Geometry)
        {
            OptionalPackage.Geometry.Require($"Geometry {name}");
        }

        // Version 1 needs no package. Later versions validated their parameters when the field was created.
        if (field.AnalyzerVersion > AnalyzerVersions.First && !OptionalPackage.Languages.IsPresent)
        {
            try
            {
                _ = FieldAnalyzers.Of(field);
            }
            catch (MiniMilvusException e)
            {
                throw new MiniMilvusException(e.Kind, e.Reason, $"{name}: {e.Message}", e);
            }
        }
    }
}
