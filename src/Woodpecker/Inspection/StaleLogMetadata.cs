using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Local;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Detects metadata that is older than a log's data, such as a restored copy (D2). A writer that trusted it would reuse segment numbers
/// and cut off acknowledged entries. The checks only read, and are safe beside a running writer.
/// </summary>
internal static class StaleLogMetadata
{
    /// <summary>Describes the first log whose files or objects are ahead of the metadata, or returns null. Asks no log stores.</summary>
    internal static async ValueTask<string?> FindAsync(
        IMetaStore meta, IObjectStore objects, IDisk? disk, bool findsUnknown, CancellationToken ct)
    {
        try
        {
            var logs = findsUnknown
                ? await ListStoredLogsAsync(objects, disk, ct)
                : (await meta.RangeAsync(LogKeys.Logs, ct)).Entries.Select(e => LogKeys.NameOf(e.Key)).OfType<string>();
            var findings = await Task.WhenAll(
                logs.Select(log => CompareAsync(() => LogFrontier.ReadAsync(meta, log, ct), FindUnrecordedAsync).AsTask()));
            return findings.FirstOrDefault(finding => finding is not null);
        }
        catch (IOException e)
        {
            throw DiskErrors.ToUnavailable(e, "comparison of the logs with their metadata");
        }

        async ValueTask<string?> FindUnrecordedAsync(LogFrontier known) =>
            (disk is null ? null : await FindInFolderAsync(disk, known, ct)) ?? await FindInObjectsAsync(objects, known, ct);
    }

    /// <summary>Throws Corrupted if the log's storage is ahead of its metadata.</summary>
    public static async ValueTask RejectAsync(string log, LogMetadata metadata, ILogBackend backend, CancellationToken ct)
    {
        if (await CompareAsync(() => metadata.ReadFrontierAsync(log, ct), known => backend.FindUnrecordedAsync(known, ct)) is { } finding)
        {
            throw Error(finding);
        }
    }

    public static MiniMilvusException Error(string finding) => MiniMilvusException.Corrupted(
        $"{finding}. The metadata is older than the data, lost, or stored elsewhere. No entry was changed. "
        + "Put the current metadata back, or restore the metadata and the data from the same backup");

    public static async ValueTask<string?> FindInFolderAsync(IDisk disk, LogFrontier known, CancellationToken ct)
    {
        var newest = (await disk.ListFilesAsync(LocalPaths.Folder(known.Log), ct)).Max(LocalPaths.ParseSegment);
        if (newest >= known.NextSegment)
        {
            return $"segment {newest}";
        }

        // Until the first segment exists, the epoch file may be that of a deleted log. A deletion writes the maximum epoch.
        var epoch = known.Newest is null ? null : await EpochFile.FindAsync(disk, LocalPaths.Epoch(known.Log, known.First), ct);
        return epoch?.Value > known.Epoch && epoch?.Value != long.MaxValue ? $"term {epoch}" : null;
    }

    public static async ValueTask<string?> FindInObjectsAsync(IObjectStore objects, LogFrontier known, CancellationToken ct)
    {
        var (log, active) = (known.Log, known.Newest is { State: LogSegmentState.Active } ? known.Newest : null);
        var (entries, blocks) = known.Lock is { } held && held.Segment == active?.Number ? (held.Entries, held.Blocks) : (0, 0);

        // Skip the blocks that recovery would keep: with a lock, those that it confirms, and otherwise all.
        var after = active is null ? LogObjectKeys.Segment(log, known.NextSegment).TrimEnd('/')
            : active.FencingToken is null ? LogObjectKeys.AfterBlocks(log, active.Number)
            : LogObjectKeys.Block(log, active.Number, blocks);
        await foreach (var info in objects.ListAsync(LogObjectKeys.Log(log), after, ct))
        {
            var segment = LogObjectKeys.ParseSegment(info.Key);
            if (segment >= known.NextSegment)
            {
                return $"segment {segment}";
            }

            if (active is null || segment != active.Number)
            {
                continue;
            }

            if (LogObjectKeys.ParseSealed(info.Key)?.Copy.StartsWith(SealedCopies.Prefix, StringComparison.Ordinal) == false)
            {
                return $"a sealed copy of segment {segment}";
            }

            if (await ReadConfirmedAsync(objects, info.Key, ct) is { } confirmed && confirmed > new LogPosition(active.Number, entries))
            {
                return $"confirmed entries up to {confirmed}";
            }
        }

        return null;
    }

    /// <summary>A finding counts only if the frontier has not moved meanwhile, because a running writer advances both sides.</summary>
    private static async ValueTask<string?> CompareAsync(
        Func<ValueTask<LogFrontier?>> readFrontier, Func<LogFrontier, ValueTask<string?>> findUnrecorded)
    {
        if (await readFrontier() is not { } known || await findUnrecorded(known) is not { } found || await readFrontier() != known)
        {
            return null;
        }

        return $"log '{known.Log}' has {found} in storage, but the metadata "
            + (known.Newest is { } newest ? $"ends earlier, in segment {newest.Number} and term {known.Epoch}" : "has no record of it");
    }

    private static async ValueTask<LogPosition?> ReadConfirmedAsync(IObjectStore objects, string key, CancellationToken ct)
    {
        try
        {
            return LogObjectKeys.ParseBlock(key) is var (log, _, number, _)
                && BlockHeader.TryRead((await objects.GetRangeAsync(key, 0, BlockHeader.Bytes, ct)).Span, log, number, out var header)
                ? header.Confirmed
                : null;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return null; // Deleted since it was listed.
        }
    }

    private static async ValueTask<IEnumerable<string>> ListStoredLogsAsync(IObjectStore objects, IDisk? disk, CancellationToken ct)
    {
        var logs = new SortedSet<string>(disk is null ? [] : await disk.ListFoldersAsync(LocalPaths.Root, ct), StringComparer.Ordinal);
        for (var after = ""; await objects.ListAsync(LogObjectKeys.Root, after, ct).FirstOrDefaultAsync(ct) is { Key: { } key };)
        {
            var log = key.Split('/')[1];
            logs.Add(log);
            after = LogObjectKeys.ParseSegment(key) is null ? key : LogObjectKeys.AfterSegments(log);
        }

        return logs.Where(LogKeys.IsValidName);
    }
}
