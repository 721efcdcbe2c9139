using System.Buffers;
using System.Globalization;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Compaction;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Encodes segments of a fenced log as sealed copies, for a move to a bucket or a repair outside a folder. Every entry keeps its position,
/// so all checkpoints stay valid. A copy takes effect only with its record, which also ends an active segment (W4, W7).
/// </summary>
internal sealed class SealedCopies(LogInspector logs, MetaRange metadata)
{
    /// <summary>Starts the name of each copy. Unlike those of log compaction, it may exist while the segment is still active.</summary>
    public const string Prefix = "rewritten-";

    private const int BlockBytes = 1 << 20, PartBytes = 16 << 20;

    /// <summary>A repair passes its term, so that the late puts of a deposed repair cannot reach its copies.</summary>
    public long NumberMin { get; init; }

    /// <summary>The records of the segments that have been encoded completely.</summary>
    public List<MetaOperation.Put> Records { get; } = [];

    /// <summary>The number in a copy's name, which rises with each rewrite of a segment; 0 for a copy of log compaction.</summary>
    public static long NumberOf(string? name) =>
        name is not null && name.StartsWith(Prefix, StringComparison.Ordinal)
        && long.TryParse(name.AsSpan(Prefix.Length), CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <inheritdoc cref="SegmentSalvage.EncodeAsync"/>
    public async IAsyncEnumerable<(string Key, ReadOnlyMemory<byte> Content)> EncodeAsync(
        LogInspection log, SegmentInspection segment, Func<LogPosition, byte[]?> replace, [EnumeratorCancellation] CancellationToken ct)
    {
        var record = LogRecords.Of(log.Name, metadata).Segments[segment.Number];
        var name = FormattableString.Invariant($"{Prefix}{Math.Max(NumberOf(record.SealedAs) + 1, NumberMin)}");
        var end = new LogPosition(segment.Number, 0);
        var parts = new SealedParts(log.Name, segment.End ?? end, BlockBytes, PartBytes);
        await foreach (var block in SegmentSalvage.EncodeAsync(logs, log, segment, replace, ct))
        {
            end = block.Header.End;
            var payload = BlockObjects.Encode(block, log.Name, 0).Slice(BlockHeader.Bytes).ToArray();
            if (parts.Add(DecodedBlock.TryDecode(block.Header, payload)!) is { } full)
            {
                yield return (LogObjectKeys.SealedPart(log.Name, segment.Number, name, full.Number), full.Bytes);
            }
        }

        if (parts.Finish() is { } last)
        {
            yield return (LogObjectKeys.SealedPart(log.Name, segment.Number, name, last.Number), last.Bytes);
        }

        var index = new SealedIndex(segment.Number, record.Epoch, parts.Blocks);
        yield return (LogObjectKeys.SealedIndex(log.Name, segment.Number, name), index.Encode(log.Name));
        Records.Add(new(LogKeys.Segment(log.Name, segment.Number), RecordJson.Write(
            record with { State = LogSegmentState.Sealed, LastEntry = end.Entry - 1, SealedAs = name, IsSwept = false })));
    }
}
