using MiniMilvus.Index.Formats;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>An index of a sealed segment, and the view of its file. It is disposed with the segment, after the last search.</summary>
/// <param name="View">Null if the index is borrowed from a segment that outlives this one.</param>
internal sealed record LoadedIndex(long IndexId, OpenedIndex Index, long Bytes, FileView? View) : IDisposable
{
    /// <summary>The bytes that are neither mapped nor borrowed.</summary>
    public long MemoryBytes => View is { IsMapped: false } ? Bytes : 0;

    /// <summary>Takes ownership of the view.</summary>
    public static LoadedIndex Of(long indexId, OpenedIndex index, FileView view) =>
        new(indexId, index, index.Dense?.MemoryBytes ?? view.Bytes.Length, view);

    public void Dispose()
    {
        if (View is not null)
        {
            Index.Dispose();
            View.Dispose();
        }
    }
}
