using MiniMilvus.Core;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Host;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Engine.Deployment;

/// <summary>The log and the segment files.</summary>
internal sealed record DataStores(IWoodpecker Log, IObjectStore Objects, StoreDirectory LogStores);

/// <summary>The open stores of a server. Its <see cref="DeploymentPlan"/> says where each one is.</summary>
/// <param name="Data">Null in a process that is only a log store.</param>
/// <param name="Disk">The data folder, if the metadata or the objects are in it.</param>
/// <param name="Bucket">Null for local storage.</param>
/// <param name="LogStore">Null unless this process is a log store.</param>
internal sealed record Stores(
    IMetaStore Meta, CatalogView Catalog, DataStores? Data, IDisk? Disk, ProbedBucket? Bucket, LogStoreNode? LogStore)
{
    /// <summary>Of the metadata. Null unless this process is the coordinator.</summary>
    public IOwnership? Ownership { get; private init; }

    /// <summary>Null unless this process is the coordinator and the metadata is in etcd.</summary>
    public OwnedMetaStore? Etcd { get; private init; }

    /// <summary>A standby coordinator waits here until it owns the metadata.</summary>
    public static Task<Stores> OpenAsync(ProcessContext process, CancellationToken ct)
    {
        var opener = new StoreOpener(
            process.Options, process.Plan, process.Clients, process.Platform, process.Hooks, process.Owned,
            process.Runner.StopFor("metadata store"));
        return process.Plan.Metadata == MetadataLocation.Coordinator ? JoinAsync(process, opener, ct) : OwnAsync(process, opener, ct);
    }

    private static async Task<Stores> OwnAsync(ProcessContext process, StoreOpener opener, CancellationToken ct)
    {
        var (owned, objects) = process.Plan.Metadata == MetadataLocation.Bucket
            ? await new BucketMetadata(process, opener).OwnAsync(ct)
            : await new Election(process, opener).WinAsync(ct);
        objects = await ProbeIfNeededAsync(process, opener, owned.Store, objects, ct);
        await opener.RequireMarkAsync(owned.Store, objects, ct);
        var marked = await opener.MarkProgressAsync(owned, objects, process.Logger, ct);
        var stores = await OpenLogAsync(process, opener, marked.Store, objects, ct);
        return stores with { Ownership = marked.Ownership, Etcd = owned.Store as OwnedMetaStore };
    }

    private static async Task<Stores> JoinAsync(ProcessContext process, StoreOpener opener, CancellationToken ct)
    {
        var meta = new RemoteMetaStore(process.ToCoordinator, new RepeatedCall(process.Time, TransportLimits.CoordinatorWait));
        if (process.Options.Roles == Roles.LogStore)
        {
            return await OpenLogAsync(process, opener, meta, objects: null, ct);
        }

        var objects = await ProbeIfNeededAsync(process, opener, meta, await opener.OpenObjectsAsync(meta, ct), ct);
        await opener.RequireMarkAsync(meta, objects, ct);
        return await OpenLogAsync(process, opener, meta, objects, ct);
    }

    /// <summary>Only the writers of a log and of a journal rely on conditional puts. The latter has already probed them.</summary>
    private static async Task<ObjectStorage> ProbeIfNeededAsync(
        ProcessContext process, StoreOpener opener, IMetaStore meta, ObjectStorage objects, CancellationToken ct) =>
        process.Plan.HasBucket && process.Options.Has(Roles.StreamingNode) && objects.Probed is null
            ? objects with { Probed = await opener.ProbeAsync(meta, ct) }
            : objects;

    /// <param name="objects">Null in a process that is only a log store.</param>
    private static async Task<Stores> OpenLogAsync(
        ProcessContext process, StoreOpener opener, IMetaStore meta, ObjectStorage? objects, CancellationToken ct)
    {
        var (options, owned, time) = (process.Options, process.Owned, process.Time);
        var disk = process.Plan.UsesFolder ? process.Clients.Folder : null;
        var logStore = options.Has(Roles.LogStore)
            ? await LogStoreNode.OpenAsync(options, meta, process.Platform, owned, process.Runner.StopFor("log store"), process.Logger, ct)
            : null;
        if (objects is null)
        {
            return new(meta, new CatalogView(meta, time), Data: null, disk, Bucket: null, logStore);
        }

        var connections = owned.Add(new LogStoreConnections(process.Connect, time, process.Tls));
        var logStores = new StoreDirectory(meta.RangeAsync, connections.Connect, time);
        var logger = process.Logs.CreateLogger("MiniMilvus.Woodpecker");
        var engine = await opener.OpenLogAsync(
            meta, objects, logStores, isWriter: options.Has(Roles.StreamingNode), process.Memory, process.Stations, logger, ct);

        var catalog = new CatalogView(meta, time);
        objects.Counter?.CollectionExists = id => catalog.Current.FindCollection(id) is not null;
        engine.ObserveConsumers(log => catalog.Current.ConsumedOf(new PChannel(log)));
        return new(meta, catalog, new(engine, objects.Store, logStores), disk, objects.Bucket, logStore);
    }
}
