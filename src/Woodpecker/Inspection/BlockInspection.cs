using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>The result of inspecting one block.</summary>
/// <param name="Number">
/// The zero-based block number. It may be too low after a damaged header, because skipped blocks cannot be counted.
/// </param>
/// <param name="Offset">The offset in the segment file or sealed part; 0 if the block is a separate object.</param>
/// <param name="Problem">A description of the damage; null if the block is intact.</param>
/// <param name="IsFooter">Whether the block is the footer, which ends the segment and has no entries.</param>
/// <param name="First">The first entry's position, or the expected one if the header is invalid.</param>
/// <param name="EntryCount">The number of entries; 0 if the header is invalid.</param>
/// <param name="Confirmed">The confirmed position (exclusive) when the block was written.</param>
/// <param name="Header">The 64 raw header bytes; fewer at the end of the file.</param>
/// <param name="Entries">Empty unless payloads were asked for and the block is intact.</param>
public sealed record BlockInspection(
    string Log, long Segment, long Number, long Offset, BlockVerdict Verdict, string? Problem, bool IsFooter, int PayloadBytes,
    LogPosition First,
    int EntryCount, long Epoch, LogPosition Confirmed, ReadOnlyMemory<byte> Header, IReadOnlyList<LogEntry> Entries)
{
    /// <summary>The key of the object that contains the block; null if it is in a file.</summary>
    public string? Key { get; init; }

    /// <summary>The block's location for use in messages: log, segment, block number, and offset or object key.</summary>
    public string Where => FormattableString.Invariant($"log '{Log}', segment {Segment}, block {Number}, {Location}");

    /// <summary>Describes the log stores whose copy of this block, or of what precedes it, is damaged.</summary>
    internal IReadOnlyList<string> BadReplicas { get; init; } = [];

    /// <summary>The intact block, if only its header is damaged and that could be restored (D9). No server can read it yet.</summary>
    internal BlockInspection? Restored { get; init; }

    internal LogPosition End => First with { Entry = First.Entry + EntryCount };

    private string Location => Key is null ? $"offset {Offset}" : Offset == 0 ? $"object {Key}" : $"offset {Offset} of object {Key}";

    /// <summary>Sets <see cref="Restored"/> if the restored header matches this place and the payload.</summary>
    /// <param name="following">The bytes after the header.</param>
    internal BlockInspection Restore(BlockHeader header, ReadOnlyMemory<byte> following)
    {
        if (header.Type != BlockType.Data || header.Segment != Segment || header.First < First || header.PayloadBytes > following.Length
            || DecodedBlock.TryDecode(header, following[..header.PayloadBytes]) is not { } block)
        {
            return this;
        }

        var restored = this with
        {
            Verdict = BlockVerdict.Intact, Problem = null, PayloadBytes = header.PayloadBytes, First = header.First,
            EntryCount = header.EntryCount, Epoch = header.Epoch, Confirmed = header.Confirmed,
            Entries = [.. Enumerable.Range(0, header.EntryCount).Select(i => block[i])],
        };
        return this with { Restored = restored };
    }

    /// <summary>Damage that has no stored bytes to show.</summary>
    internal static BlockInspection Missing(string log, LogPosition at, string problem) =>
        new(log, at.Segment, 0, 0, BlockVerdict.Damaged, problem, IsFooter: false, 0, at, 0, 0, LogPosition.Beginning, default, []);
}
