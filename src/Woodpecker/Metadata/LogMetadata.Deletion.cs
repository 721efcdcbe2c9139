using System.Collections.Immutable;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>
/// Log deletion. Several processes may run it concurrently, and one may stall until the name is reused. Segment numbers are therefore never
/// reused under a name, and every step compares the revision of the deleted log's record.
/// </summary>
internal sealed partial class LogMetadata
{
    /// <summary>Marks a log as deleted and raises its epoch above every term. Returns false if it does not exist.</summary>
    public ValueTask<bool> MarkDeletedAsync(string log, CancellationToken ct) => RetryAsync($"delete of log '{log}'", async _ =>
    {
        while (await FindLogAsync(log, ct) is { } current)
        {
            if (current.Record.Deleted
                || await ReplaceLogAsync(log, current, current.Record with { Deleted = true, Epoch = long.MaxValue }, ct))
            {
                return true;
            }
        }

        return false;
    }, ct);

    /// <summary>Prevents reuse of a deleted log's segment numbers. Returns null if its deletion has already finished.</summary>
    public ValueTask<DeletedLog?> RetireAsync(string log, CancellationToken ct) =>
        RetryAsync<DeletedLog?>($"delete of log '{log}'", async _ =>
        {
            while (await FindLogAsync(log, ct) is { Record: { Deleted: true } record, ModRevision: var revision })
            {
                // Order matters: a concurrent deleter raises the next segment number before it removes segment records.
                var segments = await ListSegmentsAsync(log, ct);
                var numbers = await FindNumbersAsync(ct);
                var end = Math.Max(
                    numbers.First, Math.Max(record.TruncatedSegment, segments.Length > 0 ? segments[^1].Record.Number + 1 : 0));
                var isSameLog = end == numbers.First
                    ? (await FindLogAsync(log, ct))?.ModRevision == revision // The reads above saw the same log.
                    : (await store.TransactAsync([Is(log, revision), numbers.Unchanged],
                        [new MetaOperation.Put(LogKeys.Numbers, SegmentNumberJson.Write(new SegmentNumberRecord(end)))], ct)).Succeeded;
                if (isSameLog)
                {
                    return new DeletedLog(log, record.First, end, revision);
                }
            }

            return null;
        }, ct);

    /// <summary>Fences the lock holder of a deleted log.</summary>
    public ValueTask<bool> RemoveLockAsync(DeletedLog log, CancellationToken ct) =>
        RemoveAsync(log, [new MetaOperation.Delete(LogKeys.Lock(log.Name))], ct);

    /// <summary>Removes the segment records, the reader leases and finally the log record.</summary>
    public async ValueTask RemoveAsync(DeletedLog log, CancellationToken ct)
    {
        var entries = (await store.RangeAsync(LogKeys.Segments(log.Name), ct)).Entries
            .AddRange((await store.RangeAsync(LogKeys.Readers(log.Name), ct)).Entries);
        foreach (var batch in entries.Select(e => e.Key).Append(LogKeys.Log(log.Name)).Chunk(OperationsMax))
        {
            if (!await RemoveAsync(log, [.. batch.Select(key => (MetaOperation)new MetaOperation.Delete(key))], ct))
            {
                return;
            }
        }
    }

    /// <summary>False when the log is gone.</summary>
    private ValueTask<bool> RemoveAsync(DeletedLog log, ImmutableArray<MetaOperation> operations, CancellationToken ct) =>
        RetryAsync($"delete of log '{log.Name}'",
            async _ => (await store.TransactAsync([Is(log.Name, log.ModRevision)], operations, ct)).Succeeded, ct);

    private async ValueTask<(long First, MetaCompare Unchanged)> FindNumbersAsync(CancellationToken ct) =>
        await store.GetAsync(LogKeys.Numbers, ct) is { } entry
            ? (SegmentNumberJson.Read(entry.Key, entry.Value.Span).First, new MetaCompare.ModRevision(LogKeys.Numbers, entry.ModRevision))
            : (0, MetaCompare.IsAbsent(LogKeys.Numbers));

    private static MetaCompare Is(string log, long revision) => new MetaCompare.ModRevision(LogKeys.Log(log), revision);
}
