using MiniMilvus.Coordinator.Health;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Storage;

namespace MiniMilvus.Engine.Deployment;

/// <summary>Makes a coordinator the owner of the metadata in a folder or in etcd. A standby waits here for its turn.</summary>
internal sealed class Election(ProcessContext process, StoreOpener opener)
{
    /// <summary>Returns the metadata and its objects, or throws if the metadata is not their current one (D2).</summary>
    public async Task<(OwnedMetadata, ObjectStorage)> WinAsync(CancellationToken ct)
    {
        var (owned, hasStoodBy) = process.Plan.HasEtcd
            ? await OwnEtcdAsync(ct)
            : await OwnAsync(opener.OwnFolderAsync, WhenUnlockedAsync, ct);
        var objects = await opener.OpenObjectsAsync(owned.Store, ct);

        // A standby takes over metadata that was just in use, so checking the marks is enough, and keeps the failover short.
        if (!hasStoodBy && await opener.FindMetadataProblemAsync(owned.Store, objects, ct) is { } problem)
        {
            throw problem.ToError();
        }

        return (owned, objects);
    }

    private async Task<(OwnedMetadata Owned, bool HasStoodBy)> OwnEtcdAsync(CancellationToken ct)
    {
        var etcd = await process.Clients.ConnectEtcdAsync(process.Options.Etcd, ct);
        var candidate = process.Standby.Candidate ?? Candidate.OfOneStart(process.Options, process.Time);
        return await OwnAsync(token => opener.OwnEtcdAsync(candidate, token), WhenVacantAsync, ct);

        async Task WhenVacantAsync(CancellationToken token)
        {
            await using var witness = new BackgroundTask(t => candidate.Succession.StandByAsync(etcd, ProbeLinkAsync, t));
            witness.Start();
            await candidate.WhenVacantAsync(etcd, token);
        }
    }

    private async Task<(OwnedMetadata Owned, bool HasStoodBy)> OwnAsync(
        Func<CancellationToken, Task<OwnedMetadata>> own, Func<CancellationToken, Task> whenVacant, CancellationToken ct)
    {
        for (var hasStoodBy = false; ; hasStoodBy = true)
        {
            try
            {
                return (await own(ct), hasStoodBy);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict && process.Options.Coordinator.EnableActiveStandby)
            {
                if (!hasStoodBy)
                {
                    StandBy(e.Message.Split(": expected")[0]); // The remaining advice does not apply to a standby.
                }
            }

            await whenVacant(ct);
        }
    }

    private void StandBy(string owner)
    {
        process.Standby.Began();
        Log.StandingBy(process.Logger, owner);
        process.Owned.Add(new BackgroundTask(token =>
            process.Standby.WarmUp?.Invoke(process.Options, process.Time, process.Logger, token) ?? Task.CompletedTask)).Start();
    }

    /// <summary>Returns when the metadata folder appears to be free, or after a bound: the check is cheap but not conclusive.</summary>
    private async Task WhenUnlockedAsync(CancellationToken ct)
    {
        var (time, folder) = (process.Time, Path.Combine(process.Options.DataFolder, "meta"));
        var began = time.GetTimestamp();
        do
        {
            await Task.Delay(HostLimits.LockPoll, time, ct);
        }
        while (process.Platform.Folders.FindOwner(folder) is not null && time.GetElapsedTime(began) < HostLimits.StandbyPause);
    }

    private async Task ProbeLinkAsync(Peer peer, CancellationToken ct)
    {
        if (peer != Peer.Bucket)
        {
            await process.Pings.PingAsync(peer.Address);
        }
        else if (process.Plan.HasBucket)
        {
            var bucket = await process.Clients.ConnectBucketAsync(mayCreate: false, ct);
            await bucket.HeadAsync(DeploymentMark.ObjectKey, ct);
        }
    }
}
