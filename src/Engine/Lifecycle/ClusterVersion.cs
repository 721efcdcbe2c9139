using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>
/// The active coordinator's side of a rolling upgrade. It raises the cluster version once no older process has called for a while, and
/// rejects callers below that version or from another cluster.
/// <para>
/// Calls are counted instead of sessions because proxies and log stores have none. Every running process either keeps a stream open or
/// renews a lease. One that is cut off for the whole delay is rejected when it returns, before it can see a new format.
/// </para>
/// </summary>
internal sealed class ClusterVersion
{
    private static readonly TimeSpan s_checkInterval = TimeSpan.FromSeconds(1);
    private readonly Lock _lock = new();
    private readonly IMetaStore _meta;
    private readonly string? _cluster;
    private readonly TimeSpan _delay;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private int _stored;
    private int _required;
    private int _olderCalls;
    private long _olderSeenAt;

    private ClusterVersion(IMetaStore meta, string? cluster, int version, TimeSpan delay, TimeProvider time, ILogger logger)
    {
        (_meta, _cluster, _delay, _time, _logger) = (meta, cluster, delay, time, logger);
        (_stored, _required, _olderSeenAt) = (version, version, time.GetTimestamp());
    }

    /// <summary>
    /// Stores at least <see cref="ProtocolVersion.Oldest"/>, and must return before the coordinator serves. A server that has all roles and
    /// knows of no other process stores the version of this release.
    /// </summary>
    public static async Task<ClusterVersion> OpenAsync(
        HostOptions options, IMetaStore meta, ILogStores stores, TimeProvider time, ILogger logger, CancellationToken ct)
    {
        var mark = await DeploymentMark.FindAsync(meta, ct);
        var stored = mark?.Version ?? ProtocolVersion.Current;
        var version = new ClusterVersion(meta, mark?.Id, stored, options.ClusterVersionDelay, time, logger);
        if (stored < ProtocolVersion.Current && options.IsStandalone && !await HasOtherProcessesAsync(meta, stores, ct))
        {
            await version.RaiseAsync(ProtocolVersion.Current, ct);
        }
        else if (stored < ProtocolVersion.Oldest)
        {
            await version.RaiseAsync(ProtocolVersion.Oldest, ct);
        }

        return version;
    }

    /// <summary>Returns when the stored cluster version is that of this release.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        if (_stored < ProtocolVersion.Current)
        {
            Log.UpgradeInProgress(_logger, _stored, ProtocolVersion.Current, _delay);
        }

        while (_stored < ProtocolVersion.Current)
        {
            await Task.Delay(s_checkInterval, _time, ct);
            try
            {
                if (TryCloseToOlder())
                {
                    await RaiseAsync(ProtocolVersion.Current, ct);
                }
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.OutcomeUnknown)
            {
                // Retried at the next check. The owner's lease reports an outage of the metadata store.
            }
        }
    }

    /// <summary>Serves or rejects a call from another process, given the values of its <see cref="CallerHeaders"/>.</summary>
    public Task AdmitAsync(string cluster, int version, Func<Task> serve, Func<string, Task> reject) =>
        cluster.Length > 0 && cluster != _cluster ? reject($"expected deployment {_cluster}, found {cluster}")
        : version >= ProtocolVersion.Current ? serve()
        : ServeOlderAsync(version, serve, reject);

    private async Task ServeOlderAsync(int version, Func<Task> serve, Func<string, Task> reject)
    {
        int required;
        lock (_lock)
        {
            required = _required;
            _olderCalls += version >= required ? 1 : 0;
        }

        if (version < required)
        {
            await reject($"expected protocol version {required} or later, found {version}; upgrade this process");
            return;
        }

        try
        {
            await serve();
        }
        finally
        {
            lock (_lock)
            {
                (_olderCalls, _olderSeenAt) = (_olderCalls - 1, _time.GetTimestamp());
            }
        }
    }

    /// <summary>Older callers are rejected before the version is stored, so none is connected when a new format is first written.</summary>
    private bool TryCloseToOlder()
    {
        lock (_lock)
        {
            if (_olderCalls == 0 && _time.GetElapsedTime(_olderSeenAt) >= _delay)
            {
                _required = ProtocolVersion.Current;
            }

            return _required == ProtocolVersion.Current;
        }
    }

    private async Task RaiseAsync(int version, CancellationToken ct)
    {
        lock (_lock)
        {
            _required = version;
        }

        await DeploymentMark.RaiseVersionAsync(_meta, version, ct);
        _stored = version;
        Log.ClusterVersionRaised(_logger, version);
    }

    private static async Task<bool> HasOtherProcessesAsync(IMetaStore meta, ILogStores stores, CancellationToken ct) =>
        (await stores.ListAsync(ct)).Count > 0
        || (await meta.RangeAsync(CatalogKeys.SessionPrefix, ct)).Entries.Any(e => CatalogCodec.Session(e).Address.Length > 0);
}
