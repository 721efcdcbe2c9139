using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Host;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Maintenance.Moving;

/// <summary>Opens the stores for a move or a repair as a coordinator does, which excludes a server.</summary>
internal sealed class MetadataStores(HostOptions options, CommandContext command, OwnedResources resources) : IMetadataStores
{
    private readonly Platform _platform = command.Platform;
    private readonly Dictionary<MetadataStoreKind, StoreOpener> _opened = [];
    private MetadataStoreKind _source;
    private bool _movesData;

    /// <summary>A store that loses its ownership fails its next transaction, so only a change of files needs this.</summary>
    private Action Lost { get; init; } = () => { };

    private string Folder => Path.Combine(Path.GetFullPath(options.DataFolder), "meta");

    private HostOptions Remote => options with { StorageType = StorageType.Remote };

    /// <param name="command">Has the settings of the server before the move.</param>
    public static async Task MoveAsync(CommandContext command, MetaType to, CancellationToken ct)
    {
        var options = command.Options;
        if (options.StorageType == StorageType.Local && to == MetaType.Bucket && options.Minio == new MinioOptions())
        {
            throw MiniMilvusException.Invalid("--to bucket requires the bucket's settings, such as --minio.address and --minio.bucketName");
        }

        if (options.StorageType == StorageType.Local && !HasFiles(command))
        {
            throw MiniMilvusException.Invalid($"--data '{options.DataFolder}' holds no database; for a bucket, use --storageType remote");
        }

        await using var resources = new OwnedResources();
        var alone = options with { Roles = Roles.All, Coordinator = options.Coordinator with { EnableActiveStandby = false } };
        MetadataStores Stores(HostOptions settings) => new(settings, command, resources);
        var local = alone with
        {
            StorageType = StorageType.Local,
            MetaType = options.MetaType == MetaType.Etcd ? MetaType.Etcd : MetaType.Embedded,
        };
        if (to != MetaType.Bucket || !await Stores(local).TryMoveFolderAsync(options.StorageType, ct))
        {
            await Stores(to == MetaType.Bucket ? alone with { StorageType = StorageType.Remote } : alone).MoveAsync(KindOf(to), ct);
        }
    }

    public static CommandContext RequireOwnSettings(CommandContext command) => command.Options.CoordinatorAddress.Length == 0
        ? command
        : throw MiniMilvusException.Invalid("a repair needs the coordinator's own settings, without --coordinator");

    /// <summary>Deposes all nodes, and owns the metadata until the resources are disposed. Throws if a server is running.</summary>
    /// <param name="lost">Called if another process takes the metadata or the folder.</param>
    public static async Task<Takeover> TakeOverAsync(CommandContext command, OwnedResources resources, Action lost, CancellationToken ct)
    {
        var options = RequireOwnSettings(command).Options;
        var alone = options with { Roles = Roles.All, Coordinator = options.Coordinator with { EnableActiveStandby = false } };
        var stores = new MetadataStores(alone, command with { Output = TextWriter.Null }, resources) { Lost = lost };
        var kind = await stores.FindAsync(await stores.Open(alone).ConnectAsync(mayCreate: false, ct), ct);
        var takeover = new Takeover(await stores.OwnAsync(kind, ct), stores._opened[kind], command, resources);
        await takeover.DeposeNodesAsync(ct);
        return takeover;
    }

    /// <summary>Applies a repair that changes no record, and can therefore run beside a server.</summary>
    public static async Task ChangeObjectsAsync(CommandContext command, List<RepairStep> steps, CancellationToken ct)
    {
        await using var resources = new OwnedResources();
        var stores = new MetadataStores(command.Options, command, resources).Open(command.Options);
        await RepairStep.ApplyAsync(steps, meta: null, await stores.ConnectAsync(mayCreate: false, ct), ct);
    }

    public string NameOf(MetadataStoreKind kind) => kind switch
    {
        MetadataStoreKind.Folder => $"folder {Folder}",
        MetadataStoreKind.Etcd => $"etcd {string.Join(',', options.Etcd.Endpoints)} with root path '{options.Etcd.RootPath}'",
        _ => $"{Remote.DataPlace} with root path '{options.Minio.RootPath}'",
    };

    public async Task<IMetaStore> OwnAsync(MetadataStoreKind kind, CancellationToken ct)
    {
        await command.Output.WriteLineAsync($"locking {NameOf(kind)}");
        var type = Enum.GetValues<MetaType>().Single(type => KindOf(type) == kind);
        var stores = _opened[kind] = Open((kind == MetadataStoreKind.Bucket ? Remote : options) with { MetaType = type });
        if (kind == MetadataStoreKind.Bucket)
        {
            return await OwnBucketAsync(stores, ct);
        }

        return await stores.OpenMetaAsync(remote: () => throw new InvalidOperationException("a coordinator opens its own store"), ct);
    }

    /// <summary>A move of only the metadata changes no log, so it does not need the log stores. The next owner fences as usual.</summary>
    public async Task TakeOverAsync(MetadataStoreKind kind, IMetaStore meta, CancellationToken ct)
    {
        var takeover = new Takeover(meta, _opened[kind], command, resources);
        await takeover.DeposeNodesAsync(ct);
        if (_movesData)
        {
            await takeover.FenceLogsAsync(name: null, ct);
        }
    }

