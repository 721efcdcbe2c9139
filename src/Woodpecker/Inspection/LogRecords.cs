using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>The metadata records of one log. <paramref name="Problem"/> describes the first invalid one.</summary>
internal sealed record LogRecords(
    LogRecord? Log, IReadOnlyDictionary<long, LogSegmentRecord> Segments, LogLockRecord? Lock, string? Problem)
{
    /// <summary>Leases of remote readers.</summary>
    public IReadOnlyList<(string Process, long Segment)> Readers { get; private init; } = [];

    public static LogRecords Of(string log, MetaRange? snapshot)
    {
        LogRecord? record = null;
        LogLockRecord? lockRecord = null;
        string? problem = null;
        var segments = new Dictionary<long, LogSegmentRecord>();
        var readers = new List<(string Process, long Segment)>();
        var (logKey, segmentPrefix, readerPrefix) = (LogKeys.Log(log), LogKeys.Segments(log), LogKeys.Readers(log));
        foreach (var entry in snapshot?.Entries ?? [])
        {
            try
            {
                if (entry.Key == logKey)
                {
                    record = RecordJson.ReadLog(entry.Key, entry.Value.Span);
                }
                else if (entry.Key == LogKeys.Lock(log))
                {
                    lockRecord = LockJson.Read(entry.Key, entry.Value.Span);
                }
                else if (entry.Key.StartsWith(segmentPrefix, StringComparison.Ordinal))
                {
                    var segment = RecordJson.ReadSegment(entry.Key, entry.Value.Span);
                    segments[segment.Number] = segment;
                }
                else if (entry.Key.StartsWith(readerPrefix, StringComparison.Ordinal))
                {
                    readers.Add(
                        (Uri.UnescapeDataString(entry.Key[readerPrefix.Length..]), ReaderJson.Read(entry.Key, entry.Value.Span).Segment));
                }
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                problem ??= e.Message;
            }
        }

        problem ??= FindLockInconsistency(log, record, segments, lockRecord);
        return new LogRecords(record, segments, lockRecord, problem) { Readers = readers };
    }

    /// <summary>Detects a lock that is inconsistent with its log, as after a partial restore or a lost record.</summary>
    private static string? FindLockInconsistency(
        string log, LogRecord? record, Dictionary<long, LogSegmentRecord> segments, LogLockRecord? lockRecord) =>
        record is null or { Deleted: true } ? null
        : lockRecord is null && segments.Values.FirstOrDefault(s => s.FencingToken is not null) is { } locked
            ? $"metadata {LogKeys.Lock(log)}: expected a lock, because segment {locked.Number} uses one, found none"
        : lockRecord?.Epoch > record.Epoch
            ? $"metadata {LogKeys.Lock(log)}: expected a term up to {record.Epoch}, the log's epoch, found {lockRecord.Epoch}"
        : null;
}
