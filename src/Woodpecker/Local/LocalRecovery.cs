using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Local;

// Each block header records the confirmed position at the time of writing. Recovery uses it to classify an invalid block:
//
//   [entries 0-4] [invalid] [entries 8-9, confirmed below 5]    torn tail: keep entries 0-4
//   [entries 0-4] [invalid] [entries 8-9, confirmed below 8]    corruption: entries 5-7 were acked

/// <summary>
/// Recovers the file of an unfinished segment by keeping its longest prefix of valid blocks. The first invalid block is discarded as a torn
/// tail, unless its entries are known to have been confirmed, which means corruption (W16). Blocks not known to be confirmed are rewritten
/// and then flushed, because a failed flush may have left them in the page cache but not on disk. The file is truncated only after the
/// segment's end is recorded in the metadata (W4), because an older, stalled recovery may have found a different end.
/// </summary>
internal static class LocalRecovery
{
    /// <summary>Returns the number of entries kept, all of which are durable.</summary>
    /// <param name="truncated">The log's truncation point. Truncated entries are known to have been confirmed (W16).</param>
    /// <param name="isReplica">Whether the file is a replica, whose confirmed entries may be durable only on other disks.</param>
    public static async ValueTask<long> RecoverAsync(
        IDisk disk, string log, LogSegmentRecord segment, LogPosition truncated, WoodpeckerOptions options, CancellationToken ct,
        bool isReplica = false)
    {
        var firstNeeded = truncated.Segment == segment.Number ? truncated.Entry : 0;
        var entries = await RecoverAsync(disk, log, segment, firstNeeded, options, isReplica, ct);
        return truncated.Segment != segment.Number || truncated.Entry <= entries ? entries : throw MiniMilvusException.Corrupted(
            $"log '{log}', segment {segment.Number}: expected at least {truncated.Entry} entries (the truncation point), "
            + $"found {entries}; later entries may be lost too");
    }

    private static async ValueTask<long> RecoverAsync(
        IDisk disk, string log, LogSegmentRecord segment, long firstNeeded, WoodpeckerOptions options, bool isReplica, CancellationToken ct)
    {
        var path = LocalPaths.Segment(log, segment.Number);
        if (!await disk.ExistsAsync(path, ct))
        {
            return 0; // The file is created before the first ack, so nothing was acked.
        }

        var file = await disk.OpenAsync(path, DiskOpenMode.ReadWrite, ct);
        await using var reader = new LocalSegmentReader(
            file, log, segment.Number, options.ReadBytes, new MemoryQuota(options.ReadAheadBytesMax));
        var hasHeader = await reader.HasHeaderAsync(ct);
        var rewriteFrom = isReplica ? 0 : reader.Offset;
        var unconfirmedBlocks = new Queue<(long EndEntry, long EndOffset)>();
        while (hasHeader)
        {
            var read = await reader.NextAsync(firstNeeded, ct);
            if (read.Kind == BlockReadKind.Skipped)
            {
                rewriteFrom = reader.Offset;
                continue;
            }

            if (read.Kind == BlockReadKind.Footer)
            {
                rewriteFrom = isReplica ? reader.Offset : rewriteFrom; // A footer proves that all earlier data was flushed.
                break;
            }

            if (read.Kind != BlockReadKind.Block)
            {
                await RequireTornTailAsync(reader, segment.Number, ct);
                break;
            }

            if (isReplica)
            {
                continue;
            }

            unconfirmedBlocks.Enqueue((read.Header.EndEntry, reader.Offset));
            while (unconfirmedBlocks.TryPeek(out var first)
                && new LogPosition(segment.Number, first.EndEntry) <= read.Header.Confirmed)
            {
                rewriteFrom = unconfirmedBlocks.Dequeue().EndOffset;
            }
        }

        if (!hasHeader)
        {
            await RequireTornTailAsync(reader, segment.Number, ct);
            // Blocks without a file header mean corruption. Check the header again first: a fenced writer may have just written both
            // the header and the blocks, which will never be acked.
            return await reader.HasEntriesAheadAsync(ct) && !await reader.HasHeaderAsync(ct)
                ? throw MiniMilvusException.Corrupted($"{reader.Where()}: the header of the file is corrupt, "
                    + "though it was durable before the blocks after it were written")
                : 0;
        }

        await RewriteAsync(file, rewriteFrom, reader.Offset, options.ReadBytes, ct);
        await file.FlushAsync(ct);
        await disk.FlushDirectoryAsync(LocalPaths.Folder(log), ct);
        return reader.NextEntry;
    }

