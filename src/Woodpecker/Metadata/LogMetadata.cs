using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>
/// Records each decision about a log with one compare-and-set: a new epoch or segment (W9), a segment's end (W4) and the truncation point.
/// After a lost reply, the retry recognizes its own write by the writer id. A conflict with another writer's record means that this writer
/// is fenced.
/// </summary>
internal sealed partial class LogMetadata(IMetaStore store, WoodpeckerOptions options, TimeProvider time, string writerId)
{
    /// <summary>The maximum number of operations in one metadata transaction.</summary>
    private const int OperationsMax = 128;

    private readonly Retry _retry = new(time, options.MetadataRetryDelay, options.MetadataRetryDelay, options.MetadataAttemptsMax);

    /// <summary>Shared by all writes of this engine, to the metadata or to a bucket.</summary>
    public SpaceWait Space { get; } = new(time);

    /// <summary>Called with the log's name when this process has decided the end of a segment.</summary>
    public Action<string>? SegmentEnded { get; set; }

    /// <summary>The position in a log that its consumers have recorded. Recovery must find every entry below it.</summary>
    public Func<string, LogPosition> Consumed { get; set; } = _ => LogPosition.Beginning;

    public async ValueTask<Versioned<LogRecord>?> FindLogAsync(string log, CancellationToken ct)
    {
        var key = LogKeys.Log(log);
        var entry = await store.GetAsync(key, ct);
        return entry is null ? null : new(RecordJson.ReadLog(key, entry.Value.Span), entry.ModRevision);
    }

    /// <summary>Whether the given segment was created by this process.</summary>
    public bool IsOwnSegment(LogSegmentRecord segment) => segment.WriterId == writerId;

    public async ValueTask<long> GetRevisionAsync(CancellationToken ct) => (await store.RangeAsync(LogKeys.Revision, ct)).Revision;

    /// <summary>
    /// Streams changes to log records in revision order; a null record means deletion. Errors are those of
    /// <see cref="IMetaStore.WatchAsync"/>.
    /// </summary>
    public async IAsyncEnumerable<(string Log, LogRecord? Record)> WatchLogsAsync(
        long fromRevision, [EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var batch in store.WatchAsync(LogKeys.Logs, fromRevision, ct))
        {
            foreach (var (isDelete, entry) in batch.Events)
            {
                if (LogKeys.NameOf(entry.Key) is { } name)
                {
                    yield return (name, isDelete ? null : RecordJson.ReadLog(entry.Key, entry.Value.Span));
                }
            }
        }
    }

    public async ValueTask<Versioned<LogRecord>> GetLogAsync(string log, CancellationToken ct) =>
        await FindLogAsync(log, ct) is { Record.Deleted: false } found
            ? found
            : throw MiniMilvusException.NotFound(ErrorReason.ChannelNotFound, $"log '{log}' does not exist");

    /// <summary>The truncation point if it is in this segment, otherwise 0.</summary>
    public async ValueTask<long> FirstNeededAsync(string log, LogSegmentRecord segment, CancellationToken ct) =>
        (await GetLogAsync(log, ct)).Record.TruncatedUntil is var until && until.Segment == segment.Number ? until.Entry : 0;

    public ValueTask<IReadOnlyList<string>> ListLogsAsync(CancellationToken ct) => ListLogsAsync(isDeleted: false, ct);

    /// <summary>Lists either the live logs or those marked as deleted.</summary>
    public async ValueTask<IReadOnlyList<string>> ListLogsAsync(bool isDeleted, CancellationToken ct)
    {
        var range = await store.RangeAsync(LogKeys.Logs, ct);
        var names = new List<string>();
        foreach (var entry in range.Entries)
        {
            if (LogKeys.NameOf(entry.Key) is { } name && RecordJson.ReadLog(entry.Key, entry.Value.Span).Deleted == isDeleted)
            {
                names.Add(name);
            }
        }

        names.Sort(StringComparer.Ordinal);
        return names;
    }

    public async ValueTask<Versioned<LogSegmentRecord>?> FindSegmentAsync(string log, long segment, CancellationToken ct)
    {
        var key = LogKeys.Segment(log, segment);
        var entry = await store.GetAsync(key, ct);
        return entry is null ? null : new(RecordJson.ReadSegment(key, entry.Value.Span), entry.ModRevision);
    }

    /// <summary>Every segment that still has a record, oldest first.</summary>
    public async ValueTask<ImmutableArray<Versioned<LogSegmentRecord>>> ListSegmentsAsync(string log, CancellationToken ct)
    {
        var range = await store.RangeAsync(LogKeys.Segments(log), ct);
        return [.. range.Entries
            .Select(e => new Versioned<LogSegmentRecord>(RecordJson.ReadSegment(e.Key, e.Value.Span), e.ModRevision))
            .OrderBy(v => v.Record.Number)];
    }

