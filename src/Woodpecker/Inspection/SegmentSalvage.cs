using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Local;

namespace MiniMilvus.Woodpecker.Inspection;

// The files in logs/by-dev_0 while segment 2 is rewritten:
//
//   1. 00000002.wal                                   the damaged file
//   2. 00000002.wal, 00000002.wal.new                 the surviving entries, with placeholders for the lost ones
//   3. 00000002.wal, ….wal.new, ….wal.damaged         a durable backup of the damaged file
//   4. 00000002.wal, 00000002.wal.damaged             the new file is renamed into place
//
// A crash at any point leaves either the damaged segment or the new one. A rerun starts at step 1 or has nothing to do.

/// <summary>
/// Rewrites a damaged segment file. Surviving entries keep their positions. The caller supplies placeholders for lost entries, because only
/// it knows their format. The log must not be open. Throws Unavailable if the disk fails (the old file remains), and Corrupted if a later
/// release wrote the file.
/// </summary>
public sealed class SegmentSalvage(LogInspector logs, IDisk disk)
{
    private const int PlaceholdersPerBlock = 4096;
    private const int CopyBufferBytes = 1024 * 1024;

    /// <summary>Replaces the segment's file with a repaired one, and keeps a backup of the damaged file.</summary>
    /// <param name="replace">
    /// Returns the replacement for the entry at a position, or null to keep the entry. Must not return null for a lost entry.
    /// </param>
    /// <returns>The path of the damaged file's backup, relative to the disk's root; null if the file was missing.</returns>
    public async ValueTask<string?> RewriteAsync(
        LogInspection log, SegmentInspection segment, Func<LogPosition, byte[]?> replace, CancellationToken ct)
    {
        var path = LocalPaths.Segment(log.Name, segment.Number);
        try
        {
            await WriteAsync(path + ".new", log, segment, replace, ct);
            var backupPath = await disk.ExistsAsync(path, ct) ? await BackUpAsync(path, ct) : null;
            await disk.RenameAsync(path + ".new", path, ct);
            await disk.FlushDirectoryAsync(LocalPaths.Folder(log.Name), ct);
            return backupPath;
        }
        catch (IOException e)
        {
            await DeletePartialFilesAsync(path);
            throw DiskErrors.ToUnavailable(e, $"repair of {path}");
        }
    }

    /// <summary>Cleans up after a failed rewrite, whose partial files may have filled the disk.</summary>
    private async ValueTask DeletePartialFilesAsync(string path)
    {
        var folder = path[..path.LastIndexOf('/')];
        try
        {
            foreach (var name in await disk.ListFilesAsync(folder, CancellationToken.None))
            {
                if ($"{folder}/{name}".StartsWith(path + ".", StringComparison.Ordinal) && name.EndsWith(".new", StringComparison.Ordinal))
                {
                    await disk.DeleteFileAsync($"{folder}/{name}", CancellationToken.None);
                }
            }
        }
        catch (IOException)
        {
            // Report the original error instead. The next run overwrites any leftovers.
        }
    }

    /// <summary>The stretches that have entries.</summary>
    internal static IAsyncEnumerable<LogStretch> StretchesAsync(
        LogInspector logs, LogInspection log, SegmentInspection segment, CancellationToken ct) =>
        RetainedLog.ReadAsync(logs, log, segment, payloads: true, ct).Select(RequireNoLaterVersion).Where(stretch => stretch.Count > 0);

    /// <summary>Encodes a segment's entries again. Throws Corrupted if a needed one is lost and has no replacement.</summary>
    internal static async IAsyncEnumerable<EncodedBlock> EncodeAsync(
        LogInspector logs, LogInspection log, SegmentInspection segment, Func<LogPosition, byte[]?> replace,
        [EnumeratorCancellation] CancellationToken ct)
    {
        var (next, confirmed) = (new LogPosition(segment.Number, 0), LogPosition.Beginning);
        await foreach (var stretch in StretchesAsync(logs, log, segment, ct))
        {
            confirmed = stretch.IsGap ? confirmed : stretch.Blocks[0].Confirmed;
            var stored = stretch.Entries.ToList();
            foreach (var chunk in Enumerable.Range(0, (int)stretch.Count).Chunk(stretch.IsGap ? PlaceholdersPerBlock : stored.Count))
            {
                // No reader needs truncated entries, so empty ones can hold their positions.
                var entries = Array.ConvertAll(chunk, i => replace(new(segment.Number, stretch.First.Entry + i)) is { } other ? other
                    : stretch.Kind == StretchKind.Lost ? throw MiniMilvusException.Corrupted(stretch.Problem)
                    : stretch.IsGap ? ReadOnlyMemory<byte>.Empty : stored[i].Bytes);
                var block = EncodedBlock.Encode(entries, 0, entries.Length, next, segment.Epoch!.Value, confirmed);
                next = block.Header.End;
                yield return block;
                block.Recycle();
            }
        }
    }

