using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// Reads a lock-fenced segment. A fenced writer can still upload blocks, so only those covered by the lock record or the segment's decided
/// end are returned. A missing block in that range is corruption, never "not yet" (W16). The metadata is read at the start, on finding an
/// unconfirmed block, when the caller knows a higher confirmed position, and periodically while waiting.
/// </summary>
/// <param name="refreshInterval">The interval of the periodic metadata reads.</param>
internal sealed class LockedSegmentReader(ObjectSegmentReader objects, LogMetadata metadata, string log, LogSegmentRecord segment,
    TimeSpan refreshInterval, TimeProvider time) : ISegmentReader
{
    private LogPosition _known = segment.State == LogSegmentState.Active ? LogPosition.Beginning : segment.End;
    private bool _isEnded = segment.State != LogSegmentState.Active;
    private bool _isRefreshed = segment.State != LogSegmentState.Active;
    private BlockRead? _unconfirmedBlock;
    private LogPosition _confirmedElsewhere;
    private long _refreshedAt = time.GetTimestamp();

    public long BlockNumber => objects.BlockNumber;

    public long NextEntry => objects.NextEntry;

    public void SetConfirmed(LogPosition confirmed)
    {
        _confirmedElsewhere = confirmed;
        objects.SetConfirmed(confirmed);
    }

    public async ValueTask<BlockRead> NextAsync(long fromEntry, CancellationToken ct)
    {
        if (!_isRefreshed)
        {
            await RefreshAsync(ct);
            _isRefreshed = true;
        }

        while (true)
        {
            var next = new LogPosition(segment.Number, _unconfirmedBlock?.Header.FirstEntry ?? objects.NextEntry);
            if (_isEnded && next >= _known)
            {
                return new(
                    BlockReadKind.Footer, EncodedBlock.Footer(segment.Number, _known.Entry, segment.Epoch, _known), null, objects.Where());
            }

            var isNew = _unconfirmedBlock is null;
            var read = _unconfirmedBlock ?? await objects.NextAsync(fromEntry, ct);
            if (read.Kind is BlockReadKind.Block or BlockReadKind.Skipped && read.Header.End <= _known)
            {
                _unconfirmedBlock = null;
                return read with { Header = read.Header with { Confirmed = _known } };
            }

            if (read.Kind is BlockReadKind.Block or BlockReadKind.Skipped)
            {
                _unconfirmedBlock = read;
                if (await RefreshAsync(isNew || read.Header.First < _confirmedElsewhere, ct) && read.Header.End <= _known)
                {
                    continue;
                }

                return read.Header.FirstEntry < _known.Entry && _known.Segment == segment.Number
                    ? throw Damaged(read.Where, read.Header.FirstEntry, $"a block up to {read.Header.EndEntry} across it")
                    : new(BlockReadKind.NotYet, read.Header with { Confirmed = _known }, null, read.Where);
            }

            if (read.Kind == BlockReadKind.Footer)
            {
                return read; // The segment's writer puts its footer only after all blocks are confirmed.
            }

            next = new LogPosition(segment.Number, objects.NextEntry);
            if (next < _known && _known.Segment == segment.Number)
            {
                throw Damaged(read.Where, next.Entry, read.Kind == BlockReadKind.NotYet ? "no object" : "damaged bytes");
            }

            if (await RefreshAsync(next < _confirmedElsewhere, ct) && next < _known)
            {
                continue; // The block is now confirmed, so it must exist. Read it again.
            }

            return read with { Header = read.Header with { Confirmed = _known } };
        }
    }

    public async ValueTask<LogPosition> FindConfirmedAheadAsync(CancellationToken ct)
    {
        await RefreshAsync(ct);
        return _known;
    }

    public ValueTask DisposeAsync() => objects.DisposeAsync();

    /// <summary>Reads the metadata if there is evidence of progress or the interval has elapsed. Returns whether it did.</summary>
    private async ValueTask<bool> RefreshAsync(bool force, CancellationToken ct)
    {
        if (_isEnded || (!force && time.GetElapsedTime(_refreshedAt) < refreshInterval))
        {
            return false;
        }

        await RefreshAsync(ct);
        return true;
    }

    private async ValueTask RefreshAsync(CancellationToken ct)
    {
        if (_isEnded)
        {
            return;
        }

        _refreshedAt = time.GetTimestamp();
        var lockRecord = (await metadata.FindLockAsync(log, ct))?.Record;
        if (lockRecord is not null && lockRecord.Segment == segment.Number)
        {
            _known = lockRecord.Confirmed > _known ? lockRecord.Confirmed : _known;
        }

        // The segment may have ended even if the lock has not moved on to a later one yet (W15).
        if (await metadata.FindSegmentAsync(log, segment.Number, ct) is { Record.State: not LogSegmentState.Active } decided)
        {
            (_known, _isEnded) = (decided.Record.End, true);
        }
    }

    private MiniMilvusException Damaged(string where, long entry, string found) => MiniMilvusException.Corrupted(
        $"{where}: expected entry {entry} in a valid block, found {found}; "
        + $"entries below {_known} are confirmed by the lock (log '{log}')");
}
