using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Engine.Deployment;

/// <summary>The open object store of a deployment.</summary>
/// <param name="Folder">The data folder if it holds the objects and the logs; null if a bucket does.</param>
internal sealed record ObjectStorage(IObjectStore Store, IDisk? Folder)
{
    /// <summary>The layer of <see cref="Store"/> that judges the link to a bucket. Null for a folder and for a reader.</summary>
    public ProbedBucket? Bucket { get; init; }

    /// <summary>The layer below it, which counts the requests.</summary>
    public CountingObjectStore? Counter { get; init; }

    /// <summary>Null unless this process has probed the bucket.</summary>
    public StoreCapabilities? Probed { get; init; }
}

/// <summary>
/// Opens the stores of a resolved <see cref="DeploymentPlan"/>, for servers and commands alike. It has no state: each method returns what
/// it has opened, and takes what must be open before it. This part opens the objects and the log for writing.
/// </summary>
/// <param name="resources">Receives what must be closed.</param>
/// <param name="failed">Called if a store stops, or another process takes it.</param>
internal sealed partial class StoreOpener(
    HostOptions options, DeploymentPlan plan, StoreClients clients, Platform platform, ServerHooks hooks, OwnedResources resources,
    Action<Exception> failed)
{
    /// <summary>Where the objects are, for messages.</summary>
    public string Place => plan.HasBucket
        ? $"bucket '{options.Minio.BucketName}' with root path '{options.Minio.RootPath}'"
        : $"folder {Path.GetFullPath(options.DataFolder)}";

    private TimeProvider Time => platform.Time;

    /// <summary>Only the metadata of a new deployment may create a bucket.</summary>
    public async Task<ObjectStorage> OpenObjectsAsync(IMetaStore meta, CancellationToken ct) =>
        await OpenObjectsAsync(mayCreate: plan.HasBucket && await DeploymentMark.FindIdAsync(meta, ct) is null, ct);

    /// <inheritdoc cref="StoreClients.ConnectBucketAsync"/>
    public async Task<ObjectStorage> OpenObjectsAsync(bool mayCreate, CancellationToken ct)
    {
        if (!plan.HasBucket)
        {
            var files = await LocalObjectStore.OpenAsync(
                clients.Folder, "objects", platform.Processes.Self, platform.Processes.IsRunning, ct);
            return new(hooks.Objects(files), clients.Folder);
        }

        var counter = resources.Add(new CountingObjectStore(await clients.ConnectBucketAsync(mayCreate, ct), tariff: options.Tariff));
        var bucket = new ProbedBucket(counter, Time, failed);
        return new(hooks.Objects(bucket), Folder: null) { Bucket = bucket, Counter = counter };
    }

    /// <summary>
    /// Tests the bucket's conditional puts with scratch objects, and throws if it is unsafe. Only a new bucket gets the full probe. Once
    /// the metadata records a result, one race confirms it, because the service behind an address can change (W3).
    /// </summary>
    public async Task<StoreCapabilities> ProbeAsync(IMetaStore meta, CancellationToken ct)
    {
        var random = new Random(BitConverter.ToInt32(platform.RandomBytes(sizeof(int))));
        var client = await clients.ConnectBucketAsync(mayCreate: false, ct);
        var probe = client is S3ObjectStore s3
            ? new ConditionalPutProbe(s3, random, Time)
            : new ConditionalPutProbe(client, "the injected bucket", "if absent", random, Time);
        return (await probe.RunAsync(await ObjectFences.FindAsync(meta, ct), ct)).RequireSafe();
    }

    /// <summary>Returns null if this is the current metadata of the stored data (D2).</summary>
    public Task<MetadataProblem?> FindMetadataProblemAsync(IMetaStore meta, ObjectStorage objects, CancellationToken ct)
    {
        var folder = objects.Folder is null ? null : new ReadOnlyDisk(objects.Folder);
        var logs = folder is null
            ? new LogInspector(objects.Store, ReadAsync, options.Woodpecker, Time)
            : new LogInspector(folder, ReadAsync);
        return new MetadataAge(Place, objects.Store, folder, logs, ReadAsync).FindProblemAsync(ct);

        async ValueTask<MetaRange?> ReadAsync(CancellationToken token) => await meta.RangeAsync("", token);
    }

    /// <summary>Marks new storage as that of this metadata, and rejects any other storage (W4).</summary>
    public async Task RequireMarkAsync(IMetaStore meta, ObjectStorage objects, CancellationToken ct)
    {
        await DeploymentMark.RequireAsync(meta, objects.Store, Place, platform.RandomHex(32), LacksLogsAsync, ct);

        async ValueTask<bool> LacksLogsAsync(CancellationToken token)
        {
            if (!await ObjectFences.HasLogsAsync(meta, token))
            {
                return false;
            }

            return objects.Folder is { } folder
                ? (await folder.ListFoldersAsync("logs", token)).Count == 0
                : !await objects.Store.ListAsync("logs/", token).AnyAsync(token);
        }
    }

    /// <param name="logStores">Used if the plan says so, and if any is registered, because it may hold earlier segments.</param>
    /// <param name="isWriter">Whether this process takes logs over, and so must lock their folder.</param>
    public async Task<WoodpeckerEngine> OpenLogAsync(
        IMetaStore meta, ObjectStorage objects, ILogStores logStores, bool isWriter, MemoryBudget memory, IStationSink stations,
        ILogger logger, CancellationToken ct)
    {
        var (store, folder, self) = (objects.Store, objects.Folder, platform.ProcessName);
        var settings = options.Woodpecker.CountedIn(memory) with { IsSingleProcess = plan.IsStandalone, WaitsForSpace = true };
        var fence = await ChooseFenceAsync(meta, objects, ct);
        if (folder is not null && isWriter)
        {
            await LockLogsAsync(ct);
        }

        if (plan.HasLogStores || (await logStores.ListAsync(ct)).Count > 0)
        {
            return resources.Add(new QuorumWoodpecker(logStores, store, folder, meta, settings, Time, stations, self, fence, logger));
        }

        return folder is null
            ? resources.Add(new ObjectWoodpecker(store, meta, settings, Time, stations, self, fence, logger))
            : resources.Add(new LocalWoodpecker(folder, meta, settings, Time, stations, self, logger));
    }

    private static async Task<ObjectFence> ChooseFenceAsync(IMetaStore meta, ObjectStorage objects, CancellationToken ct)
    {
        if (objects.Folder is not null)
        {
            return ObjectFence.ConditionalPut;
        }

        return objects.Probed is { } probed
            ? await ObjectFences.DecideAsync(meta, probed, ct)
            : await ObjectFences.FindFenceAsync(meta, ct) ?? ObjectFence.ConditionalPut;
    }

    /// <summary>
    /// Streaming nodes can share a folder if the log is on log stores. Sealed segments have unique names and need no conditional put (W7),
    /// and the epoch file fences any older local segment (W3).
    /// </summary>
    private async Task LockLogsAsync(CancellationToken ct)
    {
        if (plan.HasLogStores)
        {
            resources.Add(platform.Folders.LockShared(Path.Combine(options.DataFolder, "logs")));
        }
        else
        {
            await LockAsync("logs", ct);
        }
    }

    private async Task<IOwnership> LockAsync(string folder, CancellationToken ct)
    {
        if (clients.Folder is RealDisk disk && !options.AllowUnlockedDataFolder)
        {
            disk.Replacements ??= new(IsAppended, failed);
        }

        return resources.Add(await platform.Folders.OwnAsync(
            Path.Combine(options.DataFolder, folder), clients.Folder.IsRemote, options.AllowUnlockedDataFolder, Time, failed, ct));

        // With log stores, several processes may recover a local segment.
        bool IsAppended(string path) => path.StartsWith("meta/journal-", StringComparison.Ordinal)
            || (!plan.HasLogStores && path.EndsWith(".wal", StringComparison.Ordinal));
    }
}
