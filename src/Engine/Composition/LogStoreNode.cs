using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Host;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Engine.Composition;

/// <summary>
/// The role LogStore: a store on a folder of its own, which tells the metadata who and where it is. While the metadata is away it goes on
/// serving: whoever writes the log needs it then as well.
/// </summary>
internal sealed class LogStoreNode
{
    private static readonly TimeSpan s_look = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_startTimeMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan s_publish = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan s_sweep = TimeSpan.FromMinutes(10);
    private readonly StoreIdentity _identity;
    private readonly ReplicaSweep _sweep;
    private readonly IMetaStore _meta;
    private readonly LogStoreOptions _options;
    private readonly TimeProvider _time;
    private readonly ProcessTable _processes;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource _registered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int? _left;

    private LogStoreNode(
        StoreIdentity identity, DiskLogStore store, IMetaStore meta, LogStoreOptions options, Platform platform, ILogger logger)
    {
        (_identity, Store, _meta, _options, _time, _logger) = (identity, store, meta, options, platform.Time, logger);
        _processes = platform.Processes;
        _sweep = new ReplicaSweep(store, meta);
    }

    public string Id => _identity.Id;

    public DiskLogStore Store { get; }

    /// <summary>Completes when the store first has a session and has published its address, so that writers can find it.</summary>
    public Task Registered => _registered.Task;

    /// <summary>Null until it listens.</summary>
    public AppendPort? Appends { get; private set; }

    /// <param name="failed">Told when another process takes the folder.</param>
    public static async Task<LogStoreNode> OpenAsync(
        HostOptions options,
        IMetaStore meta,
        Platform platform,
        OwnedResources owned,
        Action<Exception> failed,
        ILogger logger,
        CancellationToken ct)
    {
        var path = Path.Combine(options.DataFolder, "logstore");
        var disk = platform.Folders.Open(path);
        owned.Add(await platform.Folders.OwnAsync(path, disk.IsRemote, options.AllowUnlockedDataFolder, platform.Time, failed, ct));
        var identity = await IdentifyAsync(disk, meta, platform, ct);
        var store = owned.Add(new DiskLogStore(disk, options.Woodpecker, platform.Time));
        return new(identity, store, meta, options.LogStore, platform, logger);
    }

    /// <summary>The server may be starting too.</summary>
    private static async Task<StoreIdentity> IdentifyAsync(IDisk disk, IMetaStore meta, Platform platform, CancellationToken ct)
    {
        var time = platform.Time;
        for (var began = time.GetTimestamp(); ;)
        {
            try
            {
                return await StoreIdentity.OpenAsync(disk, meta, platform.RandomHex(12), ct);
            }
            catch (MiniMilvusException e)
                when (e.Kind == ErrorKind.Unavailable && time.GetElapsedTime(began) < s_startTimeMax)
            {
                await Task.Delay(s_look, time, ct);
            }
        }
    }

    /// <param name="address">HOST:PORT at which it is reached.</param>
    public AppendPort Listen(string address, IRoleTls? tls) => Appends = AppendPort.Open(address, _options.AppendPort, Store, _time, tls);

    /// <summary>Keeps the store's session; ends only when another process uses its identity.</summary>
    /// <param name="address">HOST:PORT at which it is reached.</param>
    public async Task RunAsync(string address, CancellationToken ct)
    {
        var isAway = false;
        while (true)
        {
            try
            {
                await KeepSessionAsync(address, ct);
                isAway = false;
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.OutcomeUnknown or ErrorKind.NotFound)
            {
                if (!isAway)
                {
                    Log.StoreUnregistered(_logger, Id, e.Message);
                }

                isAway = true;
            }

            await Task.Delay(s_look, _time, ct);
        }
    }

    private async Task KeepSessionAsync(string address, CancellationToken ct)
    {
        var lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var session = await AcquireSessionAsync(_ => lost.TrySetResult(), ct);
        var (published, swept, isFull) = ((long?)null, (long?)null, false);
        while (!lost.Task.IsCompleted)
        {
            if (published is null || _time.GetElapsedTime(published.Value) >= s_publish || isFull != Store.Refusal is not null)
            {
                isFull = Store.Refusal is not null;
                await _identity.PublishAsync(address, _options.Zone, isFull, _options.Drains, ct);
                if (published is null)
                {
                    Log.StoreRegistered(_logger, Id, address, _options.Zone);
                    _registered.TrySetResult();
                }

                published = _time.GetTimestamp();
            }

            if (swept is null || _time.GetElapsedTime(swept.Value) >= (_options.Drains ? s_publish : s_sweep))
            {
                await SweepAsync(ct);
                swept = _time.GetTimestamp();
            }

            await Task.WhenAny(lost.Task, Task.Delay(s_look, _time, ct));
            ct.ThrowIfCancellationRequested();
        }
    }

    /// <summary>
    /// What a former life, or a request whose reply was lost, left there runs out first. Only who is there still is another process.
    /// </summary>
    private async Task<OwnerLease> AcquireSessionAsync(Action<Exception> lost, CancellationToken ct)
    {
        for (var began = _time.GetTimestamp(); ;)
        {
            try
            {
                return await OwnerLease.AcquireAsync(
                    _meta, _identity.SessionKey, _options.SessionTimeToLive, _time, lost, ct, processes: _processes);
            }
            catch (MiniMilvusException e)
                when (e.Kind == ErrorKind.Conflict && _time.GetElapsedTime(began) < 2 * _options.SessionTimeToLive)
            {
                await Task.Delay(s_look, _time, ct);
            }
        }
    }

    private async ValueTask SweepAsync(CancellationToken ct)
    {
        var left = await _sweep.RunAsync(ct);
        if (_options.Drains && left != _left)
        {
            Log.StoreDrains(_logger, Id, left);
        }

        _left = left;
    }
}
