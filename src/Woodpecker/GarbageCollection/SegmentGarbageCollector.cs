using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>A truncated segment that is still kept.</summary>
internal readonly record struct KeptSegment(long Number, DateTimeOffset TruncatedAt, long Bytes);

/// <param name="Left">Truncated segments that stay for now, oldest first.</param>
/// <param name="DueIn">The delay until the next pass; null if no work remains.</param>
/// <param name="Collected">The truncated segment that was deleted.</param>
/// <param name="Bytes">The size of the deleted segment or orphan.</param>
internal sealed record GcResult(IReadOnlyList<KeptSegment> Left, TimeSpan? DueIn, long? Collected, long Bytes, bool IsOrphan)
{
    public bool IsProductive => Collected is not null || IsOrphan;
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
    /// Marks the segments that are entirely below the truncation point, except the newest, which preserves the numbering.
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

    /// <summary>Deletes at most one orphan or truncated segment. The caller must hold the log's gate.</summary>
    /// <param name="known">Segment sizes cached from earlier passes.</param>
    /// <param name="sweeps">Whether to scan for orphans too.</param>
    public async ValueTask<GcResult> CollectAsync(string log, IReadOnlyDictionary<long, long> known, bool sweeps, CancellationToken ct)
    {
        var truncated = (await metadata.GetLogAsync(log, ct)).Record.TruncatedUntil;
        var segments = await metadata.ListSegmentsAsync(log, ct);
        var marked = await MarkAsync(log, truncated, segments, ct);
        if (sweeps && await FindOrphanAsync(log, truncated, segments, ct) is { } orphan)
        {
            var lost = await backend.MeasureSegmentAsync(log, orphan, ct);
            await backend.DeleteSegmentAsync(log, orphan, ct);
            return new(await KeptAsync(log, marked, known, ct), TimeSpan.Zero, null, lost, IsOrphan: true);
        }

        if (marked.IsEmpty)
        {
            _ages.Forget(log);
            return new([], null, null, 0, false);
        }

        // Check readers after reading the truncation point: a reader missed here has seen a point at least as high.
        var oldest = marked[0];
        var dueIn = options.RetentionTime - _ages.OfOldest(log, marked);
        if (dueIn > TimeSpan.Zero || await oldestReader(log, ct) <= oldest.Number)
        {
            return new(
                await KeptAsync(log, marked, known, ct), dueIn > TimeSpan.Zero ? dueIn : options.CollectionRetryInterval, null, 0, false);
        }

        var bytes = known.TryGetValue(oldest.Number, out var measured)
            ? measured
            : await backend.MeasureSegmentAsync(log, oldest.Number, ct);
        await backend.DeleteSegmentAsync(log, oldest.Number, ct);
        await metadata.RemoveTruncatedAsync(log, oldest.Number, ct);
        return new(await KeptAsync(log, marked.RemoveAt(0), known, ct), TimeSpan.Zero, oldest.Number, bytes, false);
    }

    /// <summary>
    /// Finds data that is provably garbage: records are listed before data, only collection removes them, and segment numbers are never
    /// reused. A missing record above the truncation point means lost metadata, so that data is kept (W11).
    /// </summary>
    private async ValueTask<long?> FindOrphanAsync(
        string log, LogPosition truncated, ImmutableArray<Versioned<LogSegmentRecord>> segments, CancellationToken ct)
    {
        var below = segments.IsEmpty ? 0 : Math.Min(truncated.Segment, segments[0].Record.Number);
        return below == 0 ? null : (await backend.ListSegmentsAsync(log, below, ct)).Cast<long?>().FirstOrDefault();
    }

    private async ValueTask<IReadOnlyList<KeptSegment>> KeptAsync(
        string log, ImmutableArray<LogSegmentRecord> marked, IReadOnlyDictionary<long, long> known, CancellationToken ct)
    {
        var kept = new List<KeptSegment>(marked.Length);
        foreach (var segment in marked)
        {
            kept.Add(
                new(segment.Number, segment.TruncatedAt!.Value,
                    known.TryGetValue(segment.Number, out var bytes) ? bytes : await backend.MeasureSegmentAsync(log, segment.Number, ct)));
        }

        return kept;
    }
}
