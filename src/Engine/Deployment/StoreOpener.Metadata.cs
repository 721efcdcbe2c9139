using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Engine.Deployment;

/// <summary>Metadata that only this process may write, for as long as its ownership holds.</summary>
internal sealed record OwnedMetadata(IMetaStore Store, IOwnership Ownership);

/// <content>Opening the metadata as its owner. Whether to wait for another owner is the caller's decision.</content>
internal sealed partial class StoreOpener
{
    /// <summary>Throws Conflict if another process owns it.</summary>
    public async Task<OwnedMetadata> OwnFolderAsync(CancellationToken ct)
    {
        var ownership = await LockAsync("meta", ct);
        var store = resources.Add(await EmbeddedMetaStore.OpenAsync(clients.Folder, "meta", Time, hooks.Journal, ct));
        _ = ForwardFailureAsync(store);
        return new(store, ownership);
    }

    /// <summary>Throws Conflict if another process owns it.</summary>
    public async Task<OwnedMetadata> OwnEtcdAsync(Candidate candidate, CancellationToken ct)
    {
        var etcd = await clients.ConnectEtcdAsync(options.Etcd, ct);
        candidate.Processes = platform.Processes;
        var lease = resources.Add(await candidate.AcquireAsync(etcd, failed, ct));
        return new(new OwnedMetaStore(etcd, lease.Claim), lease);
    }

    /// <summary>The journal can be read and checked before <see cref="OwnJournalAsync"/> appends to it.</summary>
    public BucketJournal JournalIn(IObjectStore bucket) => new(bucket, BucketJournal.ServerPrefix, Time);

    /// <summary>Waits for the lease of an earlier owner to expire, unless that process is known to have exited.</summary>
    /// <param name="waiting">Told the name of that owner.</param>
    /// <param name="foundAlive">Told its name if it renews its lease. It may throw to end the wait.</param>
    public async Task<OwnedMetadata> OwnJournalAsync(
        BucketJournal journal, Action<string>? waiting, Action<string> foundAlive, CancellationToken ct)
    {
        var owner = new BucketOwner(platform.Processes.Self, platform.RandomHex(16))
        {
            IsAlive = platform.Processes.IsAlive,
            Waiting = waiting,
            FoundAlive = foundAlive,
            Failed = failure => failed(MiniMilvusException.Unavailable(failure.Message, failure)),
        };
        var store = resources.Add(await BucketMetaStore.OpenAsync(journal, owner, Time, ct));
        return new(store, store);
    }

    /// <summary>Returns the metadata that the roles must use, so that the object store records its progress (D2).</summary>
    public async Task<OwnedMetadata> MarkProgressAsync(OwnedMetadata owned, ObjectStorage objects, ILogger logger, CancellationToken ct)
    {
        // The folder's lock does not exclude a server on a copy of the folder, so the bucket needs a lease of its own.
        BucketLease? lease = null;
        if (plan is { HasBucket: true, Metadata: MetadataLocation.Folder })
        {
            var (bucket, processes) = (RetryingObjectStore.ForReaders(objects.Store, Time), platform.Processes);
            lease = resources.Add(new BucketLease(bucket, owned.Ownership, processes.Self, processes.IsAlive, Time, failed)
            {
                Expires = !plan.HasLogStores,
                Waiting = holder => Log.WaitingForBucket(logger, BucketLease.TakeoverDelay.TotalSeconds, holder),
            });
        }

        var owner = platform.RandomHex(16);
        var marked = resources.Add(await MarkedMetaStore.OpenAsync(owned.Store, objects.Store, owner, lease, Time, failed, ct));
        marked.IsExternal = plan.HasEtcd;
        return new(marked, lease ?? owned.Ownership);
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
