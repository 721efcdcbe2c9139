using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Engine.Deployment;

/// <summary>
/// Finds the metadata of a deployment that has a bucket, if no setting names a store. The folder comes first, because earlier releases
/// kept the metadata there by default. A wrong choice opens nothing: the marks of the stored data reject it (D2).
/// </summary>
internal static class MetadataSearch
{
    /// <param name="prefersFolder">Where a new deployment keeps its metadata.</param>
    public static async Task<MetadataLocation> FindAsync(StoreClients clients, bool prefersFolder, CancellationToken ct)
    {
        if (clients.HasFolder("meta") && await IsInFolderAsync(clients, ct))
        {
            return MetadataLocation.Folder;
        }

        if (prefersFolder && !await HasJournalAsync(clients, ct))
        {
            return MetadataLocation.Folder;
        }

        return MetadataLocation.Bucket;
    }

    /// <summary>An empty store does not count, because a rejected start leaves one behind.</summary>
    private static async Task<bool> IsInFolderAsync(StoreClients clients, CancellationToken ct)
    {
        DeploymentMark.Mark? mark;
        try
        {
            if (await EmbeddedMetaReader.ReadAsync(clients.Folder, "meta", ct) is not { Entries.IsEmpty: false } metadata)
            {
                return false;
            }

            mark = DeploymentMark.Find(metadata);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            return true; // A damaged store must not be passed over. Opening it reports the error.
        }

        return mark is not { IsInactive: true, Move: { } move } || !await HasMovedAwayAsync(move, clients, ct);
    }

    /// <summary>The inactive copy that a move has left in the folder counts as long as that move is unfinished.</summary>
    private static async Task<bool> HasMovedAwayAsync(MetadataMove own, StoreClients clients, CancellationToken ct)
    {
        var bucket = await clients.ConnectBucketAsync(mayCreate: false, ct);
        DeploymentMark.Mark? stored;
        try
        {
            stored = await DeploymentMark.FindAsync(bucket, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            return false; // Comparing the folder's copy with this mark reports the error.
        }

        if (stored is null)
        {
            return false; // The bucket's name is mistyped. The folder's copy stops the start, instead of a new database being created.
        }

        return own.State == CopyState.Retired ? own.Number <= (stored.Move?.Number ?? 0) : own.Id != stored.Move?.Id;
    }

    private static async Task<bool> HasJournalAsync(StoreClients clients, CancellationToken ct)
    {
        var journal = new JournalObjects(await clients.ConnectBucketAsync(mayCreate: true, ct), BucketJournal.ServerPrefix, clients.Time);
        return (await journal.ListNewestAsync(ct)).Count > 0;
    }
}
