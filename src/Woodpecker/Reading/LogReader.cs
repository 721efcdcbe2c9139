using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Reading;

// A reader catches up from storage, then follows the writer. It never passes the confirmed position:
//
//   truncated | storage (SegmentCursor) | tail cache (LogTail) | in flight
//             ^ truncation point                               ^ confirmed position

/// <summary>
/// One sequential scan of a log, starting at or above the truncation point. If the truncation point later moves past the reader, the scan
/// continues, because garbage collection retains the segments that it still needs (W12). The scan fails with NotFound (reason Truncated)
/// only if the data has been deleted.
/// </summary>
/// <remarks>
/// At the tail of a writer in this process, blocks come from memory and each ack wakes the reader. Otherwise they come from the backend. If
/// the writer is in another process, the confirmed position is derived from the block headers, the metadata and the end position that the
/// caller requested.
/// </remarks>
internal sealed class LogReader(string log, ILogBackend backend, LogMetadata metadata, LocalLogs logs, ReaderLeases? leases,
    WoodpeckerOptions options, TimeProvider time) : IAsyncDisposable
{
    private SegmentCursor? _cursor;
    private LogTail? _tail;
    private LogPosition _position;
    private LogPosition _confirmed;
    private TimeSpan _pollDelay;
    private TimeSpan _waitedSinceRefresh;
    private bool _isAtTail;

    /// <summary>Whether a start of 0/0 means that entry, rather than the oldest retained one.</summary>
    public bool IsStartExact { get; init; }

    /// <summary>
    /// Confirms the last blocks of an active segment, which no later header confirms. It is given the end of the consecutive blocks that
    /// were read, and returns a confirmed position in their segment, or Beginning.
    /// </summary>
    public Func<LogPosition, CancellationToken, ValueTask<LogPosition>>? Confirm { get; init; }

    /// <summary>The segment being read. It is protected from garbage collection (W12).</summary>
    public long Segment => Volatile.Read(ref _segment);

    /// <summary>The segment whose sealed (compacted) copy is being read, or −1 if none.</summary>
    public long SealedSegment => Volatile.Read(ref _sealedSegment);

    private long _segment;
    private long _sealedSegment = -1;

    public async IAsyncEnumerable<LogEntry> ReadAsync(LogPosition from, LogPosition until, [EnumeratorCancellation] CancellationToken ct)
    {
        logs.AddReader(log, this);
        leases?.StartRenewing();
        try
        {
            await SeekToStartAsync(from, ct);
            if (leases is not null && logs.TailOf(log) is null)
            {
                // Take the lease, then check the truncation point again. The garbage collector reads the leases after the truncation point
                // has moved, so either it sees this lease or this reader sees the truncation (W12).
                await leases.LeaseAsync(log, Segment, ct);
                await SeekToStartAsync(from, ct);
            }

            // An explicit end position is the caller's guarantee that all entries below it are confirmed. An unbounded read gives no such
            // guarantee.
            var trusted = until == LogPosition.Max ? LogPosition.Beginning : until;
            while (_position < until)
            {
                if (await NextAsync(trusted, ct) is not { } block)
                {
                    continue;
                }

                // A read may start in the middle of a block.
                var firstIndex = block.First.Segment == _position.Segment ? (int)Math.Max(0, _position.Entry - block.First.Entry) : 0;
                for (var i = firstIndex; i < block.Header.EntryCount; i++)
                {
                    var entry = block[i];
                    if (entry.Position >= until)
                    {
                        yield break;
                    }

                    yield return entry;
                }

                MoveTo(block.End);
            }
        }
        finally
        {
            logs.RemoveReader(log, this);
            await DisposeAsync();
        }
    }

    private async ValueTask SeekToStartAsync(LogPosition from, CancellationToken ct)
    {
        var record = (await metadata.GetLogAsync(log, ct)).Record;
        if (from < record.TruncatedUntil && (IsStartExact || from != LogPosition.Beginning))
        {
            throw Truncated(from, record);
        }

        MoveTo(from == LogPosition.Beginning ? record.TruncatedUntil : from);
    }

    public async ValueTask DisposeAsync()
    {
        _tail?.RemoveReader();
        _tail = null;
        await CloseCursorAsync();
    }

    private async ValueTask CloseCursorAsync()
    {
        Volatile.Write(ref _sealedSegment, -1);
        if (_cursor is { } cursor)
        {
            _cursor = null;
            await cursor.DisposeAsync();
        }
    }

    /// <summary>Returns the next block, or null if the caller should try again (after a wait or a move to another segment).</summary>
    private async ValueTask<DecodedBlock?> NextAsync(LogPosition trusted, CancellationToken ct)
    {
        var tail = AttachToCurrentTail();
        if (tail is null)
        {
            // Without a local writer, another process may run garbage collection.
            await (leases?.LeaseAsync(log, Segment, ct) ?? default);
            return await NextFromSegmentAsync(tail: null, trusted, ct);
        }

        var moved = tail.Moved;
        _confirmed = tail.End;
        if (tail.IsClosed)
        {
            return await NextFromSegmentAsync(tail: null, trusted, ct);
        }

        if (tail.Find(_position) is { } block)
        {
            logs.Reads.RecordCacheRead();
            _isAtTail = true;
            return block;
        }

        if (_position >= _confirmed)
        {
            _cursor?.ReleaseReadAhead(); // Further blocks come from memory.
            await moved.WaitAsync(ct);
            return null;
        }

        return await NextFromSegmentAsync(tail, LogPosition.Beginning, ct);
    }

    private LogTail? AttachToCurrentTail()
    {
        var tail = logs.TailOf(log);
        if (tail != _tail)
        {
            _tail?.RemoveReader();
            tail?.AddReader();
            _tail = tail;
        }

        return tail;
    }

    private async ValueTask<DecodedBlock?> NextFromSegmentAsync(LogTail? tail, LogPosition trusted, CancellationToken ct)
    {
        var confirmed = _confirmed;
        if (_cursor is { } stale && (stale.Number != _position.Segment || (!stale.IsSealedCopy && logs.IsSealed(log, stale.Number))))
        {
            await CloseCursorAsync();
        }

        if (_cursor is null && !await TryOpenCursorAsync(ct))
        {
            return null;
        }

        var cursor = _cursor!;
        if (cursor.Record.State == LogSegmentState.Active && (cursor.SawFooter || (tail is not null && confirmed.Segment > cursor.Number)))
        {
            await RefreshMetadataAsync(cursor, ct);
            if (_cursor is null)
            {
                return null;
            }
        }

        if (cursor.Record.State != LogSegmentState.Active && _position >= cursor.Record.End)
        {
            MoveTo(new LogPosition(cursor.Number + 1, 0));
            return null;
        }

        var hadFooter = cursor.SawFooter;
        if (await ReadAsync(cursor, confirmed, trusted, ct) is { } block)
        {
            if (backend.HasLateWrites && cursor.SawFooter && !hadFooter)
            {
                return null; // Check the metadata first: after compaction, deposed owners can put both the block and the footer (W3).
            }

            (_pollDelay, _waitedSinceRefresh) = (TimeSpan.Zero, TimeSpan.Zero);
            logs.Reads.RecordStorageRead(_isAtTail && tail is not null);
            _isAtTail = false;
            if (cursor.Record.State == LogSegmentState.Active || block.End <= cursor.Record.End)
            {
                return block;
            }

            throw MiniMilvusException.Corrupted($"log '{log}', segment {cursor.Number}: expected its end at entry "
                + $"{cursor.Record.End.Entry}, found a block of entries {block.First.Entry} to {block.End.Entry - 1} that crosses it");
        }

        if (_cursor is null)
        {
            return null; // The segment was sealed in the meantime.
        }

        var hasUnreadLocalEntries = tail is not null && _position < confirmed && !cursor.SawFooter;
        if (cursor.Record.State == LogSegmentState.Active && !hasUnreadLocalEntries)
        {
            await WaitForRemoteWriterAsync(cursor, trusted, ct);
        }
        else if (cursor.Record.State != LogSegmentState.Active && !await TrySwitchToSealedAsync(cursor, ct))
        {
            throw MiniMilvusException.Corrupted($"log '{log}', segment {cursor.Number}: expected entries up to {cursor.Record.LastEntry}, "
                + $"found a footer at {_position.Entry}");
        }

        return null;
    }

    private async ValueTask<DecodedBlock?> ReadAsync(SegmentCursor cursor, LogPosition confirmed, LogPosition trusted, CancellationToken ct)
    {
        try
        {
            return await cursor.NextAsync(_position, confirmed, trusted, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            if (await TrySwitchToSealedAsync(cursor, ct))
            {
                return null;
            }

            throw;
        }
    }

    /// <summary>
    /// Checks whether apparent corruption means only that the segment was sealed and its original blocks were deleted. If so, closes the
    /// cursor so that the sealed copy is opened next. If not, returns false, or throws NotFound if the position has been truncated.
    /// </summary>
    private async ValueTask<bool> TrySwitchToSealedAsync(SegmentCursor cursor, CancellationToken ct)
    {
        if (!cursor.IsSealedCopy && await metadata.FindSegmentAsync(log, cursor.Number, ct) is { Record.SealedAs: not null })
        {
            await CloseCursorAsync();
            return true;
        }

        await RequireNotTruncatedAsync(ct);
        return false;
    }

    /// <summary>Opens the current segment. Returns false if the caller should try again.</summary>
    private async ValueTask<bool> TryOpenCursorAsync(CancellationToken ct)
    {
        var number = _position.Segment;
        if (await metadata.FindSegmentAsync(log, number, ct) is not { } found)
        {
            await HandleMissingSegmentAsync(number, ct);
            return false;
        }

        if (found.Record.State != LogSegmentState.Active && _position >= found.Record.End)
        {
            MoveTo(new LogPosition(number + 1, 0)); // Also skips an empty segment, which may have no file after a crash.
            return false;
        }

        if (await backend.OpenSegmentAsync(log, found.Record, ct) is { } reader)
        {
            _cursor = new SegmentCursor(log, found.Record, reader);
            Volatile.Write(ref _sealedSegment, _cursor.IsSealedCopy ? number : -1);
            return true;
        }

        await RequireNotTruncatedAsync(ct);
        if (found.Record.State != LogSegmentState.Active)
        {
            throw MiniMilvusException.Corrupted(
                $"log '{log}', segment {number}: expected entries up to {found.Record.LastEntry}, found no file");
        }

        await PauseAsync(ct);
        return false;
    }

    private async ValueTask HandleMissingSegmentAsync(long number, CancellationToken ct)
    {
        var segments = await metadata.ListSegmentsAsync(log, ct);
        if (segments.Any(s => s.Record.Number == number))
        {
            await PauseAsync(ct);
            return; // The writer has created it since the lookup.
        }

        // Truncation precedes deletion, so a truncation point that is read after the listing covers every deleted segment.
        var truncatedUntil = await RequireNotTruncatedAsync(ct);
        var hasNewerSegment = segments.Any(s => s.Record.Number > number);
        if (hasNewerSegment && truncatedUntil.Segment == number)
        {
            // The truncation point is the end of this segment, which has been garbage collected. Continue with the next one.
            MoveTo(new LogPosition(number + 1, 0));
            return;
        }

        if (hasNewerSegment)
        {
            throw MiniMilvusException.Corrupted($"log '{log}': segment {number} has no metadata, although newer segments do");
        }

        // A segment's metadata is created before its file, so polling for the file is sufficient and reduces load on the metadata store.
        for (_waitedSinceRefresh = TimeSpan.Zero; _waitedSinceRefresh < MetadataRefreshInterval && logs.TailOf(log) is null;)
        {
            await PauseAsync(ct);
            if (await backend.SegmentExistsAsync(log, number, ct))
            {
                return;
            }
        }

        await PauseAsync(ct);
    }

    private async ValueTask WaitForRemoteWriterAsync(SegmentCursor cursor, LogPosition trusted, CancellationToken ct)
    {
        if (Confirm is not null && await Confirm(cursor.BufferedEnd ?? _position, ct) is var confirmed && confirmed > _confirmed)
        {
            _confirmed = confirmed;
            return;
        }

        await PauseAsync(ct);
        if (_waitedSinceRefresh >= MetadataRefreshInterval)
        {
            _waitedSinceRefresh = TimeSpan.Zero;
            await RefreshMetadataAsync(cursor, ct);
            if (_cursor is not null && cursor.Record.State == LogSegmentState.Active)
            {
                await RequireNotDamagedAsync(cursor, trusted, ct);
            }
        }
    }

    private async ValueTask RequireNotDamagedAsync(SegmentCursor cursor, LogPosition trusted, CancellationToken ct)
    {
        try
        {
            await cursor.RequireNotDamagedAsync(_position, trusted, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            if (!await TrySwitchToSealedAsync(cursor, ct))
            {
                throw;
            }
        }
    }

    private async ValueTask RefreshMetadataAsync(SegmentCursor cursor, CancellationToken ct)
    {
        if (await metadata.FindSegmentAsync(log, cursor.Number, ct) is { } found)
        {
            cursor.Update(found.Record);
            return;
        }

        // A reader that has consumed the whole segment misses nothing if the segment has been garbage collected.
        var isConsumed = cursor.SawFooter && !(cursor.BufferedEnd > _position);
        if (!isConsumed && await RequireNotTruncatedAsync(ct) != _position)
        {
            throw MiniMilvusException.Corrupted($"log '{log}': segment {cursor.Number} has lost its metadata");
        }

        await CloseCursorAsync();
        MoveTo(isConsumed ? new LogPosition(cursor.Number + 1, 0) : _position);
    }

    /// <returns>The log's truncation point.</returns>
    private async ValueTask<LogPosition> RequireNotTruncatedAsync(CancellationToken ct)
    {
        var record = (await metadata.GetLogAsync(log, ct)).Record;
        return _position < record.TruncatedUntil ? throw Truncated(_position, record) : record.TruncatedUntil;
    }

    private TimeSpan MetadataRefreshInterval => options.ForeignPollInterval * options.ForeignPollsPerMetadataLook;

    /// <summary>Waits with capped exponential backoff, so that an idle log is rarely polled.</summary>
    private async Task PauseAsync(CancellationToken ct)
    {
        _pollDelay = _pollDelay == TimeSpan.Zero
            ? options.ForeignPollInterval
            : TimeSpan.FromTicks(Math.Min(2 * _pollDelay.Ticks, options.ForeignPollIntervalMax.Ticks));
        await logs.PauseAsync(_pollDelay, time, ct);
        _waitedSinceRefresh += _pollDelay;
    }

    private void MoveTo(LogPosition position)
    {
        _pollDelay = position.Segment == Segment ? _pollDelay : TimeSpan.Zero; // A new segment may have data: reset the backoff.
        _position = position;
        Volatile.Write(ref _segment, position.Segment);
    }

    public MiniMilvusException Truncated(LogPosition position, LogRecord record) => MiniMilvusException.NotFound(
        ErrorReason.Truncated, $"log '{log}': position {position} was truncated; the first that remains is {record.TruncatedUntil}");
}
