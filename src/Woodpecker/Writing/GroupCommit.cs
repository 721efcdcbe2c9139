using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Time;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Reading;

namespace MiniMilvus.Woodpecker.Writing;

// Six entries, and the flushes that make them durable:
//
//   entry  is appended                           group  is acked after
//   0/0    while the writer is idle              1      flush 1
//   0/1    during flush 1                        2      flush 2
//   0/2    during flush 1                        2      flush 2
//   0/3    during flush 1                        2      flush 2
//   0/4    during flush 2                        3      flush 3; segment 0 is full now
//   1/0    during flush 2                        4      the end of segment 0 is decided, and flush 4
//
// The loop:
//   1. Take the group that has accumulated in the EntryQueue. An idle loop does not wait for more entries.
//   2. Encode it into blocks, each with a checksum, the term and the current confirmed position.
//   3. Write and flush the blocks, then check that the term is still the newest (GroupPersister).
//   4. Ack: advance the confirmed position, hand the blocks to readers at the tail, complete the callers' tasks.
//   5. Repeat. Entries that arrived in the meantime form the next group, so groups grow with the load.
//   If a group belongs to the next log segment, the loop rolls over before step 2: it ends the current segment and creates the next.
//   An idle loop also rolls over when the segment loses a replica, and after a truncation, so that the segment can be deleted.
//
// Invariants:
//   - An entry is acked only after its flush and the term check that follows it (W1).
//   - Acks are sent in log order, without gaps, and stop at the first failure (W2). A failed flush is never retried (W16).
//   - The first entry of a segment is acked only after the end of the previous segment is decided (W15).
//   - No step waits for the storage longer than WoodpeckerOptions.StepTimeMax (W13).