    public ValueTask<LogFrontier?> ReadFrontierAsync(string log, CancellationToken ct) =>
        RetryAsync($"lookup of log '{log}'", _ => LogFrontier.ReadAsync(store, log, ct), ct);

    /// <summary>Creates the log's record, or returns false if a log of that name exists.</summary>
    public ValueTask<bool> TryCreateLogAsync(string log, CancellationToken ct) => RetryAsync($"create of log '{log}'", async retry =>
    {
        while (true)
        {
            var counter = await ReadSegmentCounterAsync(ct);
            var record = new LogRecord(Epoch: 0, writerId, TruncatedSegment: counter.First, TruncatedEntry: 0, Deleted: false)
            {
                First = counter.First,
            };
            if ((await SendAsync(retry, [MetaCompare.IsAbsent(LogKeys.Log(log)), counter.Unchanged],
                [new MetaOperation.Put(LogKeys.Log(log), RecordJson.Write(record))], ct)).Succeeded)
            {
                return true;
            }

            if (await FindLogAsync(log, ct) is { } found)
            {
                // Succeed if this is our own write, whose reply was lost.
                return retry.HasWriteInDoubt && found.Record is { Epoch: 0, Deleted: false } && found.Record.WriterId == writerId;
            }
        }
    }, ct);

    /// <summary>Raises the epoch to <paramref name="term"/> (W9). Throws Fenced if it is already that high.</summary>
    public ValueTask<LogRecord> RaiseEpochAsync(string log, Term term, CancellationToken ct) =>
        RetryAsync($"open of log '{log}' in term {term}", async retry =>
        {
            while (true)
            {
                var current = await GetLogAsync(log, ct);
                if (current.Record.Epoch >= term.Value)
                {
                    return retry.HasWriteInDoubt && current.Record.Epoch == term.Value && current.Record.WriterId == writerId
                        ? current.Record // Our own write, whose reply was lost.
                        : throw FencedError(log, term, current.Record);
                }

                var raised = current.Record with { Epoch = term.Value, WriterId = writerId };
                if (await ReplaceLogAsync(log, current, raised, ct, retry))
                {
                    return raised;
                }
            }
        }, ct);

    /// <summary>Returns the log's current term, or null if another process owns the log or it is being deleted.</summary>
    public async ValueTask<Term?> FindOwnTermAsync(string log, CancellationToken ct) =>
        await FindLogAsync(log, ct) is { Record: { Deleted: false } record } && record.WriterId == writerId ? new Term(record.Epoch) : null;

    /// <summary>Returns the log's record. Throws Fenced unless this process still owns the log in the given term.</summary>
    public async ValueTask<Versioned<LogRecord>> RequireOwnedAsync(string log, Term term, CancellationToken ct)
    {
        var current = await GetLogAsync(log, ct);
        return current.Record.Epoch == term.Value && current.Record.WriterId == writerId
            ? current
            : throw FencedError(log, term, current.Record);
    }

    /// <summary>Checks ownership with retries, so that a brief metadata outage does not fail appends that are already durable.</summary>
    public async ValueTask RequireStillOwnedAsync(string log, Term term, CancellationToken ct) =>
        await RetryAsync($"lookup of the owner of log '{log}'", async _ => await RequireOwnedAsync(log, term, ct), ct);

    /// <param name="fencingToken">The <see cref="LogLockRecord.FencingToken"/>, if the log is fenced by a lock.</param>
    /// <param name="replicas">The replica set, if the segment is written to log stores.</param>
    public ValueTask<bool> CreateSegmentAsync(string log, Term term, long segment, long? fencingToken, string? replicas,
        DateTimeOffset? budgetFullAt, CancellationToken ct, Func<bool>? isOpen = null) =>
        RetryAsync($"create of log segment {log}/{segment}", async _ =>
        {
            var record = new LogSegmentRecord(segment, LogSegmentState.Active, LastEntry: -1, term.Value, writerId)
            {
                FencingToken = fencingToken,
                Replicas = replicas,
                BudgetFullAt = budgetFullAt,
                Version = replicas is null ? DurableRecord.DefaultVersion : RecordJson.VersionWithReplicas,
            };
            while (true)
            {
                var owned = await RequireOwnedAsync(log, term, ct);
                var key = LogKeys.Segment(log, segment);
                var result = await store.TransactAsync(
                    [new MetaCompare.ModRevision(LogKeys.Log(log), owned.ModRevision), MetaCompare.IsAbsent(key)],
                    [new MetaOperation.Put(key, RecordJson.Write(record))],
                    ct);
                if (result.Succeeded)
                {
                    return true;
                }

                if (await FindSegmentAsync(log, segment, ct) is { } found)
                {
                    return found.Record == record
                        ? true
                        : throw MiniMilvusException.Fenced($"log '{log}': segment {segment} was created by writer "
                            + $"'{found.Record.WriterId}' in term {found.Record.Epoch}; expected to create it in term {term}");
                }
            }
        }, ct, isOpen);

