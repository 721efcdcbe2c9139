using System.Text;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Engine.Ownership;

/// <summary>A coordinator that competes for the lease in etcd. It outlives restarts of the roles within a process.</summary>
/// <param name="isAlone">Whether it is the only one in this process, so that a key with the process's own mark is stale.</param>
internal sealed class Candidate(TimeSpan timeToLive, bool isAlone, TimeProvider time)
{
    private readonly AdaptiveTimeout _timeToLive = new(timeToLive, time);

    public ProcessTable Processes { get; set; } = ProcessTable.Real;

    public Succession Succession { get; } = new(time);

    /// <summary>A short lease is the default only with a standby. Without one, its expiry would restart the roles for nothing.</summary>
    public static Candidate OfProcess(HostOptions options, TimeProvider time) => new(
        options.Coordinator.EnableActiveStandby && !options.Given.Contains("options.Etcd.SessionTimeToLive")
            ? options.Coordinator.FailoverTimeout
            : options.Etcd.SessionTimeToLive,
        isAlone: true,
        time);

    /// <summary>For a command, and for a server that does not restart its roles.</summary>
    public static Candidate OfOneStart(HostOptions options, TimeProvider time) => new(options.Etcd.SessionTimeToLive, isAlone: false, time);

    /// <summary>As <see cref="OwnerLease.AcquireAsync"/>. After an expiry, the next lease is longer, so leadership does not flap.</summary>
    public Task<OwnerLease> AcquireAsync(IMetaStore meta, Action<Exception> lost, CancellationToken ct)
    {
        return OwnerLease.AcquireAsync(
            meta, CatalogKeys.CoordinatorOwner, _timeToLive.Current, time, OnLost, ct, replacesOwnMark: isAlone, watchesKey: true,
            Processes);

        void OnLost(Exception reason)
        {
            if (reason.InnerException is MiniMilvusException { Kind: ErrorKind.NotFound or ErrorKind.Fenced })
            {
                _timeToLive.Extend();
            }

            lost(reason);
        }
    }

    /// <summary>Returns when the current owner has lost its lease, or ran on this machine and has exited.</summary>
    public async Task WhenVacantAsync(IMetaStore meta, CancellationToken ct)
    {
        if (await meta.GetAsync(CatalogKeys.CoordinatorOwner, ct) is not { } owner)
        {
            return;
        }

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var first = await Task.WhenAny(
            OwnerLease.WhenChangedAsync(meta, owner.Key, owner.ModRevision, time, stop.Token),
            WhenExitedAsync(Encoding.UTF8.GetString(owner.Value.Span), stop.Token));
        stop.Cancel();
        await first;
    }

    private async Task WhenExitedAsync(string mark, CancellationToken ct)
    {
        var pause = Processes.IsRunning(mark) ? HostLimits.ProcessPoll : Timeout.InfiniteTimeSpan; // Infinite: on another machine.
        while (Processes.IsAlive(mark))
        {
            await Task.Delay(pause, time, ct);
        }
    }
}
