using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// The scan of a sealed segment whose index is missing or corrupt. The segment's blocks cannot be located without the index, so the scan
/// reports a single damaged block.
/// </summary>
internal sealed class LostIndexScan(string log, long segment, string key, string problem, ReadOnlyMemory<byte> bytes) : ISegmentScan
{
    public async IAsyncEnumerable<BlockInspection> ReadAsync([System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken ct)
    {
        await ValueTask.CompletedTask;
        ct.ThrowIfCancellationRequested();
        yield return new BlockInspection(
            log, segment, Number: 0, Offset: 0, BlockVerdict.Damaged, problem, IsFooter: true, PayloadBytes: 0,
            First: new LogPosition(segment, 0), EntryCount: 0, Epoch: 0, Confirmed: LogPosition.Beginning,
            Header: bytes[..Math.Min(bytes.Length, 64)], Entries: []) { Key = key };
    }

    public ValueTask DisposeAsync() => default;
}
