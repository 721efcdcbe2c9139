using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Storage.Objects;

public static class CollectionFiles
{
    /// <summary>This many failed deletes suggest an outage, and not a fault of single files.</summary>
    private const int FailuresMax = 3;

    /// <summary>Deletes every file of a collection that is dropped: of its segments, indexes and deletes.</summary>
    /// <returns>How many there were.</returns>
    public static async ValueTask<int> DeleteCollectionAsync(this IObjectStore objects, CollectionId collection, CancellationToken ct) =>
        (await objects.DeleteUnsharedAsync(collection, new SharedFiles([], []), ct)).Deleted;

    /// <summary>Deletes the files of a dropped collection that no snapshot or fork references (F3).</summary>
    public static async ValueTask<(int Deleted, int Kept)> DeleteUnsharedAsync(
        this IObjectStore objects, CollectionId collection, SharedFiles shared, CancellationToken ct)
    {
        var files = await objects.ListFilesAsync(collection, ct);
        var deleted = await objects.DeleteAllAsync(files.Select(f => f.Key).Where(key => !shared.Contains(key)), ct);
        return (deleted, files.Count - deleted);
    }

    /// <summary>A collection's segment, index and delete files.</summary>
    internal static async ValueTask<List<ObjectInfo>> ListFilesAsync(this IObjectStore objects, CollectionId id, CancellationToken ct)
    {
        var files = new List<ObjectInfo>();
        foreach (var prefix in new[] { ObjectPaths.CollectionPrefix(id), ObjectPaths.DeletesPrefix(id) })
        {
            await foreach (var file in objects.ListAsync(prefix, ct))
            {
                files.Add(file);
            }
        }

        return files;
    }

    /// <summary>
    /// The files of all collections, for a request per thousand files. Null if a part of the store cannot be listed (D6).
    /// </summary>
    internal static async ValueTask<ILookup<CollectionId?, ObjectInfo>?> TryListAllFilesAsync(
        this IObjectStore objects, CancellationToken ct)
    {
        try
        {
            return await objects.ListAsync(ObjectPaths.SegmentsRoot, ct).Concat(objects.ListAsync(ObjectPaths.DeletesRoot, ct))
                .ToLookupAsync(file => OwnerOf(file.Key), cancellationToken: ct);
        }
        catch (MiniMilvusException)
        {
            return null; // The caller lists each collection, and reports the error for the one that has it.
        }
    }

    /// <summary>The collection in whose folder a segment, index or delete file is stored.</summary>
    internal static CollectionId? OwnerOf(string key) =>
        key.Split('/') is [_, var folder, _, ..] && long.TryParse(folder, CultureInfo.InvariantCulture, out var id) ? new(id) : null;

    /// <summary>Continues past a file that cannot be deleted, and throws its error at the end.</summary>
    internal static async ValueTask<int> DeleteAllAsync(this IObjectStore objects, IEnumerable<string> keys, CancellationToken ct)
    {
        var (deleted, failures) = (0, new List<MiniMilvusException>());
        foreach (var key in keys.TakeWhile(_ => failures.Count < FailuresMax))
        {
            try
            {
                await objects.DeleteAsync(key, ct);
                deleted++;
            }
            catch (MiniMilvusException e)
            {
                failures.Add(e);
            }
        }

        return failures is [var first, ..] ? throw first : deleted;
    }
}
