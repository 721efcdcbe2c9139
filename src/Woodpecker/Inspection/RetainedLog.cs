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
//
// For each block of a segment:
//   1. If it is damaged, set it aside. Only the next undamaged block, or the end of the scan, shows how many entries the damage covers.
//   2. If stored data is absent before it, read the metadata again, because the log may have changed during the scan.
//      If the segment now has another sealed copy, continue in that copy. If it has been truncated, its rest is Unneeded.
//   3. Judge the gap before the block, if there is one.
//   4. Return the block's entries, up to the end of the segment.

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
                yield return JudgeMissingRecord(log, next);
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

    /// <summary>All stretches of one segment, in order and without holes.</summary>
    public static async IAsyncEnumerable<LogStretch> ReadAsync(
        LogInspector logs, LogInspection log, SegmentInspection segment, bool payloads, [EnumeratorCancellation] CancellationToken ct)
    {
        var builder = new StretchBuilder(logs, log, segment, new LogPosition(segment.Number, 0));
        var needsScan = true;
        while (needsScan)
        {
            needsScan = false;
            await foreach (var block in logs.ScanAsync(log, segment, builder.ConfirmedUntil, payloads, ct).Append(null))
            {
                if (block?.Verdict == BlockVerdict.Damaged)
                {
                    builder.SetAside(block);
                    continue;
                }

                if (builder.IsDataAbsentBefore(block))
                {
                    (log, var current) = await logs.RefreshAsync(log, segment, ct);
                    if (current is not null && current.SealedAs != segment.SealedAs)
                    {
                        segment = current;
                        builder = new StretchBuilder(logs, log, segment, builder.Next);
                        needsScan = true;
                        break;
                    }

                    if (current is null || current.End <= log.TruncatedUntil)
                    {
                        yield return builder.TruncatedRest(current?.End);
                        yield break;
                    }
                }

                foreach (var stretch in builder.Advance(log, block))
                {
                    yield return stretch;
                }
            }
        }
    }

    private static LogStretch JudgeMissingRecord(LogInspection log, LogPosition at)
    {
        if (at < log.TruncatedUntil)
        {
            return new(StretchKind.Unneeded, at, 1, []);
        }

        return new(StretchKind.Lost, at, 1, [Missing(log.Name, at, "expected a record of the segment, found none")]);
    }

    /// <summary>
    /// Turns the blocks of one scan into stretches. A null block stands for the end of the scan. The log is passed to each step that needs
    /// its truncation point, which may advance during the scan.
    /// </summary>
    private sealed class StretchBuilder
    {
        private readonly LogInspector _logs;
        private readonly SegmentInspection _segment;
        private readonly LogPosition _confirmed;

        /// <summary>Null if nothing records where the segment ends.</summary>
        private readonly LogPosition? _end;

        /// <summary>A scan of an earlier copy has already covered the entries below this position.</summary>
        private readonly LogPosition _start;

        private readonly List<BlockInspection> _damaged = [];
        private bool _hasFooter;

        public StretchBuilder(LogInspector logs, LogInspection log, SegmentInspection segment, LogPosition start)
        {
            _logs = logs;
            _segment = segment;
            _start = start;
            Next = start;
            _confirmed = log.Confirmed.Segment == segment.Number ? log.Confirmed : new LogPosition(segment.Number, 0);
            _end = segment.End;
            if (_end is null && log.LockTerm is not null && segment is { State: not null, Replicas: null })
            {
                // Recovery discards the blocks that a log's lock does not confirm.
                _end = _confirmed;
            }
        }

        /// <summary>Where the next stretch begins.</summary>
        public LogPosition Next { get; private set; }

        /// <summary>An invalid block below this position is damage, not a torn tail (W16).</summary>
        public LogPosition ConfirmedUntil => _end ?? _confirmed;

        public void SetAside(BlockInspection damaged)
        {
            _damaged.Add(damaged);
            _hasFooter |= damaged.IsFooter;
        }

        /// <summary>Whether log compaction or garbage collection may have removed blocks, or the rest of an active segment.</summary>
        public bool IsDataAbsentBefore(BlockInspection? block)
        {
            if (_damaged.Count > 0)
            {
                return _damaged.Exists(b => b.Header.IsEmpty);
            }

            return GapEndBefore(block) > Next || (block is null && IsEndUnknown);
        }

        /// <param name="recordedEnd">The segment's end in the current metadata, if it has one.</param>
        public LogStretch TruncatedRest(LogPosition? recordedEnd)
        {
            if ((recordedEnd ?? _end) is { } end)
            {
                return new(StretchKind.Unneeded, Next, end.Entry - Next.Entry, []);
            }

            return new(StretchKind.Unneeded, Next, 1, []) { IsOpenEnded = true };
        }

        /// <summary>Returns the gap before a block that is intact or a torn tail, and then the block itself.</summary>
        public IEnumerable<LogStretch> Advance(LogInspection log, BlockInspection? block)
        {
            if (TakeGapBefore(log, block) is { } gap)
            {
                yield return gap;
            }

            if (block is null || IsCoveredByEarlierScan(block))
            {
                yield break;
            }

            _hasFooter |= block.IsFooter;
            if (block.Verdict != BlockVerdict.Intact)
            {
                yield return new(StretchKind.Unneeded, Next, 0, [block]);
                yield break;
            }

            var count = Math.Max(0, LimitToEnd(block.End).Entry - Next.Entry);
            var readable = new LogStretch(StretchKind.Readable, Next, count, [block]);
            Next = readable.End;
            yield return readable;
            if (count > 0 && block.End > Next && Next > log.TruncatedUntil)
            {
                yield return new(StretchKind.Malformed, Next, 0, [Missing(log.Name, Next, $"its end {Next} is within a block")]);
            }
        }

        private bool IsEndUnknown => _end is null && !_hasFooter;

        private LogStretch? TakeGapBefore(LogInspection log, BlockInspection? block)
        {
            var until = GapEndBefore(block);
            if (until == Next && _damaged.Count == 0)
            {
                return null;
            }

            BlockInspection[] blocks = _damaged.Count > 0 ? [.. _damaged] : [_logs.DescribeAbsence(log, _segment, Next, until)];
            _damaged.Clear();

            // At the tail of a segment without a known end, only the header of the last damaged block can show where the gap ends.
            var headerShowsEnd = blocks[^1].EntryCount != 0 && blocks[^1].End >= until;
            var isOpenEnded = block?.Verdict != BlockVerdict.Intact && IsEndUnknown && !headerShowsEnd;
            var count = Math.Max(until.Entry - Next.Entry, isOpenEnded ? 1 : 0);
            var gap = new LogStretch(JudgeGap(log, until, isOpenEnded, blocks), Next, count, blocks) { IsOpenEnded = isOpenEnded };
            Next = gap.End;
            return gap;
        }

        /// <summary>Equal to <see cref="Next"/> if no entry is missing.</summary>
        private LogPosition GapEndBefore(BlockInspection? block)
        {
            LogPosition until;
            if (block?.Verdict == BlockVerdict.Intact)
            {
                until = LimitToEnd(block.First);
            }
            else
            {
                // No intact block follows, so the gap covers all entries that are known to have existed.
                until = _end ?? _damaged.Select(b => b.End).Append(_confirmed).Max();
            }

            return until > Next ? until : Next;
        }

        private StretchKind JudgeGap(LogInspection log, LogPosition until, bool isOpenEnded, BlockInspection[] blocks)
        {
            var isSegmentTruncated = _end <= log.TruncatedUntil || Next.Segment < log.TruncatedUntil?.Segment;
            if (log.IsDeleted || isSegmentTruncated)
            {
                return StretchKind.Unneeded;
            }

            if (isOpenEnded)
            {
                return StretchKind.Lost;
            }

            if (until > Next)
            {
                return until <= log.TruncatedUntil ? StretchKind.Unneeded : StretchKind.Lost;
            }

            // The damage covers no entry. Beyond the end of the segment, a server reads only the footer.
            var mayBeFooter = blocks is [{ EntryCount: 0, Header.IsEmpty: false }] or [.., { IsFooter: true }];
            return Next >= _end && !mayBeFooter ? StretchKind.Unneeded : StretchKind.Malformed;
        }

        private bool IsCoveredByEarlierScan(BlockInspection block) =>
            block.Verdict == BlockVerdict.Intact && block.EntryCount > 0 && block.End <= _start;

        private LogPosition LimitToEnd(LogPosition position) => LogPosition.Min(position, _end ?? LogPosition.Max);
    }
}
