using System.Buffers;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Encodes a log without a writer as the objects that a bucket would hold. Every entry keeps its position, so the log's metadata and
/// all checkpoints stay valid. An unfinished segment gets a footer before its torn tail, where the next writer then records its end (W4).
/// </summary>
internal static class LogAsObjects
{
    /// <summary>A local log can have one block per entry, and each block would cost a request.</summary>
    private const int BlockBytes = 1 << 20;

    public static bool NeedsLogStores(LogInspection log) => RetainedSegments(log).Any(segment => segment.Replicas is not null);

    /// <summary>Throws Corrupted if an entry above the truncation point is unreadable.</summary>
    public static async IAsyncEnumerable<(string Key, ReadOnlyMemory<byte> Content)> ReadAsync(
        LogInspector logs, LogInspection log, [EnumeratorCancellation] CancellationToken ct)
    {
        foreach (var segment in RetainedSegments(log))
        {
            var (first, number, epoch) = (new LogPosition(segment.Number, 0), 0L, segment.Epoch!.Value);
            await foreach (var entries in BatchesAsync(logs, log, segment, ct))
            {
                var block = EncodedBlock.Encode(entries, 0, entries.Count, first, epoch, confirmed: first);
                var content = BlockObjects.Encode(block, log.Name, number).First;
                block.Recycle();
                yield return (LogObjectKeys.Block(log.Name, segment.Number, number++), content);
                first = block.Header.End;
            }

            var footer = EncodedBlock.Footer(segment.Number, first.Entry, epoch, first);
            yield return (LogObjectKeys.Block(log.Name, segment.Number, number), BlockObjects.Encode(footer, log.Name, number).ToArray());
        }
    }

    /// <summary>A sealed copy already consists of objects.</summary>
    private static IEnumerable<SegmentInspection> RetainedSegments(LogInspection log) => log.Segments
        .Where(segment => !log.IsDeleted && segment is { State: not (null or nameof(LogSegmentState.Truncated)), SealedAs: null });

    private static async IAsyncEnumerable<List<ReadOnlyMemory<byte>>> BatchesAsync(
        LogInspector logs, LogInspection log, SegmentInspection segment, [EnumeratorCancellation] CancellationToken ct)
    {
        var (batch, bytes, next) = (new List<ReadOnlyMemory<byte>>(), 0L, new LogPosition(segment.Number, 0));
        await foreach (var block in logs.BlocksAsync(log, segment, payloads: true, ct))
        {
            if (next >= segment.End || block.Verdict == BlockVerdict.TornTail)
            {
                break;
            }

            // No reader needs truncated entries, so empty ones can hold the positions of those that are damaged.
            var end = next with { Entry = next.Entry + block.EntryCount };
            var entries = block.Verdict == BlockVerdict.Intact ? block.Entries.Select(entry => entry.Bytes)
                : block.EntryCount > 0 && end <= log.TruncatedUntil ? Enumerable.Repeat(ReadOnlyMemory<byte>.Empty, block.EntryCount)
                : throw MiniMilvusException.Corrupted($"{block.Where}: {block.Problem}");
            foreach (var entry in entries.TakeWhile(_ => !(next >= segment.End)))
            {
                batch.Add(entry.ToArray());
                (bytes, next) = (bytes + BlockHeader.EntryPrefixBytes + entry.Length, next.Next);
                if (bytes >= BlockBytes)
                {
                    yield return batch;
                    (batch, bytes) = ([], 0);
                }
            }
        }

        if (batch.Count > 0)
        {
            yield return batch;
        }
    }
}