    private static LogStretch RequireNoLaterVersion(LogStretch stretch)
    {
        foreach (var block in stretch.Blocks.Where(block => block.Verdict != BlockVerdict.Intact))
        {
            if ((SegmentHeader.LaterVersion(block.Header.Span, block.Log)
                ?? BlockHeader.LaterVersion(block.Header.Span, block.Log, block.Key is null ? block.Offset : block.Number)) is { } version)
            {
                throw MiniMilvusException.Corrupted(
                    $"{block.Where}: expected version {BlockHeader.Version}, found version {version}: a later release wrote this");
            }
        }

        return stretch;
    }

    private async ValueTask WriteAsync(
        string path, LogInspection log, SegmentInspection segment, Func<LogPosition, byte[]?> replace, CancellationToken ct)
    {
        var epoch = segment.Epoch ?? throw MiniMilvusException.Unavailable(
            $"log '{log.Name}': cannot rewrite segment {segment.Number}: it has no metadata record, so its epoch is unknown");
        await using var file = await disk.OpenAsync(path, DiskOpenMode.OpenOrCreate, ct);
        await file.SetLengthAsync(0, ct); // An interrupted run may have left the file.
        await file.WriteAtAsync(0, SegmentHeader.Encode(log.Name, segment.Number, epoch), ct);
        var (offset, next) = ((long)SegmentHeader.Bytes, new LogPosition(segment.Number, 0));
        await foreach (var block in EncodeAsync(logs, log, segment, replace, ct))
        {
            await file.WriteAtAsync(offset, [block.WriteHeader(log.Name, offset), .. block.Payload.Skip(1)], ct);
            (offset, next) = (offset + block.Bytes, block.Header.End);
        }

        var isFinished = segment.End is not null || log.Segments.Any(s => s.Number > segment.Number);
        if (isFinished)
        {
            var footer = new byte[BlockHeader.Bytes];
            EncodedBlock.Footer(segment.Number, next.Entry, epoch, next).WriteTo(footer, log.Name, offset);
            await file.WriteAtAsync(offset, footer, ct);
        }

        await file.FlushAsync(ct);
        await VerifyAsync(path, log.Name, segment.Number, next, isFinished, ct);
    }

    private async ValueTask VerifyAsync(
        string path, string log, long segment, LogPosition end, bool isFinished, CancellationToken ct)
    {
        var scan = new LocalSegmentScan(await OpenAsync(path, ct), log, segment, new(end, isFinished, ReadPayloads: true));
        var entries = 0L;
        await foreach (var block in scan.ReadAsync(ct))
        {
            entries += block.Verdict == BlockVerdict.Intact
                ? block.EntryCount
                : throw MiniMilvusException.Unavailable($"{path}: the rewritten file is invalid: {block.Where}: {block.Problem}");
        }

        if (entries != end.Entry)
        {
            throw MiniMilvusException.Unavailable($"{path}: expected the {end.Entry} entries that were just written, found {entries}");
        }
    }

    /// <summary>Backs up the damaged file, unless an interrupted run already did.</summary>
    private async ValueTask<string> BackUpAsync(string path, CancellationToken ct)
    {
        for (var number = 1; ; number++)
        {
            var backupPath = number == 1 ? $"{path}.damaged" : FormattableString.Invariant($"{path}.damaged-{number}");
            if (!await disk.ExistsAsync(backupPath, ct))
            {
                await CopyAsync(path, backupPath, ct);
                return backupPath;
            }

            if (await HaveSameContentAsync(path, backupPath, ct))
            {
                return backupPath;
            }
        }
    }

    private async ValueTask CopyAsync(string path, string to, CancellationToken ct)
    {
        await using (var from = await OpenAsync(path, ct))
        await using (var copy = await disk.OpenAsync(to + ".new", DiskOpenMode.OpenOrCreate, ct))
        {
            await copy.SetLengthAsync(0, ct);
            var buffer = new byte[CopyBufferBytes];
            for (var at = 0L; await from.ReadAtAsync(at, buffer, ct) is > 0 and var read; at += read)
            {
                await copy.WriteAtAsync(at, buffer.AsMemory(0, read), ct);
            }

            await copy.FlushAsync(ct);
        }

        await disk.RenameAsync(to + ".new", to, ct);
        await disk.FlushDirectoryAsync(to[..to.LastIndexOf('/')], ct);
    }

    private async ValueTask<bool> HaveSameContentAsync(string path, string other, CancellationToken ct)
    {
        await using var a = await OpenAsync(path, ct);
        await using var b = await OpenAsync(other, ct);
        var (bufferA, bufferB) = (new byte[CopyBufferBytes], new byte[CopyBufferBytes]);
        for (var at = 0L; a.Length == b.Length && at < a.Length; at += CopyBufferBytes)
        {
            var (readA, readB) = (await a.ReadAtAsync(at, bufferA, ct), await b.ReadAtAsync(at, bufferB, ct));
            if (!bufferA.AsSpan(0, readA).SequenceEqual(bufferB.AsSpan(0, readB)))
            {
                return false;
            }
        }

        return a.Length == b.Length;
    }

    private async ValueTask<BadSectorFile> OpenAsync(string path, CancellationToken ct) =>
        new(await disk.OpenAsync(path, DiskOpenMode.Read, ct), disk.IsRemote);
}
