namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Scans a segment's blocks, continuing past damage. As in crash recovery, an invalid block counts as damaged if it is known to have been
/// confirmed, and may otherwise be a torn write (W16).
/// </summary>
internal interface ISegmentScan : IAsyncDisposable
{
    IAsyncEnumerable<BlockInspection> ReadAsync(CancellationToken ct);
}
