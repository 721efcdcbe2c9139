using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Maintenance;

/// <summary>
/// Finds the metadata of a deployment that has a bucket, if no setting names a store. The folder comes first, because earlier releases
/// kept the metadata there by default.
/// </summary>
internal static class MetadataPlace
{
    /// <summary>An empty store does not count, because a rejected start leaves one behind.</summary>
    public static async Task<bool> IsInFolderAsync(string dataFolder, CancellationToken ct) =>
        Directory.Exists(Path.Combine(dataFolder, "meta"))
        && await EmbeddedMetaReader.ReadAsync(new RealDisk(Path.GetFullPath(dataFolder)), "meta", ct) is { Entries.IsEmpty: false };

    public static async Task<bool> IsInBucketAsync(BucketJournal journal, CancellationToken ct)
    {
        await journal.CatchUpAsync(ct);
        return journal.Number > 0;
    }
}
