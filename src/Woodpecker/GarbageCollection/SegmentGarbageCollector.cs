using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>A truncated segment that has not been deleted yet.</summary>
internal readonly record struct RetainedSegment(long Number, DateTimeOffset TruncatedAt, long Bytes);

/// <summary>The result of one garbage collection pass over a log.</summary>
/// <param name="Remaining">Truncated segments that have not been deleted yet, oldest first.</param>
/// <param name="DueIn">The delay until the next pass; null if no work remains.</param>
/// <param name="Collected">The truncated segment that was deleted.</param>
/// <param name="Bytes">The size of the deleted segment or orphan.</param>
/// <param name="IsOrphan">Whether the pass deleted an orphan: segment data that has no metadata record.</param>
internal sealed record GcResult(IReadOnlyList<RetainedSegment> Remaining, TimeSpan? DueIn, long? Collected, long Bytes, bool IsOrphan)
{
    public bool HasDeletedData => Collected is not null || IsOrphan;
}

// Truncation only updates the metadata. A segment is deleted later, once it is entirely below the truncation point, below every live
// reader, and past the retention time (W12):
//
//   | segment 3 | segment 4 | segment 5 | segment 6 |
//     deletable    ^ reader     ^ truncation point

/// <summary>
/// Deletes truncated segments, oldest first. Data is deleted before its record, so a crash in between only repeats the step. Data without a
/// record (an orphan) is deleted only if it is below both the truncation point and every recorded segment.
/// </summary>
internal sealed class SegmentGarbageCollector(ILogBackend backend, LogMetadata metadata,
    Func<string, CancellationToken, ValueTask<long>> oldestReader, WoodpeckerOptions options, TimeProvider time)
{
    private readonly TruncationAges _ages = new(time);

    /// <summary>
    /// Marks the segments that are entirely below the truncation point as truncated. The newest segment is never marked, because its record
    /// determines the next segment number.
    /// </summary>
    public async ValueTask<ImmutableArray<LogSegmentRecord>> MarkAsync(
        string log, LogPosition truncated, ImmutableArray<Versioned<LogSegmentRecord>> segments, CancellationToken ct)
    {
        var marked = ImmutableArray.CreateBuilder<LogSegmentRecord>();
        foreach (var (segment, _) in segments.SkipLast(1))
        {
            if (segment.State == LogSegmentState.Active || segment.End > truncated)
            {
                break;
            }

            var record = segment is { State: LogSegmentState.Truncated, TruncatedAt: not null }
                ? segment
                : await metadata.MarkTruncatedAsync(log, segment.Number, ct);
            if (record is { State: LogSegmentState.Truncated })
            {
                marked.Add(record);
            }
        }

        return marked.ToImmutable();
    }

    /// <summary>Deletes at most one orphan or truncated segment. The caller must hold the log's lock.</summary>
    /// <param name="cachedSizes">Segment sizes cached from earlier passes.</param>
    /// <param name="scansForOrphans">Whether to scan for orphans too.</param>
    public async ValueTask<GcResult> CollectAsync(
        string log, IReadOnlyDictionary<long, long> cachedSizes, bool scansForOrphans, CancellationToken ct)
    {
        var truncated = (await metadata.GetLogAsync(log, ct)).Record.TruncatedUntil;
        var segments = await metadata.ListSegmentsAsync(log, ct);
        var marked = await MarkAsync(log, truncated, segments, ct);
        if (scansForOrphans && await FindOrphanAsync(log, truncated, segments, ct) is { } orphan)
        {
            var orphanBytes = await backend.GetSegmentSizeAsync(log, orphan, ct);
            await backend.DeleteSegmentAsync(log, orphan, ct);
            return new(await ListRetainedAsync(log, marked, cachedSizes, ct), TimeSpan.Zero, null, orphanBytes, IsOrphan: true);
        }

        if (marked.IsEmpty)
        {
            _ages.Forget(log);
            return new(Remaining: [], DueIn: null, Collected: null, Bytes: 0, IsOrphan: false);
        }

        // Check the readers only after reading the truncation point. A reader that registers too late for this check sees the same
        // truncation point or a later one, so it does not need the segment.
        var oldest = marked[0];
        var dueIn = options.RetentionTime - _ages.AgeOfOldest(log, marked);
        if (dueIn > TimeSpan.Zero || await oldestReader(log, ct) <= oldest.Number)
        {
            return new(
                await ListRetainedAsync(log, marked, cachedSizes, ct),
                dueIn > TimeSpan.Zero ? dueIn : options.CollectionRetryInterval, Collected: null, Bytes: 0, IsOrphan: false);
        }

        var bytes = cachedSizes.TryGetValue(oldest.Number, out var measured)
            ? measured
            : await backend.GetSegmentSizeAsync(log, oldest.Number, ct);
        await backend.DeleteSegmentAsync(log, oldest.Number, ct);
        await metadata.RemoveTruncatedAsync(log, oldest.Number, ct);
        return new(await ListRetainedAsync(log, marked.RemoveAt(0), cachedSizes, ct), TimeSpan.Zero, oldest.Number, bytes, IsOrphan: false);
    }

    /// <summary>
    /// Finds segment data below both the truncation point and the oldest metadata record. Such data is safe to delete: the records were
    /// listed before the data, only garbage collection removes records, and segment numbers are never reused. Above the truncation point, a
    /// missing record means that metadata was lost, so the data is kept (W11).
    /// </summary>
    private async ValueTask<long?> FindOrphanAsync(
        string log, LogPosition truncated, ImmutableArray<Versioned<LogSegmentRecord>> segments, CancellationToken ct)
    {
        var below = segments.IsEmpty ? 0 : Math.Min(truncated.Segment, segments[0].Record.Number);
        try
        {
            return below == 0 ? null : (await backend.ListSegmentsAsync(log, below, ct)).Cast<long?>().FirstOrDefault();
        }
        catch (MiniMilvusException e) when (e.IsRetriable && segments[0].Record.State == LogSegmentState.Truncated)
        {
            return null; // Delete markers can make this listing time out, which must not keep the truncated segments.
        }
    }

    private async ValueTask<IReadOnlyList<RetainedSegment>> ListRetainedAsync(
        string log, ImmutableArray<LogSegmentRecord> marked, IReadOnlyDictionary<long, long> cachedSizes, CancellationToken ct)
    {
        var retained = new List<RetainedSegment>(marked.Length);
        foreach (var segment in marked)
        {
            retained.Add(
                new(segment.Number, segment.TruncatedAt!.Value,
                    cachedSizes.TryGetValue(segment.Number, out var bytes)
                        ? bytes
                        : await backend.GetSegmentSizeAsync(log, segment.Number, ct)));
        }

        return retained;
    }
}
