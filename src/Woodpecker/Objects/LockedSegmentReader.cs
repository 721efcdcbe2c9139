using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// Reads a lock-fenced segment. A fenced writer can still upload blocks, so this reader returns only blocks below the confirmed position,
/// which it gets from the lock record or, once the segment has ended, from the segment's record. A missing block below that position means
/// corruption (W16). The metadata is read at the start, on finding an unconfirmed block, when the caller knows a higher confirmed position,
/// and periodically while waiting.
/// </summary>
/// <param name="refreshInterval">The interval of the periodic metadata reads.</param>
internal sealed class LockedSegmentReader(ObjectSegmentReader objects, LogMetadata metadata, string log, LogSegmentRecord segment,
    TimeSpan refreshInterval, TimeProvider time) : ISegmentReader
{
    private LogPosition _confirmed = segment.State == LogSegmentState.Active ? LogPosition.Beginning : segment.End;
    private bool _isEnded = segment.State != LogSegmentState.Active;
    private bool _isInitialized = segment.State != LogSegmentState.Active;
    private BlockRead? _unconfirmedBlock;
    private LogPosition _callerConfirmed;
    private long _refreshedAt = time.GetTimestamp();

    public void SetConfirmed(LogPosition confirmed)
    {
        _callerConfirmed = confirmed;
        objects.SetConfirmed(confirmed);
    }

    public async ValueTask<BlockRead> NextAsync(long fromEntry, CancellationToken ct)
    {
        if (!_isInitialized)
        {
            await RefreshAsync(ct);
            _isInitialized = true;
        }

        while (true)
        {
            var next = new LogPosition(segment.Number, _unconfirmedBlock?.Header.FirstEntry ?? objects.NextEntry);
            if (_isEnded && next >= _confirmed)
            {
                return new(
                    BlockReadKind.Footer, EncodedBlock.Footer(segment.Number, _confirmed.Entry, segment.Epoch, _confirmed), null,
                    objects.Where());
            }

            var isNew = _unconfirmedBlock is null;
            var read = _unconfirmedBlock ?? await objects.NextAsync(fromEntry, ct);
            if (read.Kind is BlockReadKind.Block or BlockReadKind.Skipped && read.Header.End <= _confirmed)
            {
                _unconfirmedBlock = null;
                return read with { Header = read.Header with { Confirmed = _confirmed } };
            }

            if (read.Kind is BlockReadKind.Block or BlockReadKind.Skipped)
            {
                _unconfirmedBlock = read;
                if (await RefreshAsync(isNew || read.Header.First < _callerConfirmed, ct) && read.Header.End <= _confirmed)
                {
                    continue;
                }

                return read.Header.FirstEntry < _confirmed.Entry && _confirmed.Segment == segment.Number
                    ? throw CorruptionError(read.Where, read.Header.FirstEntry, $"a partly confirmed block up to {read.Header.EndEntry}")
                    : new(BlockReadKind.NotYet, read.Header with { Confirmed = _confirmed }, null, read.Where);
            }

            if (read.Kind == BlockReadKind.Footer)
            {
                return read; // The segment's writer puts its footer only after all blocks are confirmed.
            }

            next = new LogPosition(segment.Number, objects.NextEntry);
            if (next < _confirmed && _confirmed.Segment == segment.Number)
            {
                throw CorruptionError(read.Where, next.Entry, read.Kind == BlockReadKind.NotYet ? "no object" : "damaged bytes");
            }

            if (await RefreshAsync(next < _callerConfirmed, ct) && next < _confirmed)
            {
                continue; // The block is now confirmed, so it must exist. Read it again.
            }

            return read with { Header = read.Header with { Confirmed = _confirmed } };
        }
    }

    public async ValueTask<LogPosition> FindConfirmedAheadAsync(CancellationToken ct)
    {
        await RefreshAsync(ct);
        return _confirmed;
    }

    public ValueTask DisposeAsync() => objects.DisposeAsync();

    /// <summary>Reads the metadata if forced or if the refresh interval has elapsed. Returns whether it did.</summary>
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
            _confirmed = lockRecord.Confirmed > _confirmed ? lockRecord.Confirmed : _confirmed;
        }

        // The segment may have ended even if the lock record does not refer to a later segment yet (W15).
        if (await metadata.FindSegmentAsync(log, segment.Number, ct) is { Record.State: not LogSegmentState.Active } decided)
        {
            (_confirmed, _isEnded) = (decided.Record.End, true);
        }
    }

    private MiniMilvusException CorruptionError(string where, long entry, string found) => MiniMilvusException.Corrupted(
        $"{where}: expected entry {entry} in a valid block, found {found}; "
        + $"entries below {_confirmed} are confirmed by the lock (log '{log}')");
}
