using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Engine.Deployment;

/// <summary>
/// Finds the metadata of a deployment that has a bucket, if no setting names a store. The folder comes first, because earlier releases
/// kept the metadata there by default.
/// </summary>
internal static class MetadataPlace
{
    /// <summary>An empty store does not count, because a rejected start leaves one behind.</summary>
    /// <param name="bucket">Called only if a move has left an inactive copy, which counts while that move is unfinished.</param>
    public static async Task<bool> IsInFolderAsync(IDisk folder, Func<Task<IObjectStore>> bucket, CancellationToken ct)
    {
        if (await EmbeddedMetaReader.ReadAsync(folder, "meta", ct) is not { } metadata)
        {
            return false;
        }

        if (DeploymentMark.Find(metadata) is not { IsInactive: true, Move: { } own })
        {
            return !metadata.Entries.IsEmpty;
        }

        // A bucket without a mark is a mistyped one. The folder's copy then stops the start, instead of a new database being created.
        return await DeploymentMark.FindAsync(await bucket(), ct) is not { Move: var stored }
            || (own.State == CopyState.Retired ? own.Number > (stored?.Number ?? 0) : own.Id == stored?.Id);
    }

    public static async Task<bool> IsInBucketAsync(BucketJournal journal, CancellationToken ct)
    {
        await journal.CatchUpAsync(ct);
        return journal.Number > 0;
    }
}