    public async Task RequireCurrentAsync(MetadataStoreKind kind, IMetaStore meta, CancellationToken ct)
    {
        var objects = await _opened[kind].ConnectAsync(mayCreate: false, ct);
        if (await _opened[kind].FindMetadataProblemAsync(meta, objects, ct) is { } problem)
        {
            throw MetadataMover.WrongSource(problem.Description);
        }

        if (kind == MetadataStoreKind.Folder && options.StorageType == StorageType.Remote)
        {
            await _opened[kind].MarkProgressAsync(meta, objects, ct); // Its lease excludes a server on a copy of the folder.
        }
    }

    private static MetadataStoreKind KindOf(MetaType type) => type switch
    {
        MetaType.Embedded => MetadataStoreKind.Folder,
        MetaType.Etcd => MetadataStoreKind.Etcd,
        _ => MetadataStoreKind.Bucket,
    };

    private async Task<MetadataStoreKind> FindAsync(IObjectStore objects, CancellationToken ct) =>
        await BucketMetadata.IsPossibleAsync(options, _platform.Folders, () => Task.FromResult(objects), ct)
            ? MetadataStoreKind.Bucket
            : KindOf(options.MetaType);

    private static bool HasFiles(CommandContext command) =>
        command.Platform.Folders.Exists(Path.Combine(command.Options.DataFolder, "objects"));

    private long NewId() => (BitConverter.ToInt64(_platform.RandomBytes(sizeof(long))) & long.MaxValue) | 1;

    /// <summary>Returns false if the data is already in the bucket, so that at most the metadata must move.</summary>
    /// <param name="given">Users pass the storage type of either side.</param>
    private async Task<bool> TryMoveFolderAsync(StorageType given, CancellationToken ct)
    {
        if (!HasFiles(command))
        {
            return false;
        }

        var (source, target) = (Open(options), Open(Remote));
        var files = await source.ConnectAsync(mayCreate: false, ct);
        await target.ConnectAsync(mayCreate: true, ct);
        var bucket = RetryingObjectStore.ForReaders(target.Counter!, command.Time); // Its guard expects logs to be written in order.
        var (own, there) = (await DeploymentMark.FindAsync(files, ct), await DeploymentMark.FindAsync(bucket, ct));

        // A deployment on etcd and a bucket does not use its folder, which may therefore hold any other database.
        if (there is { IsInactive: false }
            && ((own is { IsInactive: true } && own.Id == there.Id) || (given, options.MetaType) is (StorageType.Remote, MetaType.Etcd)))
        {
            return false;
        }

        (_source, _movesData) = (KindOf(options.MetaType), true);
        var copy = new FolderCopy(source.Disk!, files, bucket, target.Place, command.Output, command.Time);
        var mover = new MetadataMover(bucket, target.Place, this) { Folder = copy };
        await mover.MoveAsync(_source, MetadataStoreKind.Bucket, NewId(), ct);
        await command.Output.WriteLineAsync($"the database is now in {target.Place}; {source.Place} is retired");
        await command.Output.WriteLineAsync("start the server with these settings and --storageType remote, without --metaType");
        return true;
    }

    private async Task MoveAsync(MetadataStoreKind to, CancellationToken ct)
    {
        var stores = Open(options);
        var objects = await stores.ConnectAsync(mayCreate: false, ct);
        _source = await FindAsync(objects, ct);
        var hasMoved = await new MetadataMover(objects, stores.Place, this).MoveAsync(_source, to, NewId(), ct);
        await command.Output.WriteLineAsync($"the metadata is {(hasMoved ? "now" : "already")} in {NameOf(to)}");
        await command.Output.WriteLineAsync(to == MetadataStoreKind.Etcd ? "start the server with these settings and --metaType etcd"
            : options.ChosenMetaType is { } chosen && KindOf(chosen) != to ? "start the server with these settings, but without --metaType"
            : "start the server with these settings");
    }

    private StoreOpener Open(HostOptions settings) =>
        new(settings, command.Hooks, _platform, NoStations.Instance, resources, failed: _ => Lost(), NullLogger.Instance);

    private async Task<IMetaStore> OwnBucketAsync(StoreOpener stores, CancellationToken ct)
    {
        var journal = new BucketJournal(await stores.ConnectAsync(mayCreate: false, ct), BucketJournal.ServerPrefix, command.Time);
        if (_source == MetadataStoreKind.Bucket && await DeploymentMark.FindAsync(journal, ct) is not { IsInactive: true })
        {
            await RequireCurrentAsync(_source, journal, ct); // The takeover would reuse the numbers of missing objects.
        }

        if (await stores.ProbeAsync(journal, ct) is { NeedsLock: true, Store: var store })
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"{store} has no conditional puts, so it cannot hold the metadata");
        }

        var owner = new BucketOwner(_platform.Processes.Self, _platform.RandomHex(16))
        {
            IsAlive = _platform.Processes.IsAlive,
            FoundAlive = holder =>
                throw MiniMilvusException.Conflict(ErrorReason.NotReady, $"{Remote.DataPlace} is in use by {holder}; stop it first"),
        };
        return resources.Add(await BucketMetaStore.OpenAsync(journal, owner, command.Time, ct));
    }
}
