using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Meta;

/// <summary>
/// What a folder holds: the state, the generation it was read from (0 = none) and the highest generation that any file has.
/// </summary>
internal sealed record MetaRecovered(MetaState State, long Generation, long HighestGeneration, JournalTail? Tail = null);

/// <summary>
/// Reads the newest snapshot that verifies and the journals behind it. A record that does not verify is the torn tail, and is cut, unless
/// something proves that it was durable once: a later record that says so, or a later journal that begins above it. Then it is Corrupted
/// (W16).
/// </summary>
internal static class MetaRecovery
{
    public static async ValueTask<MetaRecovered> ReadAsync(IDisk disk, string folder, MetaHistory history, CancellationToken ct)
    {
        var names = await disk.ListFilesAsync(folder, ct);
        var snapshots = Generations(names, MetaFiles.SnapshotPrefix);
        var journals = Generations(names, MetaFiles.JournalPrefix);
        var highest = Math.Max(snapshots.LastOrDefault(), journals.LastOrDefault());
        if (snapshots.Length == 0)
        {
            if (journals.Length > 0)
            {
                throw MiniMilvusException.Corrupted(
                    $"metadata folder '{folder}': journals {string.Join(", ", journals)} without a snapshot");
            }

            var empty = new MetaState();
            history.Begin(empty.Revision);
            return new MetaRecovered(empty, 0, highest);
        }

        var (state, generation) = await ReadSnapshotAsync(disk, folder, snapshots, ct);
        history.Begin(state.Revision);
        var files = new List<(long Generation, string Path, byte[] Bytes, long Base)>();
        foreach (var journal in journals.Where(j => j >= generation))
        {
            var path = MetaFiles.Journal(folder, journal);
            var bytes = await MetaFiles.ReadAsync(disk, path, ct);
            RequireKnown(path, MetaJournalFormat.LaterVersion(bytes));
            if (MetaJournalFormat.TryReadFileHeader(bytes, journal) is { } first)
            {
                files.Add((journal, path, bytes, first));
            }
            else if (FindRecord(bytes, 0, _ => true) is { } at)
            {
                throw MiniMilvusException.Corrupted($"{path}: the header is corrupt, but the record at {at} is valid");
            }
        }

        JournalTail? tail = null;
        for (var i = 0; i < files.Count; i++)
        {
            tail = Replay(state, history, files[i].Path, files[i].Bytes, files[i].Base, i + 1 < files.Count ? files[i + 1].Base : null);
        }

        // A newer snapshot that became readable again would hide records appended to an older journal.
        return new MetaRecovered(state, generation, highest, generation == snapshots[^1] ? tail : null);
    }

    private static JournalTail Replay(MetaState state, MetaHistory history, string path, byte[] bytes, long first, long? end)
    {
        if (first > state.Sequence + 1)
        {
            throw MiniMilvusException.Corrupted($"{path}: begins with record {first}, expected at most {state.Sequence + 1}");
        }

        var (at, next) = (MetaJournalFormat.FileHeaderBytes, first);
        for (; end is null || next < end; next++)
        {
            if (MetaJournalFormat.TryRead(bytes.AsSpan(at)) is not { } record || record.Sequence != next)
            {
                RequireTornTail(path, bytes, at, next, end);
                break;
            }

            if (next > state.Sequence)
            {
                Apply(
                    state, history, MetaJournalFormat.ReadPayload(
                        next, bytes.AsSpan(at + MetaJournalFormat.RecordHeaderBytes, record.Length), $"{path} at {at}"), $"{path} at {at}");
            }

            at += MetaJournalFormat.RecordHeaderBytes + record.Length;
        }

        return new JournalTail(path, bytes, at, next);
    }

    private static void Apply(MetaState state, MetaHistory history, MetaRecord record, string where)
    {
        try
        {
            var before = state.Revision;
            var events = state.Apply(record);
            if (state.Revision > before)
            {
                history.Publish(state.Revision, events);
            }
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            throw MiniMilvusException.Corrupted($"{where}: {e.Message}", e);
        }
    }

    /// <summary>Throws Corrupted when the record that should lie at <paramref name="at"/> is known to have been durable.</summary>
    private static void RequireTornTail(string path, byte[] bytes, int at, long missing, long? end)
    {
        if (end is { } next)
        {
            throw MiniMilvusException.Corrupted(
                $"{path}: record {missing} at offset {at} is corrupt, and the next journal begins with {next}");
        }

        if (FindRecord(bytes, at, r => r.Durable >= missing) is { } proof)
        {
            throw MiniMilvusException.Corrupted(
                $"{path}: record {missing} at offset {at} is corrupt, and the record at offset {proof} shows that it was durable");
        }
    }

    private static int? FindRecord(byte[] bytes, int from, Func<JournalRecord, bool> matches)
    {
        var last = bytes.AsSpan().LastIndexOfAnyExcept((byte)0);
        for (var at = from; at <= last; at++)
        {
            if (MetaJournalFormat.TryRead(bytes.AsSpan(at)) is { } record && matches(record))
            {
                return at;
            }
        }

        return null;
    }

    private static async ValueTask<(MetaState State, long Generation)> ReadSnapshotAsync(
        IDisk disk, string folder, long[] snapshots, CancellationToken ct)
    {
        MiniMilvusException? newest = null;
        foreach (var generation in snapshots.Reverse())
        {
            var path = MetaFiles.Snapshot(folder, generation);
            int? laterVersion = null;
            try
            {
                var bytes = await MetaFiles.ReadAsync(disk, path, ct);
                laterVersion = MetaSnapshotFormat.LaterVersion(bytes);
                return (MetaSnapshotFormat.Decode(generation, bytes, path), generation);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                // The generation before is kept for this; its journals lead to the same state, or recovery says that they do not.
                RequireKnown(path, laterVersion);
                newest ??= e;
            }
        }

        throw newest!;
    }

    /// <summary>What a later release wrote is no damage that an older file could make good.</summary>
    private static void RequireKnown(string path, int? laterVersion)
    {
        if (laterVersion is { } version)
        {
            throw MiniMilvusException.Corrupted(
                $"{path}: expected version 1, found version {version}: a later release wrote this file; upgrade to open it");
        }
    }

    private static long[] Generations(IReadOnlyList<string> names, string prefix) =>
        [.. names.Select(n => MetaFiles.Generation(n, prefix)).OfType<long>().Order()];
}
