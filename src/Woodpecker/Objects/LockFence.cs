using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// Fencing for stores without conditional puts (docs/decisions/0008-etcd-lock.md). Acquiring the lock stops older writers from confirming
/// entries. The confirmed position in the lock then becomes the segment's end; later blocks were never acked and are ignored.
/// </summary>
internal sealed class LockFence(BlockObjects objects, LogMetadata metadata, Func<LogSegmentRecord, string, ObjectSegmentReader> newReader)
{
    public async ValueTask<IEpochGuard> FenceAsync(string log, Term epoch, CancellationToken ct) =>
        new LockGuard(metadata, log, await metadata.AcquireLockAsync(log, epoch, ct));

    /// <summary>Verifies the confirmed blocks of an unfinished segment and returns their entry count.</summary>
    public async ValueTask<long> RecoverSegmentAsync(
        string log, LogSegmentRecord segment, Term epoch, IEpochGuard guard, CancellationToken ct)
    {
        if (segment.FencingToken is null)
        {
            throw FencingMismatch(log, segment.Number, expected: "a lock", found: "conditional puts");
        }

        if (await metadata.FindLockAsync(log, ct) is not { } found || found.Record.Epoch != epoch.Value)
        {
            throw MiniMilvusException.Fenced($"log '{log}': expected its lock to be held in term {epoch}, found it taken or removed");
        }

        var confirmed = found.Record.Confirmed;
        if (confirmed.Segment > segment.Number)
        {
            throw MiniMilvusException.Corrupted($"log '{log}', segment {segment.Number}: expected its end to be decided, "
                + $"because entries below {confirmed} are confirmed by the lock; metadata says {segment.State}");
        }

        var (end, blocks) = confirmed.Segment == segment.Number ? (confirmed.Entry, found.Record.Blocks) : (0, 0);
        await VerifyConfirmedAsync(log, segment, end, blocks, ct);

        // The footer marks the end for readers that have no access to the metadata. It is stored under a key of the new term, because
        // the old writer can still overwrite the keys of the old term.
        var footer = EncodedBlock.Footer(segment.Number, end, epoch.Value, new LogPosition(segment.Number, end));
        var keys = new BlockKeys(log, segment.Number, epoch.Value, guard.FencingToken);
        await objects.PutAsync(keys[blocks], BlockObjects.Encode(footer, log, blocks), ct);
        return end;
    }

    public static MiniMilvusException FencingMismatch(string log, long segment, string expected, string found) =>
        MiniMilvusException.Invalid(ErrorReason.NotSupported,
            $"log '{log}', segment {segment}: the segment uses {found} for fencing, but this process uses {expected}; "
            + "the two methods do not fence each other. Use the object store on which the log was created");

    /// <summary>A missing or invalid object below the confirmed position is corruption, not the end of the segment (W16).</summary>
    private async ValueTask VerifyConfirmedAsync(string log, LogSegmentRecord segment, long end, long blocks, CancellationToken ct)
    {
        await using var reader = newReader(segment, log);
        var needed = await metadata.FirstNeededAsync(log, segment, ct);
        while (reader.NextEntry < end)
        {
            var read = await reader.NextAsync(needed, ct);
            if (read.Kind is not (BlockReadKind.Block or BlockReadKind.Skipped))
            {
                var found = read.Kind switch
                {
                    BlockReadKind.NotYet => "no object",
                    BlockReadKind.Footer => "a footer",
                    _ => "damaged bytes",
                };
                throw MiniMilvusException.Corrupted($"{read.Where}: expected entry {reader.NextEntry} in a valid block, "
                    + $"found {found}; entries below {segment.Number}/{end}, in {blocks} blocks, are confirmed by the lock");
            }
        }

        if (reader.NextEntry != end || reader.BlockNumber != blocks)
        {
            throw MiniMilvusException.Corrupted($"log '{log}', segment {segment.Number}: expected entry {end} to begin block {blocks}, "
                + $"as the lock says, found entry {reader.NextEntry} at block {reader.BlockNumber}");
        }
    }
}