/// <summary>
/// Station 9: the writer's group commit loop. The backend limits how many groups are in flight. On a disk, a large group is encoded and
/// written while the previous one is flushed. On object storage, many PUT requests run concurrently, and <see cref="FlushRateLimiter"/>
/// limits the rate of small groups.
/// </summary>
internal sealed class GroupCommit(
    string log, Term term, ILogBackend backend, LogMetadata metadata, GroupPersister persister, StorageWatchdog watchdog, EntryQueue queue,
    LogTail tail, IStationSink stations, ISegmentWriter firstSegment, long firstNumber, TimeProvider time)
{
    private static readonly TimeSpan s_closeTimeMax = TimeSpan.FromSeconds(3);
    private readonly Queue<(EntryGroup Group, List<EncodedBlock> Blocks, List<DecodedBlock>? ForReaders, Task Durable)> _inFlight = new();
    private EntryGroup? _startingGroup;
    private ISegmentWriter _segment = firstSegment;
    private long _number = firstNumber;

    /// <summary>Called after a requested rollover. The previous segment may already be below the truncation point.</summary>
    public required Action RolledOver { get; init; }

    /// <summary>
    /// Runs until the queue is closed and drained, then ends the segment. On failure, waits for the groups in flight and throws the first
    /// error.
    /// </summary>
    /// <param name="onThreadBlocked">Called if disk I/O blocks the loop's thread, after all groups in flight have been failed.</param>
    public async Task RunAsync(Action<Exception> onThreadBlocked, CancellationToken ct)
    {
        _segment.WaitForSpaceWhile(IsOpen);
        watchdog.OnThreadBlocked = error =>
        {
            var inDoubtError = WriterFailure.InDoubt(error);
            _startingGroup?.Fail(inDoubtError);
            foreach (var (group, _, _, _) in _inFlight)
            {
                group.Fail(inDoubtError);
            }

            onThreadBlocked(error);
        };
        try
        {
            while (true)
            {
                var changed = queue.Changed;
                var rolloverRequest = _segment.RolloverRequested;
                var needsRollover = rolloverRequest is { IsCompleted: true };
                if (needsRollover)
                {
                    queue.RequestRollover(_number);
                }

                await StartGroupsAsync(ct);
                if (!_inFlight.TryPeek(out var head))
                {
                    if (queue.IsClosedAndDrained)
                    {
                        break;
                    }

                    if (queue.IsRolloverRequested(_number) && queue.TryBeginSegment(_number + 1))
                    {
                        await EndSegmentAsync(ct);
                        await BeginSegmentAsync(_number + 1, ct);
                        tail.MoveTo(new LogPosition(_number, 0));
                        continue;
                    }

                    await (rolloverRequest is null || needsRollover ? changed : Task.WhenAny(changed, rolloverRequest));
                    continue;
                }

                await (_inFlight.Count < backend.GroupsInFlightMax ? Task.WhenAny(head.Durable, changed) : head.Durable);
                watchdog.ThrowIfExpired("entries to be durable below", head.Group.End);
                var largestAckedGroup = 0;
                while (_inFlight.TryPeek(out head) && head.Durable.IsCompleted)
                {
                    await head.Durable;
                    _inFlight.Dequeue();
                    largestAckedGroup = Math.Max(largestAckedGroup, head.Group.Entries.Count);
                    Ack(head.Group, head.Blocks, head.ForReaders);
                }

                if (largestAckedGroup > 1)
                {
                    // Let the callers that were just acked append again, so that their next entries share one flush.
                    await Task.Yield();
                }
            }

            queue.ThrowIfFailed();
            await CloseSegmentAsync(ct);
        }
        catch (Exception failure)
        {
            var writerError = WriterFailure.From(log, term, failure);
            await FailInFlightAsync(writerError);
            throw writerError;
        }
        finally
        {
            queue.Dispose();
            await watchdog.CloseAsync(_segment, tail.Confirmed);
        }
    }

    private async ValueTask StartGroupsAsync(CancellationToken ct)
    {
        while (_inFlight.Count < backend.GroupsInFlightMax && queue.TryDequeue(_number, isIdle: _inFlight.Count == 0) is { } group)
        {
            _startingGroup = group;
            if (group.First.Segment != _number)
            {
                await EndSegmentAsync(ct);
                await BeginSegmentAsync(group.First.Segment, ct);
            }

            if (stations.IsEnabled)
            {
                stations.Emit(new StationEvent(Station.GroupCommit, log, Timestamp.Zero, group.First, group.Entries.Count));
            }

            var blocks = Encode(group);
            var becomesDurable = watchdog.WatchAsync(
                () => persister.PersistAsync(_segment, blocks, group, ct), "entries to be durable below", group.End);
            _startingGroup = null;
            _inFlight.Enqueue((group, blocks, tail.PrepareForReaders(blocks), becomesDurable));
        }
    }

    private bool IsOpen() => !queue.IsClosed;

    private List<EncodedBlock> Encode(EntryGroup group)
    {
        var confirmed = tail.Confirmed;
        var blocks = new List<EncodedBlock>(group.BlockStarts.Count);
        var totalBytes = EncodedBlock.RequiredBufferBytes(group.Entries, 0, group.Entries.Count, group.BlockStarts.Count);
        BlockBuffer? buffer = null;
        for (var i = 0; i < group.BlockStarts.Count; i++)
        {
            var from = group.BlockStarts[i];
            var until = i + 1 < group.BlockStarts.Count ? group.BlockStarts[i + 1] : group.Entries.Count;
            var first = new LogPosition(group.First.Segment, group.First.Entry + from);
            blocks.Add(EncodedBlock.Encode(group.Entries, from, until - from, first, term.Value, confirmed, ref buffer, totalBytes));
        }

        return blocks;
    }

    private void Ack(EntryGroup group, List<EncodedBlock> blocks, List<DecodedBlock>? forReaders)
    {
        tail.Confirm(group.End, forReaders);
        group.Complete();
        blocks.ForEach(static b => b.Recycle());
        queue.Release(group);
    }

    /// <summary>
    /// Ends the last segment at shutdown. A timeout keeps an unresponsive store or a stopped coordinator from blocking process exit. Giving
    /// up is safe, because the next owner ends the segment during recovery.
    /// </summary>
    private async ValueTask CloseSegmentAsync(CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(s_closeTimeMax, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            await EndSegmentAsync(linked.Token);
        }
        catch (OperationCanceledException e) when (timeout.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable(
                $"log '{log}', writer of term {term}: the end of segment {_number} was not written within {s_closeTimeMax.TotalSeconds} s; "
                + "the next owner writes it", e);
        }
    }

    /// <summary>Ends the current segment, whose entries are all acked. This precedes the next segment's first ack (W4, W15).</summary>
    private async ValueTask EndSegmentAsync(CancellationToken ct)
    {
        var end = tail.Confirmed;
        await watchdog.WatchAsync(() => persister.ThrowIfDeposedAsync(ct).AsTask(), "the fencing check at", end);
        var entries = end.Segment == _number ? end.Entry : 0;
        var footer = EncodedBlock.Footer(_number, entries, term.Value, end);
        await watchdog.WatchAsync(() => _segment.FinishAsync(footer, ct).AsTask(), "a segment to end at", end);
        await watchdog.WatchAsync(
            () => metadata.CompleteSegmentAsync(log, term, _number, entries, ct, IsOpen).AsTask(), "the metadata to end a segment at", end);
    }

    private async ValueTask BeginSegmentAsync(long number, CancellationToken ct)
    {
        var start = new LogPosition(number, 0);
        await watchdog.WatchAsync(CreateMetadataAsync, "the metadata to begin a segment at", start);
        await watchdog.CloseAsync(_segment, tail.Confirmed);
        await watchdog.WatchAsync(CreateStorageAsync, "a segment to begin at", start);
        _number = number;
        _segment.WaitForSpaceWhile(IsOpen);
        if (queue.IsRolloverRequested(number - 1))
        {
            RolledOver();
        }

        async Task CreateMetadataAsync()
        {
            var replicas = await backend.PlaceSegmentAsync(log, number, ct);
            await metadata.CreateSegmentAsync(
                log, term, number, persister.Guard.FencingToken, replicas, queue.FlushBudget.FullAt, ct, IsOpen);
        }

        async Task CreateStorageAsync() => _segment = await backend.CreateSegmentAsync(log, number, term, persister.Guard, ct);
    }

    private async ValueTask FailInFlightAsync(Exception failure)
    {
        var inDoubtError = WriterFailure.InDoubt(failure);
        _startingGroup?.Fail(inDoubtError);
        foreach (var (group, _, _, durable) in _inFlight)
        {
            // Every group reports the first failure (W2). Wait for its I/O to finish or time out before the files are closed.
            if (!watchdog.HasExpired)
            {
                await Task.WhenAny(durable);
            }

            _ = durable.Exception;
            group.Fail(inDoubtError);
        }
    }
}
