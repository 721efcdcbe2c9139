using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Links;
using MiniMilvus.Host;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Engine.Wiring;

/// <summary>The log and the segment files.</summary>
internal sealed record DataStores(IWoodpecker Log, IObjectStore Objects, StoreDirectory LogStores);

/// <summary>The open stores of a process. <see cref="StoreOpener"/> decides where each one is.</summary>
/// <param name="Data">Null in a process that is only a log store.</param>
/// <param name="Ownership">Of the metadata. Null unless this process is the coordinator.</param>
/// <param name="Disk">The data folder, if any store is in it.</param>
/// <param name="Bucket">Null for local storage.</param>
/// <param name="LogStore">Null unless this process is a log store.</param>
internal sealed record Stores(
    IMetaStore Meta, CatalogView Catalog, DataStores? Data, IOwnership? Ownership, IDisk? Disk, ProbedBucket? Bucket,
    LogStoreNode? LogStore)
{
    /// <summary>Null unless this process is the coordinator and the metadata is in etcd.</summary>
    public OwnedMetaStore? Etcd { get; init; }

    /// <summary>A standby coordinator waits here until it owns the metadata.</summary>
    public static async Task<Stores> OpenAsync(ProcessContext process, CancellationToken ct)
    {
        var (options, platform, owned, time) = (process.Options, process.Platform, process.Owned, process.Time);
        var opener = new StoreOpener(
            options, process.Hooks, platform, process.Stations, owned, process.Runner.StopFor("metadata store"), process.Logger)
        {
            Ping = process.Pings.PingAsync,
            Standby = process.Standby,
        };
        var meta = await opener.OpenMetaAsync(
            () => new RemoteMetaStore(process.ToCoordinator, new RepeatedCall(time, TransportLimits.CoordinatorWait)), ct);
        var objects = options.Roles == Roles.LogStore ? null : await opener.OpenObjectsAsync(meta, ct);
        if (objects is not null && options.Has(Roles.Coordinator))
        {
            meta = await opener.MarkProgressAsync(meta, objects, ct);
        }

        var logStore = options.Has(Roles.LogStore)
            ? await LogStoreNode.OpenAsync(options, meta, platform, owned, process.Runner.StopFor("log store"), process.Logger, ct)
            : null;
        DataStores? data = null;
        if (objects is not null)
        {
            var connections = owned.Add(new LogStoreConnections(process.Connect, time, process.Tls));
            var logStores = new StoreDirectory(meta.RangeAsync, connections.Connect, time);
            var logger = process.Logs.CreateLogger("MiniMilvus.Woodpecker");
            data = new(await opener.OpenLogAsync(meta, objects, logStores, process.Memory, logger, ct), objects, logStores);
        }

        var catalog = new CatalogView(meta, time);
        opener.Counter?.CollectionExists = id => catalog.Current.FindCollection(id) is not null;
        (data?.Log as WoodpeckerEngine)?.ObserveConsumers(log => catalog.Current.ConsumedOf(new PChannel(log)));
        return new(meta, catalog, data, opener.Ownership, opener.Disk, opener.Bucket, logStore) { Etcd = opener.Etcd };
    }

    public static S3Options S3Of(MinioOptions o) => new()
    {
        Profile = S3Profile.Parse(o.CloudProvider),
        Endpoint = o.Address.Length == 0 ? null : Uri.TryCreate(o.Address, UriKind.Absolute, out var address)
            ? address
            : throw MiniMilvusException.Invalid(
                $"setting Minio:Address: expected http://host:port or https://host:port, found '{o.Address}'"),
        Region = o.Region.Length == 0 ? null : o.Region,
        Bucket = o.BucketName,
        RootPath = o.RootPath,
        CreatesBucket = o.CreateBucket,
        Credentials = o.AccessKeyId.Length == 0 && o.SecretAccessKey.Length == 0
            ? null
            : new S3Credentials(o.AccessKeyId, o.SecretAccessKey),
    };
}
