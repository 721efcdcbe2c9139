using System.Buffers;
using System.Runtime.CompilerServices;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Objects;

/// <summary>
/// Whole objects under string keys ('/' separates, nothing else is special; 1 to 1024 UTF-8 bytes, no empty, "." or ".." part, no control
/// character, no backslash; a key is not also a "folder" of others). A put is atomic and durable when it returns: readers see the old
/// object or the new one, whole. A put that threw Unavailable may still appear (W14). List is strongly consistent, ordinal order. Buffers
/// belong to the caller again when the call returns. Errors: MiniMilvusException — NotFound (get, head), Conflict (a condition failed),
/// Unavailable (try again; never "absent", W11), Corrupted, Invalid (a bad key).
/// </summary>
public interface IObjectStore
{
    ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct);

    /// <summary>The whole object.</summary>
    ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct);

    /// <summary>
    /// The whole object, verified as by <see cref="GetAsync"/>, to be read where it lies: mapped where the store has files, else read. A
    /// later put or delete of the key does not change it. The caller disposes the view when nothing reads its bytes any more.
    /// </summary>
    async ValueTask<FileView> ViewAsync(string key, CancellationToken ct) => FileView.Of(await GetAsync(key, ct));

    /// <summary>Maps an object without reading it, so the caller must verify what it uses. Null if the store cannot do that.</summary>
    internal ValueTask<FileView?> TryMapUnverifiedAsync(string key, CancellationToken ct) => default;

    /// <summary>The stored bytes of a damaged object, possibly followed by the store's own footer. The caller must verify them.</summary>
    internal ValueTask<ReadOnlyMemory<byte>> GetUnverifiedAsync(string key, CancellationToken ct) => GetAsync(key, ct);

    /// <summary>Whether views are mapped files: they take no memory of the process.</summary>
    bool MapsViews => false;

    /// <summary>A range; shorter at the end of the object. Offset beyond the end gives an empty answer.</summary>
    ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct);

    /// <summary>Null when absent.</summary>
    ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct);

    /// <summary>Objects whose key starts with the prefix, in ordinal order.</summary>
    IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct);

    /// <summary>Those of them whose key comes behind <paramref name="after"/>, so that a list that failed can go on.</summary>
    async IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, string after, [EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var info in ListAsync(prefix, ct))
        {
            if (string.CompareOrdinal(info.Key, after) > 0)
            {
                yield return info;
            }
        }
    }

    /// <summary>Absent is fine.</summary>
    ValueTask DeleteAsync(string key, CancellationToken ct);
}
