namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>Scans a segment's blocks, continuing past damage. Invalid blocks are classified as in recovery (W16).</summary>
internal interface ISegmentScan : IAsyncDisposable
{
    IAsyncEnumerable<BlockInspection> ReadAsync(CancellationToken ct);
}
