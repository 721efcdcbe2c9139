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
/// A single read of a log, starting at or above the truncation point. If truncation later passes the reader, it continues, because garbage
/// collection retains the segments that it still needs (W12). It fails with "truncated" only if the data is gone.
/// </summary>
/// <remarks>
/// At the tail of a writer in this process, blocks come from memory and each ack wakes the reader. Otherwise they come from the backend. If
/// the writer is in another process, the confirmed position is derived from the block headers, the metadata and the end position that the
/// caller requested.
/// </remarks>
internal sealed class LogReader(string log, ILogBackend backend, LogMetadata metadata, LocalLogs logs, ReaderLeases leases,
    WoodpeckerOptions options, TimeProvider time) : IAsyncDisposable
{
    private SegmentCursor? _cursor;
    private LogTail? _tail;
    private LogPosition _position;
    private LogPosition _confirmed;
    private TimeSpan _pause;
    private TimeSpan _waited;
    private bool _isAtTail;

    /// <summary>The segment being read. It is protected from garbage collection (W12).</summary>
    public long Segment => Volatile.Read(ref _segment);

    /// <summary>The segment whose sealed copy is being read, or −1 if none.</summary>
    public long SealedSegment => Volatile.Read(ref _sealedSegment);

    private long _segment;
    private long _sealedSegment = -1;

    public async IAsyncEnumerable<LogEntry> ReadAsync(LogPosition from, LogPosition until, [EnumeratorCancellation] CancellationToken ct)
    {
        logs.AddReader(log, this);
        leases.Begin();
        try
        {
            await BeginAsync(from, ct);
            if (logs.TailOf(log) is null)
            {
                // Take the lease, then check the truncation point again. The garbage collector uses the opposite order (W12).
                await leases.LeaseAsync(log, Segment, ct);
                await BeginAsync(from, ct);
            }

            // A caller may only request an end position that it knows to be confirmed. An unbounded read gives no such guarantee.
            var trusted = until == LogPosition.Max ? LogPosition.Beginning : until;
            while (_position < until)
            {
                if (await NextAsync(trusted, ct) is not { } block)
                {
                    continue;
                }

                for (var i = (int)Math.Max(0, block.First.Segment == _position.Segment ? _position.Entry - block.First.Entry
                    : 0); i < block.Header.EntryCount; i++)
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

    private async ValueTask BeginAsync(LogPosition from, CancellationToken ct)
    {
        var record = (await metadata.GetLogAsync(log, ct)).Record;
        if (from < record.TruncatedUntil && from != LogPosition.Beginning)
        {
            throw Truncated(from, record);
        }

        MoveTo(from == LogPosition.Beginning ? record.TruncatedUntil : from);
    }

    public async ValueTask DisposeAsync()
    {
        _tail?.RemoveReader();
        _tail = null;
        await CloseAsync();
    }

    private async ValueTask CloseAsync()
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
        var tail = FollowTail();
        if (tail is null)
        {
            await leases.LeaseAsync(log, Segment, ct); // With a local writer, the garbage collector is local and needs no lease.
            return await NextFromSegmentAsync(null, trusted, ct);
        }

        var moved = tail.Moved;
        _confirmed = tail.End;
        if (tail.IsClosed)
        {
            return await NextFromSegmentAsync(null, trusted, ct);
        }

        if (tail.Find(_position) is { } block)
        {
            logs.Reads.Tail();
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

    private LogTail? FollowTail()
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
        if (_cursor is { } stale && (stale.Number != _position.Segment || (!stale.IsSealedForm && logs.IsSealed(log, stale.Number))))
        {
            await CloseAsync();
        }

        if (_cursor is null && !await OpenAsync(ct))
        {
            return null;
        }

        var cursor = _cursor!;
        if (cursor.Record.State == LogSegmentState.Active && (cursor.SawFooter || (tail is not null && confirmed.Segment > cursor.Number)))
        {
            await RefreshMetadataAsync(cursor, ct);
        }

        if (cursor.Record.State != LogSegmentState.Active && _position >= cursor.Record.End)
        {
            MoveTo(new LogPosition(cursor.Number + 1, 0));
            return null;
        }

        if (await ReadAsync(cursor, confirmed, trusted, ct) is { } block)
        {
            (_pause, _waited) = (TimeSpan.Zero, TimeSpan.Zero);
            logs.Reads.Segment(_isAtTail && tail is not null);
            _isAtTail = false;
            if (cursor.Record.State == LogSegmentState.Active || block.End <= cursor.Record.End)
            {
                return block;
            }

            throw MiniMilvusException.Corrupted($"log '{log}', segment {cursor.Number}: expected its end at entry "
                + $"{cursor.Record.End.Entry}, found a block of entries {block.First.Entry} to {block.End.Entry - 1} across it");
        }

        if (_cursor is null)
        {
            return null; // The segment was sealed in the meantime.
        }

        if (cursor.Record.State == LogSegmentState.Active && !(tail is not null && _position < confirmed && !cursor.SawFooter))
        {
            await WaitForRemoteWriterAsync(cursor, trusted, ct);
        }
        else if (cursor.Record.State != LogSegmentState.Active)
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
    /// cursor so that the sealed copy is opened next. Otherwise throws "truncated" if the data has been truncated.
    /// </summary>
    private async ValueTask<bool> TrySwitchToSealedAsync(SegmentCursor cursor, CancellationToken ct)
    {
        if (!cursor.IsSealedForm && await metadata.FindSegmentAsync(log, cursor.Number, ct) is { Record.SealedAs: not null })
        {
            await CloseAsync();
            return true;
        }

        await RequireNotTruncatedAsync(ct);
        return false;
    }

    /// <summary>Opens the current segment. Returns false if the caller should try again.</summary>
    private async ValueTask<bool> OpenAsync(CancellationToken ct)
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
            Volatile.Write(ref _sealedSegment, _cursor.IsSealedForm ? number : -1);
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
        await RequireNotTruncatedAsync(ct);
        var newer = (await metadata.ListSegmentsAsync(log, ct)).Any(s => s.Record.Number > number);
        if (newer && (await metadata.GetLogAsync(log, ct)).Record.TruncatedUntil.Segment == number)
        {
            // The truncation point is the end of this segment, which has been garbage collected. Continue with the next one.
            MoveTo(new LogPosition(number + 1, 0));
            return;
        }

        if (newer)
        {
            await RequireNotTruncatedAsync(ct);
            throw MiniMilvusException.Corrupted($"log '{log}': segment {number} has no metadata, though newer segments have");
        }

        // A segment's metadata is created before its file, so polling for the file is sufficient and reduces load on the metadata store.
        for (_waited = TimeSpan.Zero; _waited < MetadataRefreshInterval && logs.TailOf(log) is null;)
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
        await PauseAsync(ct);
        if (_waited >= MetadataRefreshInterval)
        {
            _waited = TimeSpan.Zero;
            await RefreshMetadataAsync(cursor, ct);
            if (cursor.Record.State == LogSegmentState.Active)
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

        await RequireNotTruncatedAsync(ct);
        throw MiniMilvusException.Corrupted($"log '{log}': segment {cursor.Number} has lost its metadata");
    }

    private async ValueTask RequireNotTruncatedAsync(CancellationToken ct)
    {
        var record = (await metadata.GetLogAsync(log, ct)).Record;
        if (_position < record.TruncatedUntil)
        {
            throw Truncated(_position, record);
        }
    }

    private TimeSpan MetadataRefreshInterval => options.ForeignPollInterval * options.ForeignPollsPerMetadataLook;

    /// <summary>Waits with capped exponential backoff, so that an idle log is rarely polled.</summary>
    private async Task PauseAsync(CancellationToken ct)
    {
        _pause = _pause == TimeSpan.Zero
            ? options.ForeignPollInterval
            : TimeSpan.FromTicks(Math.Min(2 * _pause.Ticks, options.ForeignPollIntervalMax.Ticks));
        await logs.PauseAsync(_pause, time, ct);
        _waited += _pause;
    }

    private void MoveTo(LogPosition position)
    {
        _pause = position.Segment == Segment ? _pause : TimeSpan.Zero; // A new segment may have data: reset the backoff.
        _position = position;
        Volatile.Write(ref _segment, position.Segment);
    }

    private MiniMilvusException Truncated(LogPosition position, LogRecord record) => MiniMilvusException.NotFound(
        ErrorReason.Truncated, $"log '{log}': position {position} was truncated; the first that remains is {record.TruncatedUntil}");
}
