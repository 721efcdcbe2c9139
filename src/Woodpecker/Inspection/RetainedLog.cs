using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using static MiniMilvus.Woodpecker.Inspection.BlockInspection;

namespace MiniMilvus.Woodpecker.Inspection;

// A server needs the entries from the truncation point to the end of each segment, and nothing else:
//
//   segment 3   [ok] [damaged] [ok] | [ok] [damaged] [ok] | [damaged]
//                     Unneeded      |       Lost          |  Unneeded
//                            truncation point        recorded end (W4)
//
// An active segment ends where its recovery would end it (W16). The simulation checks that a server agrees with all of this (D9).

/// <summary>
/// Decides which entries of a stored log are needed, and whether they can be read. Backup, verification, repair and move all read through
/// it. It may run beside the log's writer. Throws Unavailable unless it can tell damage from an outage (W11).
/// </summary>
internal static class RetainedLog
{
    /// <summary>The stretches that concern a reader from this position on. Segments without a record are not part of the log.</summary>
    public static async IAsyncEnumerable<LogStretch> ReadAsync(
        LogInspector logs, LogInspection log, LogPosition from, [EnumeratorCancellation] CancellationToken ct)
    {
        log = log with { Segments = [.. log.Segments.Where(s => s.State is not null && s.Number >= from.Segment && !log.IsDeleted)] };
        var next = from;
        foreach (var segment in log.Segments)
        {
            if (segment.Number > next.Segment && next != log.TruncatedUntil)
            {
                yield return next < log.TruncatedUntil
                    ? new(StretchKind.Unneeded, next, 1, [])
                    : new(StretchKind.Lost, next, 1, [Missing(log.Name, next, "expected a record of the segment, found none")]);
            }

            next = new(segment.Number + 1, 0);
            if (segment.End <= from || segment.End?.Entry == 0)
            {
                continue;
            }

            await foreach (var stretch in ReadAsync(logs, log, segment, payloads: true, ct))
            {
                if (stretch.End > from || stretch.IsOpenEnded || stretch.Kind == StretchKind.Malformed)
                {
                    yield return stretch;
                }
            }
        }

        if (log.Segments.Count == 0 && from < log.TruncatedUntil)
        {
            yield return new(StretchKind.Unneeded, from, 1, []);
        }
    }

    /// <summary>
    /// All stretches of one segment, in order and without holes. A run of damaged blocks is judged when the next valid block, or the end of
    /// the scan (null), shows how far it reaches. If a sealed copy replaces the segment meanwhile, the scan continues in that copy.
    /// </summary>
    public static async IAsyncEnumerable<LogStretch> ReadAsync(
        LogInspector logs, LogInspection log, SegmentInspection segment, bool payloads, [EnumeratorCancellation] CancellationToken ct)
    {
        var (next, damaged) = (new LogPosition(segment.Number, 0), new List<BlockInspection>());
        var confirmed = log.Confirmed.Segment == segment.Number ? log.Confirmed : next;
        for (var isReplaced = true; isReplaced; damaged.Clear())
        {
            // Recovery discards the blocks that a log's lock does not confirm.
            var end = segment.End ?? (log.LockTerm is not null && segment is { State: not null, Replicas: null } ? confirmed : null);
            var (delivered, hasFooter) = (next, false);
            isReplaced = false;
            await foreach (var block in logs.ScanAsync(log, segment, end ?? confirmed, payloads, ct).Append(null))
            {
                if (block?.Verdict == BlockVerdict.Damaged)
                {
                    damaged.Add(block);
                    hasFooter |= block.IsFooter;
                    continue;
                }

                var isIntact = block?.Verdict == BlockVerdict.Intact;
                var until = isIntact ? block!.First : end ?? damaged.Select(b => b.End).Append(confirmed).Max();
                until = new[] { LogPosition.Min(until, end ?? until), next }.Max();
                var isOpen = !isIntact && end is null && !hasFooter;
                var isMissing = damaged.Count > 0 ? damaged.Exists(b => b.Header.IsEmpty) : until > next || (isOpen && block is null);
                if (isMissing)
                {
                    // Log compaction or garbage collection may have removed what is missing, or the rest of an active segment.
                    (log, var now) = await logs.RefreshAsync(log, segment, ct);
                    if (now is not null && now.SealedAs != segment.SealedAs)
                    {
                        (segment, isReplaced) = (now, true);
                        break;
                    }

                    if (now is null || now.End <= log.TruncatedUntil)
                    {
                        end = now?.End ?? end;
                        yield return new(StretchKind.Unneeded, next, end?.Entry - next.Entry ?? 1, []) { IsOpenEnded = end is null };
                        yield break;
                    }
                }

                if (until > next || damaged.Count > 0)
                {
                    BlockInspection[] found = damaged.Count > 0 ? [.. damaged] : [logs.DescribeAbsence(log, segment, next, until)];
                    var gap = Judge(log, end, next, until, isOpen && (found[^1].EntryCount == 0 || until > found[^1].End), found);
                    damaged.Clear();
                    next = gap.End;
                    yield return gap;
                }

                if (block is null || (isIntact && block.EntryCount > 0 && block.End <= delivered))
                {
                    continue;
                }

                hasFooter |= block.IsFooter;
                var count = isIntact ? Math.Max(0, LogPosition.Min(block.End, end ?? LogPosition.Max).Entry - next.Entry) : 0;
                var stretch = new LogStretch(isIntact ? StretchKind.Readable : StretchKind.Unneeded, next, count, [block]);
                next = stretch.End;
                yield return stretch;
                if (count > 0 && block.End > next && next > log.TruncatedUntil)
                {
                    yield return new(StretchKind.Malformed, next, 0, [Missing(log.Name, next, $"its end {next} is within a block")]);
                }
            }
        }
    }

    private static LogStretch Judge(
        LogInspection log, LogPosition? end, LogPosition first, LogPosition until, bool isOpenEnded, BlockInspection[] blocks)
    {
        var mayBeFooter = blocks is [{ EntryCount: 0, Header.IsEmpty: false }] or [.., { IsFooter: true }];
        var kind = log.IsDeleted || end <= log.TruncatedUntil || first.Segment < log.TruncatedUntil?.Segment ? StretchKind.Unneeded
            : isOpenEnded ? StretchKind.Lost
            : until > first ? until <= log.TruncatedUntil ? StretchKind.Unneeded : StretchKind.Lost
            : first >= end && !mayBeFooter ? StretchKind.Unneeded
            : StretchKind.Malformed;
        return new(kind, first, Math.Max(until.Entry - first.Entry, isOpenEnded ? 1 : 0), blocks) { IsOpenEnded = isOpenEnded };
    }
}
