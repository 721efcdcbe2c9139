using MiniMilvus.Coordinator.Health;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Links;
using MiniMilvus.Host;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Etcd;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;
using MiniMilvus.Storage.S3;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Engine.Wiring;

/// <summary>
/// Opens what the process keeps its state in, by configuration: a folder, a bucket, an etcd, or the coordinator of another process.
/// </summary>
internal sealed class StoreOpener(
    HostOptions options, ServerHooks hooks, Platform platform, IStationSink stations, OwnedResources resources, Action<Exception> failed,
    ILogger logger)
{
    private readonly TimeProvider _time = platform.Time;
    private readonly ProcessTable _processes = platform.Processes;
    private IDisk? _disk = options.StorageType == StorageType.Local ? platform.Folders.Open(options.DataFolder) : null;
    private IObjectStore? _bucket;
    private IObjectStore? _objects;
    private StoreCapabilities? _probed;
    private bool _hasStoodBy;

    /// <summary>Of the metadata; null where another process has it.</summary>
    public IOwnership? Ownership { get; private set; }

    /// <summary>The data folder; null if this process keeps nothing on a local disk.</summary>
    public IDisk? Disk => _disk;

    /// <summary>Null for local storage.</summary>
    public ProbedBucket? Bucket { get; private set; }

    public OwnedMetaStore? Etcd { get; private set; }

    public CountingObjectStore? Counter { get; private set; }

    /// <summary>Lets a standby test its link to another process.</summary>
    public Func<string, Task> Ping { get; init; } = address => throw MiniMilvusException.Unavailable($"no connection to {address}");

    public Standby Standby { get; init; } = Standby.None;

    public string Place => options.StorageType == StorageType.Local
        ? $"folder {Path.GetFullPath(options.DataFolder)}"
        : $"bucket '{options.Minio.BucketName}' with root path '{options.Minio.RootPath}'";

    /// <summary>
    /// The coordinator's own store, whose ownership this process takes; the other roles reach it through <paramref name="remote"/>.
    /// </summary>
    public async Task<IMetaStore> OpenMetaAsync(Func<RemoteMetaStore> remote, CancellationToken ct)
    {
        if (!options.Has(Roles.Coordinator))
        {
            return remote();
        }

        if (await BucketMetadata.IsPossibleAsync(options, platform.Folders, () => ConnectAsync(mayCreate: false, ct), ct)
            && await OpenBucketMetaAsync(ct) is { } inBucket)
        {
            Ownership = resources.Add(inBucket);
            return inBucket;
        }

        if (options.MetaType == MetaType.Embedded)
        {
            _disk ??= platform.Folders.Open(options.DataFolder);
            await TakeAsync(() => OwnAsync("meta", ct), WhenUnlockedAsync, ct);
            var embedded = await EmbeddedMetaStore.OpenAsync(_disk, "meta", _time, hooks.Journal, ct);
            resources.Add(embedded);
            _ = ForwardFailureAsync(embedded);
            return embedded;
        }

        var etcd = hooks.SharedMeta ?? resources.Add(await EtcdMetaStore.OpenAsync(options.Etcd, _time, ct));
        var candidate = Standby.Candidate ?? new Candidate(options.Etcd.SessionTimeToLive, isAlone: false, _time);
        candidate.Processes = _processes;
        var lease = await TakeAsync(
            async () => resources.Add(await candidate.AcquireAsync(etcd, failed, ct)),
            async token =>
            {
                await using var witness = new BackgroundTask(t => candidate.Succession.StandByAsync(etcd, ProbeLinkAsync, t));
                witness.Start();
                await candidate.WhenVacantAsync(etcd, token);
            },
            ct);
        return Etcd = new OwnedMetaStore(etcd, lease.Claim);
    }

    private async Task ProbeLinkAsync(Peer peer, CancellationToken ct) => await (peer == Peer.Bucket
        ? (await ConnectAsync(mayCreate: false, ct)).HeadAsync(DeploymentMark.ObjectKey, ct).AsTask()
        : Ping(peer.Address));

    private async Task<BucketMetaStore?> OpenBucketMetaAsync(CancellationToken ct)
    {
        var objects = options.StorageType == StorageType.Remote
            ? await ConnectAsync(mayCreate: true, ct)
            : throw MiniMilvusException.Invalid("MetaType Bucket requires StorageType Remote");
        var journal = new BucketJournal(objects, BucketJournal.ServerPrefix, _time);
        return await new BucketMetadata(options, hooks, Standby, platform, failed, logger).OpenAsync(
            journal, meta => FindMetadataProblemAsync(meta, objects, ct), async meta => _probed = await ProbeAsync(meta, ct), ct);
    }

    /// <summary>Makes this process the owner of the metadata, which a standby waits for.</summary>
    private async Task<T> TakeAsync<T>(Func<Task<T>> own, Func<CancellationToken, Task> whenVacant, CancellationToken ct)
        where T : IOwnership
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var owned = await own();
                Ownership = owned;
                return owned;
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict && options.Coordinator.EnableActiveStandby)
            {
                if (attempt == 1)
                {
                    _hasStoodBy = true;
                    Standby.Began();
                    Log.StandingBy(logger, e.Message.Split(": expected")[0]); // The remaining advice does not apply to a standby.
                    resources.Add(new BackgroundTask(token =>
                        Standby.WarmUp?.Invoke(options, _time, logger, token) ?? Task.CompletedTask)).Start();
                }
            }

            await whenVacant(ct);
        }
    }

    /// <summary>Returns when the metadata folder appears to be free, or after a bound: the check is cheap but not conclusive.</summary>
    private async Task WhenUnlockedAsync(CancellationToken ct)
    {
        var (folder, began) = (Path.Combine(options.DataFolder, "meta"), _time.GetTimestamp());
        do
        {
            await Task.Delay(HostLimits.LockPoll, _time, ct);
        }
        while (platform.Folders.FindOwner(folder) is not null && _time.GetElapsedTime(began) < HostLimits.StandbyPause);
    }

    public async Task<IObjectStore> OpenObjectsAsync(IMetaStore meta, CancellationToken ct)
    {
        // An existing deployment already has its bucket, so a missing one is a mistyped name.
        var store = _objects ?? await ConnectAsync(
            mayCreate: options.StorageType == StorageType.Remote && await DeploymentMark.FindIdAsync(meta, ct) is null, ct);
        if (options.Roles == Roles.Proxy)
        {
            return store; // which reads and writes none
        }

        // A standby takes over metadata that was just in use, so checking the marks is enough, and keeps the failover short.
        if (options.Has(Roles.Coordinator) && !_hasStoodBy && meta is not BucketMetaStore
            && await FindMetadataProblemAsync(meta, store, ct) is { } problem)
        {
            throw problem.ToError();
        }

        _probed ??= _bucket is not null && options.Has(Roles.StreamingNode) ? await ProbeAsync(meta, ct) : null;
        await DeploymentMark.RequireAsync(meta, store, Place, platform.RandomHex(32), LacksLogsAsync, ct);
        return store;

        async ValueTask<bool> LacksLogsAsync(CancellationToken token) =>
            await ObjectFences.HasLogsAsync(meta, token)
            && (options.StorageType == StorageType.Local ? (await _disk!.ListFoldersAsync("logs", token)).Count == 0
                : !await store.ListAsync("logs/", token).AnyAsync(token));
    }

    /// <summary>Returns the metadata that the roles must use, so that the object store records its progress (D2).</summary>
    public async Task<IMetaStore> MarkProgressAsync(IMetaStore meta, IObjectStore objects, CancellationToken ct)
    {
        BucketLease? lease = null;
        if (options.StorageType == StorageType.Remote && meta is EmbeddedMetaStore)
        {
            Ownership = lease = resources.Add(new BucketLease(
                RetryingObjectStore.ForReaders(objects, _time), Ownership!, _processes.Self, _processes.IsAlive, _time, failed)
            {
                Expires = !options.Woodpecker.IsReplicated,
                Waiting = holder => Log.WaitingForBucket(logger, BucketLease.TakeoverDelay.TotalSeconds, holder),
            });
        }

        var owner = platform.RandomHex(16);
        var marked = resources.Add(await MarkedMetaStore.OpenAsync(meta, objects, owner, lease, _time, failed, ct));
        marked.IsExternal = options.MetaType == MetaType.Etcd;
        return marked;
    }

    public Task<MetadataProblem?> FindMetadataProblemAsync(IMetaStore meta, IObjectStore objects, CancellationToken ct)
    {
        var folder = options.StorageType == StorageType.Local ? new ReadOnlyDisk(_disk!) : null;
        var logs = folder is null ? new LogInspector(objects, ReadAsync, options.Woodpecker, _time) : new LogInspector(folder, ReadAsync);
        return new MetadataAge(Place, objects, folder, logs, ReadAsync).FindProblemAsync(ct);

        async ValueTask<MetaRange?> ReadAsync(CancellationToken token) => await meta.RangeAsync("", token);
    }

    public async Task<IObjectStore> ConnectAsync(bool mayCreate, CancellationToken ct)
    {
        if (_objects is not null)
        {
            return _objects;
        }

        _bucket = options.StorageType == StorageType.Local ? null : await OpenBucketAsync(mayCreate, ct);
        return _objects = hooks.Objects(_bucket is null
            ? await LocalObjectStore.OpenAsync(_disk!, "objects", _processes.Self, _processes.IsRunning, ct)
            : Bucket = new ProbedBucket(Counter = resources.Add(new CountingObjectStore(_bucket, tariff: options.Tariff)), _time, failed));
    }

    /// <summary>This is a separate method so that Native AOT can compile the caller without the optional S3 package.</summary>
    private async Task<IObjectStore> OpenBucketAsync(bool mayCreate, CancellationToken ct)
    {
        var client = Stores.S3Of(options.Minio with { CreateBucket = options.Minio.CreateBucket && mayCreate });
        if (options.Has(Roles.QueryNode))
        {
            // Cache misses must not take the connections that the log needs.
            client = client with { ConnectionsMax = client.ConnectionsMax + CachingObjectStore.RequestsMax };
        }

        return hooks.Bucket ?? resources.Add(await S3ObjectStore.OpenAsync(client, _time, ct));
    }

    public async Task<StoreCapabilities> ProbeAsync(IMetaStore meta, CancellationToken ct)
    {
        var random = new Random(BitConverter.ToInt32(platform.RandomBytes(sizeof(int))));
        var probe = _bucket is S3ObjectStore s3
            ? new ConditionalPutProbe(s3, random, _time)
            : new ConditionalPutProbe(_bucket!, "the injected bucket", "if absent", random, _time);
        return (await probe.RunAsync(await ObjectFences.FindAsync(meta, ct), ct)).RequireSafe();
    }

    /// <param name="stores">Of the metadata; they are used where the settings say so, or where a segment has been written to them.</param>
    public async Task<IWoodpecker> OpenLogAsync(
        IMetaStore meta, IObjectStore objects, ILogStores stores, MemoryBudget memory, ILogger logger, CancellationToken ct)
    {
        IWoodpecker log;
        var self = platform.ProcessName;
        var isAlone = (options.Roles & Roles.All) == Roles.All;
        var settings = options.Woodpecker.CountedIn(memory) with { IsSingleProcess = isAlone, WaitsForSpace = true };
        var isLocal = options.StorageType == StorageType.Local;
        var fence = isLocal
            ? null
            : _probed is null
            ? await ObjectFences.FindFenceAsync(meta, ct)
            : await ObjectFences.DecideAsync(meta, _probed, ct);
        if (isLocal && options.Has(Roles.StreamingNode))
        {
            await LockLogsAsync(ct);
        }

        if (options.Woodpecker.IsReplicated || (await stores.ListAsync(ct)).Count > 0)
        {
            log = new QuorumWoodpecker(stores, objects, isLocal ? _disk : null, meta, settings, _time, stations, self,
                fence ?? ObjectFence.ConditionalPut, logger);
        }
        else if (!isLocal)
        {
            log = new ObjectWoodpecker(objects, meta, settings, _time, stations, self, fence ?? ObjectFence.ConditionalPut, logger);
        }
        else
        {
            log = new LocalWoodpecker(_disk!, meta, settings, _time, stations, self, logger);
        }

        resources.Add(log);
        return log;
    }

    /// <summary>
    /// Streaming nodes can share a folder if the log is on log stores. Sealed segments have unique names and need no conditional put (W7),
    /// and the epoch file fences any older local segment (W3).
    /// </summary>
    private async Task LockLogsAsync(CancellationToken ct)
    {
        if (options.Woodpecker.IsReplicated)
        {
            resources.Add(platform.Folders.LockShared(Path.Combine(options.DataFolder, "logs")));
        }
        else
        {
            await OwnAsync("logs", ct);
        }
    }

    public async Task<IOwnership> OwnAsync(string folder, CancellationToken ct)
    {
        if (_disk is RealDisk disk && !options.AllowUnlockedDataFolder)
        {
            disk.Replacements ??= new(IsAppended, failed);
        }

        return resources.Add(await platform.Folders.OwnAsync(
            Path.Combine(options.DataFolder, folder), _disk!.IsRemote, options.AllowUnlockedDataFolder, _time, failed, ct));

        // With log stores, several processes may recover a local segment.
        bool IsAppended(string path) => path.StartsWith("meta/journal-", StringComparison.Ordinal)
            || (!options.Woodpecker.IsReplicated && path.EndsWith(".wal", StringComparison.Ordinal));
    }

    private async Task ForwardFailureAsync(EmbeddedMetaStore store)
    {
        await store.Stopped;
        if (store.Failure is { } failure)
        {
            failed(failure);
        }
    }
}
