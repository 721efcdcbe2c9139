using MiniMilvus.Core.Errors;
using MiniMilvus.Host;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Engine.Deployment;

// Opening stores has two steps: first find out what the deployment is, and only then act on it.
//
//   settings                              objects   metadata
//   none                                  folder    folder
//   --metaType etcd                       folder    etcd
//   --storageType remote --metaType X     bucket    X
//   --storageType remote                  bucket    wherever it exists; see MetadataSearch
//   --roles without the coordinator       either    served by the coordinator
//
//   var plan = await DeploymentPlan.Of(options).ResolveAsync(clients, ct);     // takes no lock and writes no object
//   var opener = new StoreOpener(options, plan, clients, …);                   // as the owner, or read-only

internal enum MetadataLocation
{
    /// <summary>The settings leave the choice between the folder and the bucket open.</summary>
    Unresolved,
    Folder,
    Bucket,
    Etcd,

    /// <summary>Another process owns the metadata and serves it.</summary>
    Coordinator,
}

internal enum ObjectLocation
{
    Folder,
    Bucket,
}

/// <summary>Where new log segments are written.</summary>
internal enum LogLocation
{
    BesideObjects,
    LogStores,
}

/// <summary>Where a process finds the metadata, the objects and the log of its deployment.</summary>
/// <param name="IsStandalone">Whether this process does the work of every role.</param>
internal sealed record DeploymentPlan(MetadataLocation Metadata, ObjectLocation Objects, LogLocation Log, bool IsStandalone)
{
    /// <summary>Whether this process is a log store, which keeps its replicas in the data folder.</summary>
    public bool IsLogStore { get; private init; }

    public bool HasBucket => Objects == ObjectLocation.Bucket;

    public bool HasEtcd => Metadata == MetadataLocation.Etcd;

    public bool HasLogStores => Log == LogLocation.LogStores;

    /// <summary>Whether the metadata or the objects are in this process's data folder.</summary>
    public bool UsesFolder => Objects == ObjectLocation.Folder || Metadata == MetadataLocation.Folder;

    /// <summary>Whether the metadata and the objects are both in this process's data folder.</summary>
    public bool IsInOneFolder => Objects == ObjectLocation.Folder && Metadata == MetadataLocation.Folder;

    /// <summary>Whether another service, etcd or a coordinator, holds the metadata.</summary>
    public bool HasMetadataService => Metadata is MetadataLocation.Etcd or MetadataLocation.Coordinator;

    /// <summary>The store as a move records it.</summary>
    public MetadataStoreKind MetadataKind => Metadata switch
    {
        MetadataLocation.Folder => MetadataStoreKind.Folder,
        MetadataLocation.Bucket => MetadataStoreKind.Bucket,
        MetadataLocation.Etcd => MetadataStoreKind.Etcd,
        _ => throw new InvalidOperationException($"metadata: expected a store that this process can own, found {Metadata}"),
    };

    /// <summary>Whether this process, if it finds no metadata, creates it in the folder and not in the bucket.</summary>
    private bool PrefersFolder { get; init; }

    /// <summary>The plan of a server, as far as its settings decide it.</summary>
    public static DeploymentPlan Of(HostOptions options)
    {
        var plan = OfOwner(options);
        return plan with
        {
            Metadata = options.Has(Roles.Coordinator) ? plan.Metadata : MetadataLocation.Coordinator,
            IsStandalone = options.IsStandalone,
            IsLogStore = options.Has(Roles.LogStore),

            // The bucket is the default only for a single server. A log on log stores must accept writes while the bucket is unreachable.
            PrefersFolder = !options.IsStandalone || plan.HasLogStores,
        };
    }

    /// <summary>The plan of a command that takes the place of a stopped deployment, whatever roles the settings name.</summary>
    public static DeploymentPlan OfOwner(HostOptions options) =>
        OfOwner(options, options.StorageType == StorageType.Remote ? ObjectLocation.Bucket : ObjectLocation.Folder);

    /// <param name="objects">For a move from a folder to a bucket, which accepts the settings of either side.</param>
    public static DeploymentPlan OfOwner(HostOptions options, ObjectLocation objects)
    {
        var metadata = (options.MetaType, objects) switch
        {
            (MetaType.Etcd, _) => MetadataLocation.Etcd,
            (MetaType.Bucket, ObjectLocation.Bucket) => MetadataLocation.Bucket,
            (MetaType.Bucket, _) => throw MiniMilvusException.Invalid("MetaType Bucket requires StorageType Remote"),
            (null, ObjectLocation.Bucket) => MetadataLocation.Unresolved,
            _ => MetadataLocation.Folder,
        };
        var log = options.Woodpecker.IsReplicated ? LogLocation.LogStores : LogLocation.BesideObjects;
        return new(metadata, objects, log, IsStandalone: true);
    }

    /// <summary>The plan of a command that only reads. It prefers etcd to the coordinator, because etcd outlives it.</summary>
    public static DeploymentPlan OfReader(HostOptions options)
    {
        var plan = OfOwner(options);
        return options.CoordinatorAddress.Length > 0 && !plan.HasEtcd ? plan with { Metadata = MetadataLocation.Coordinator } : plan;
    }

    public static MetadataStoreKind KindOf(MetaType type) => type switch
    {
        MetaType.Embedded => MetadataStoreKind.Folder,
        MetaType.Etcd => MetadataStoreKind.Etcd,
        _ => MetadataStoreKind.Bucket,
    };

    /// <summary>Looks for existing metadata if the settings do not say where it is.</summary>
    public async Task<DeploymentPlan> ResolveAsync(StoreClients clients, CancellationToken ct) => Metadata == MetadataLocation.Unresolved
        ? this with { Metadata = await MetadataSearch.FindAsync(clients, PrefersFolder, ct) }
        : this;

    /// <summary>The same deployment before its move to the bucket.</summary>
    public DeploymentPlan InFolder() =>
        this with { Objects = ObjectLocation.Folder, Metadata = HasEtcd ? MetadataLocation.Etcd : MetadataLocation.Folder };

    /// <summary>The plan that reaches another copy of the metadata, during a move. Metadata in a bucket implies objects in it.</summary>
    public DeploymentPlan WithMetadataIn(MetadataStoreKind kind) => kind switch
    {
        MetadataStoreKind.Folder => this with { Metadata = MetadataLocation.Folder },
        MetadataStoreKind.Etcd => this with { Metadata = MetadataLocation.Etcd },
        _ => this with { Metadata = MetadataLocation.Bucket, Objects = ObjectLocation.Bucket },
    };
}
