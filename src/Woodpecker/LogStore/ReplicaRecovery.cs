using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Local;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>The state recovered from a replica's file.</summary>
/// <param name="End">Null if the file is missing or a crash interrupted its creation.</param>
internal readonly record struct RecoveredReplica(ReplicaEnd? End, bool IsFinished, ReplicaIndex? Index);

/// <summary>
/// Finds a replica's durable end after a restart, using the recovery of local logs (W16). Valid blocks are flushed and a torn tail is
/// truncated. Throws Corrupted if a confirmed block is damaged, because the replica's true end is then unknown.
/// </summary>
internal static class ReplicaRecovery
{
    public static async ValueTask<RecoveredReplica> RecoverAsync(
        IDisk disk, ReplicaId replica, WoodpeckerOptions options, CancellationToken ct)
    {
        var path = ReplicaPaths.Segment(replica);
        if (!await disk.ExistsAsync(path, ct))
        {
            return default;
        }

        await RestoreHeaderAsync(disk, replica, ct);

        // A placeholder record: recovery uses only its segment number.
        var record = new LogSegmentRecord(replica.Segment, LogSegmentState.Active, LastEntry: -1, Epoch: 0, WriterId: "");
        var entries = await LocalRecovery.RecoverAsync(disk, replica.Log, record, LogPosition.Beginning, options, ct, isReplica: true);
        var file = await disk.OpenAsync(path, DiskOpenMode.ReadWrite, ct);
        var budget = new MemoryQuota(options.ReadAheadBytesMax);
        await using var reader = new LocalSegmentReader(file, replica.Log, replica.Segment, options.ReadBytes, budget);
        if (!await reader.HasHeaderAsync(ct))
        {
            return default;
        }

        var index = new ReplicaIndex();
        while (reader.NextEntry < entries)
        {
            index.Add(new ReplicaEnd(reader.NextEntry, reader.Offset));
            if ((await reader.NextAsync(fromEntry: long.MaxValue, ct)).Kind != BlockReadKind.Skipped)
            {
                throw MiniMilvusException.Corrupted($"{reader.Where()}: entry {reader.NextEntry} became unreadable during recovery");
            }
        }

        // Taken first, because the search for a footer moves the reader past a torn block whose header is intact.
        var end = reader.Offset;
        var isFinished = (await reader.NextAsync(fromEntry: long.MaxValue, ct)).Kind == BlockReadKind.Footer;
        if (!isFinished)
        {
            await file.SetLengthAsync(end, ct);
            await file.FlushAsync(ct);
        }

        return new(new ReplicaEnd(entries, end), isFinished, index);
    }

    /// <summary>The first block has all that the file header holds, so damage to the header need not cost the replica (D9).</summary>
    private static async ValueTask RestoreHeaderAsync(IDisk disk, ReplicaId replica, CancellationToken ct)
    {
        await using var file = await disk.OpenAsync(ReplicaPaths.Segment(replica), DiskOpenMode.ReadWrite, ct);
        var bytes = new byte[SegmentHeader.Bytes + BlockHeader.Bytes];
        if (await file.ReadAtAsync(0, bytes, ct) == bytes.Length
            && !SegmentHeader.Verifies(bytes, replica.Log, replica.Segment) && SegmentHeader.LaterVersion(bytes, replica.Log) is null
            && BlockHeader.TryRead(bytes.AsSpan(SegmentHeader.Bytes), replica.Log, SegmentHeader.Bytes, out var first)
            && first.Segment == replica.Segment)
        {
            await file.WriteAtAsync(0, SegmentHeader.Encode(replica.Log, replica.Segment, first.Epoch), ct);
            await file.FlushAsync(ct);
        }
    }
}