    /// <summary>Permanently fixes the segment's length at <paramref name="entries"/> entries (W4).</summary>
    public ValueTask<bool> CompleteSegmentAsync(
        string log, Term term, long segment, long entries, CancellationToken ct, Func<bool>? isOpen = null) =>
        RetryAsync($"completion of log segment {log}/{segment}", async retry =>
        {
            var hasSentWrite = retry.HasWriteInDoubt;
            while (true)
            {
                var owned = await RequireOwnedAsync(log, term, ct);
                var current = await FindSegmentAsync(log, segment, ct)
                    ?? throw MiniMilvusException.Corrupted($"log '{log}': segment {segment} has no metadata; expected it to be active");
                if (current.Record.State != LogSegmentState.Active)
                {
                    return hasSentWrite && current.Record.LastEntry == entries - 1
                        ? NotifySegmentEnded(log)
                        : throw MiniMilvusException.Fenced($"log '{log}': segment {segment} is {current.Record.State} with last entry "
                            + $"{current.Record.LastEntry}; expected to complete it with {entries - 1}");
                }

                var completed = current.Record with { State = LogSegmentState.Completed, LastEntry = entries - 1 };
                hasSentWrite = true;
                var result = await SendAsync(
                    retry,
                    [new MetaCompare.ModRevision(LogKeys.Log(log), owned.ModRevision),
                        new MetaCompare.ModRevision(LogKeys.Segment(log, segment), current.ModRevision)],
                    [new MetaOperation.Put(LogKeys.Segment(log, segment), RecordJson.Write(completed))],
                    ct);
                if (result.Succeeded)
                {
                    return NotifySegmentEnded(log);
                }

                // Retry: a truncation changed the log record, or our own earlier write was applied late.
            }
        }, ct, isOpen);

    /// <summary>
    /// Moves a segment from Completed to Sealed (W8). The sealed (compacted) copy must be complete and durable. Returns the segment's
    /// resulting record, which a concurrent update may have written, or null if the record was removed. Throws Fenced if the log has a new
    /// epoch; other changes to the log record cause a retry.
    /// </summary>
    public ValueTask<LogSegmentRecord?> SealSegmentAsync(string log, Term term, long segment, string sealedAs, CancellationToken ct) =>
        RetryAsync($"seal of log segment {log}/{segment}", async _ =>
        {
            while (true)
            {
                var owned = await RequireOwnedAsync(log, term, ct);
                if (await FindSegmentAsync(log, segment, ct) is not { } current)
                {
                    return null;
                }

                if (current.Record.State != LogSegmentState.Completed)
                {
                    return current.Record; // This includes an earlier attempt of ours that succeeded but whose reply was lost.
                }

                var next = current.Record with { State = LogSegmentState.Sealed, SealedAs = sealedAs };
                var result = await store.TransactAsync(
                    [new MetaCompare.ModRevision(LogKeys.Log(log), owned.ModRevision),
                        new MetaCompare.ModRevision(LogKeys.Segment(log, segment), current.ModRevision)],
                    [new MetaOperation.Put(LogKeys.Segment(log, segment), RecordJson.Write(next))],
                    ct);
                if (result.Succeeded)
                {
                    return next;
                }
            }
        }, ct);

    /// <summary>Records that the segment's original blocks have been deleted. Does nothing unless the segment is Sealed.</summary>
    public ValueTask<bool> MarkSweptAsync(string log, long segment, CancellationToken ct) =>
        RetryAsync($"sweep of log segment {log}/{segment}", async _ =>
        {
            while (await FindSegmentAsync(log, segment, ct) is { Record: { State: LogSegmentState.Sealed, IsSwept: false } } current)
            {
                var key = LogKeys.Segment(log, segment);
                var swept = new MetaOperation.Put(key, RecordJson.Write(current.Record with { IsSwept = true }));
                if ((await store.TransactAsync([new MetaCompare.ModRevision(key, current.ModRevision)], [swept], ct)).Succeeded)
                {
                    break;
                }
            }

            return true;
        }, ct);

