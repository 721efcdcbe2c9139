namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// A sparse in-memory index of a replica's block boundaries. Without it, a reader that starts in the middle of a segment would need a
/// request for each earlier block. The caller synchronizes access.
/// </summary>
internal sealed class ReplicaIndex
{
    public const int SpacingBytes = 256 * 1024;
    private readonly List<ReplicaEnd> _boundaries = [];

    /// <summary>
    /// Records a boundary if it is at least <see cref="SpacingBytes"/> past the last recorded one. Must be called in file order.
    /// </summary>
    public void Add(ReplicaEnd boundary)
    {
        if (boundary.Offset - _boundaries.LastOrDefault().Offset >= SpacingBytes)
        {
            _boundaries.Add(boundary);
        }
    }

    /// <summary>The last boundary at or before an entry, or zero if there is none.</summary>
    public ReplicaEnd Find(long entry) => _boundaries.FindLast(boundary => boundary.Entries <= entry);
}