    /// <summary>Truncates the file at the end recorded in the metadata and writes the footer there. Idempotent.</summary>
    public static async ValueTask EndAsync(
        IDisk disk, string log, LogSegmentRecord segment, Term epoch, WoodpeckerOptions options, CancellationToken ct)
    {
        var path = LocalPaths.Segment(log, segment.Number);
        if (!await disk.ExistsAsync(path, ct))
        {
            return;
        }

        var file = await disk.OpenAsync(path, DiskOpenMode.ReadWrite, ct);
        await using var reader = new LocalSegmentReader(
            file, log, segment.Number, options.ReadBytes, new MemoryQuota(options.ReadAheadBytesMax));
        if (!await reader.WasCreatedInEpochAsync(new Term(segment.Epoch), ct) || await reader.EndsWithFooterAsync(segment.End, ct))
        {
            return;
        }

        while (reader.NextEntry < segment.End.Entry)
        {
            if ((await reader.NextAsync(fromEntry: long.MaxValue, ct)).Kind != BlockReadKind.Skipped)
            {
                return; // The file was damaged after recovery. Its readers will get an error, but the log can still open.
            }
        }

        var footer = new byte[BlockHeader.Bytes];
        EncodedBlock.Footer(segment.Number, segment.End.Entry, epoch.Value, segment.End).WriteTo(footer, log, reader.Offset);
        var (length, end) = (file.Length, reader.Offset + footer.Length);
        try
        {
            // Keep the space for the footer allocated: on a full disk, it might be impossible to allocate again.
            await file.SetLengthAsync(Math.Min(length, end), ct);
            await file.WriteAtAsync(reader.Offset, footer, ct);
        }
        catch (IOException e) when (DiskErrors.IsNoSpace(e) && length < end)
        {
            // Omit the footer, so that the log can open on a full disk. Readers get the segment's end from the metadata.
            await file.SetLengthAsync(reader.Offset, ct);
        }

        await file.FlushAsync(ct);
    }

    private static async ValueTask RequireTornTailAsync(LocalSegmentReader reader, long segment, CancellationToken ct)
    {
        if (await reader.FindLaterVersionAsync(ct) is { } version)
        {
            throw MiniMilvusException.Corrupted($"{reader.Where()}: expected version {BlockHeader.Version}, found version {version}: "
                + "a later release wrote this file; upgrade to open it");
        }

        var confirmed = await reader.FindConfirmedAheadAsync(ct);
        if (confirmed > new LogPosition(segment, reader.NextEntry))
        {
            throw MiniMilvusException.Corrupted(
                $"{reader.Where()}: expected entry {reader.NextEntry} in a valid block, found none; "
                + $"a later block says that entries below {confirmed} had been confirmed");
        }
    }

    private static async ValueTask RewriteAsync(IDiskFile file, long from, long until, int chunkBytes, CancellationToken ct)
    {
        var chunk = new byte[Math.Min(chunkBytes, Math.Max(0, until - from))];
        for (var at = from; at < until;)
        {
            var wanted = chunk.AsMemory(0, (int)Math.Min(chunk.Length, until - at));
            var read = await file.ReadAtAsync(at, wanted, ct);
            if (read != wanted.Length)
            {
                throw MiniMilvusException.Unavailable(
                    $"expected {wanted.Length} bytes at offset {at}, found {read}: the file is being modified by another process");
            }

            await file.WriteAtAsync(at, wanted, ct);
            at += read;
        }
    }
}