    /// <summary>Advances the truncation point and returns its resulting value. The truncation point never moves back.</summary>
    public ValueTask<LogPosition> RaiseTruncationAsync(string log, LogPosition until, Term? owner, CancellationToken ct) =>
        RetryAsync($"truncation of log '{log}'", async _ =>
        {
            while (true)
            {
                var current = owner is { } term ? await RequireOwnedAsync(log, term, ct) : await GetLogAsync(log, ct);
                if (current.Record.TruncatedUntil >= until)
                {
                    return current.Record.TruncatedUntil;
                }

                if (await ReplaceLogAsync(log, current, current.Record.WithTruncatedUntil(until), ct))
                {
                    return until;
                }
            }
        }, ct);

    /// <summary>Marks a finished segment as truncated. Repeated calls keep the first timestamp.</summary>
    public ValueTask<LogSegmentRecord?> MarkTruncatedAsync(string log, long segment, CancellationToken ct) =>
        RetryAsync($"truncation of log segment {log}/{segment}", async _ =>
        {
            while (true)
            {
                var current = await FindSegmentAsync(log, segment, ct);
                if (current is null
                    or { Record: { State: LogSegmentState.Truncated, TruncatedAt: not null } or { State: LogSegmentState.Active } })
                {
                    return current?.Record;
                }

                var key = LogKeys.Segment(log, segment);
                var marked = current.Value.Record with { State = LogSegmentState.Truncated, TruncatedAt = time.GetUtcNow() };
                if ((await store.TransactAsync([new MetaCompare.ModRevision(key, current.Value.ModRevision)],
                    [new MetaOperation.Put(key, RecordJson.Write(marked))], ct)).Succeeded)
                {
                    return marked;
                }
            }
        }, ct);

    /// <summary>The last step of garbage collection: removes a segment's record, but only if it is Truncated (W8).</summary>
    public ValueTask<bool> RemoveTruncatedAsync(string log, long segment, CancellationToken ct) =>
        RetryAsync($"removal of log segment {log}/{segment}", async _ =>
        {
            while (await FindSegmentAsync(log, segment, ct) is { Record.State: LogSegmentState.Truncated } current)
            {
                var key = LogKeys.Segment(log, segment);
                if ((await store.TransactAsync(
                    [new MetaCompare.ModRevision(key, current.ModRevision)], [new MetaOperation.Delete(key)], ct)).Succeeded)
                {
                    break;
                }
            }

            return true;
        }, ct);

    private bool NotifySegmentEnded(string log)
    {
        SegmentEnded?.Invoke(log);
        return true;
    }

    private async ValueTask<bool> ReplaceLogAsync(
        string log, Versioned<LogRecord> current, LogRecord next, CancellationToken ct, RetryState? retry = null)
    {
        var key = LogKeys.Log(log);
        return (await SendAsync(retry, [new MetaCompare.ModRevision(key, current.ModRevision)],
            [new MetaOperation.Put(key, RecordJson.Write(next))], ct)).Succeeded;
    }

    public static MiniMilvusException FencedError(string log, Term term, LogRecord? found) => MiniMilvusException.Fenced(
        found is null or { Deleted: true }
            ? $"log '{log}' is being deleted"
            : $"log '{log}': expected epoch {term} to be ours, found epoch {found.Epoch} of writer '{found.WriterId}'");

    /// <summary>
    /// Sends a transaction. If the call throws, the write stays marked as in doubt, so that the next attempt checks whether it was applied.
    /// </summary>
    private async ValueTask<MetaTransactionResult> SendAsync(
        RetryState? retry, ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
    {
        var hadWriteInDoubt = retry?.HasWriteInDoubt ?? false;
        if (retry is not null)
        {
            retry.HasWriteInDoubt = true;
        }

        var result = await store.TransactAsync(compares, operations, ct);
        if (retry is not null)
        {
            retry.HasWriteInDoubt = hadWriteInDoubt;
        }

        return result;
    }

    /// <summary>Retries a step a bounded number of times. The step must recognize its own earlier success.</summary>
    /// <param name="isOpen">Given by a running writer. While it holds, the step waits for space in a full store (Q8).</param>
    private async ValueTask<T> RetryAsync<T>(
        string description, Func<RetryState, ValueTask<T>> step, CancellationToken ct, Func<bool>? isOpen = null)
    {
        var retry = new RetryState();
        try
        {
            return await _retry.RunAsync(description,
                _ => isOpen is null || !options.WaitsForSpace ? step(retry) : Space.RunAsync(() => step(retry), isOpen, ct), ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable && e.Reason != ErrorReason.DiskFull)
        {
            throw MiniMilvusException.Unavailable(
                $"{description}: the metadata store did not respond in {options.MetadataAttemptsMax} attempts: {e.Message}", e);
        }
    }

    private sealed class RetryState
    {
        /// <summary>Whether an earlier attempt sent a write and got no reply, so it may have been applied.</summary>
        public bool HasWriteInDoubt { get; set; }
    }
}
