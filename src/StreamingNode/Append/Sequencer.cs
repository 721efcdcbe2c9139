using System.Collections.Immutable;
using System.Threading.Channels;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Keys;
using MiniMilvus.StreamingNode.Recovery;
using MiniMilvus.StreamingNode.Tail;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.StreamingNode.Append;

// A group of four requests, and the six entries that it produces:
//
//   entry  tick  request                     message
//   0/40   1001  A: an insert of 2 messages  BeginTransaction
//   0/41   1002  A                           Insert into segment 7
//   0/42   1003  A                           Insert into segment 7
//   0/43   1004  A                           CommitTransaction: its rows are visible from 1004 on
//   0/44   1005  B: a delete                 Delete
//   -      1006  C: a tick signal            none: the tick is published in memory
//   0/45   1007  D: an insert                Insert into segment 7
//
// Normal operation:
//   1. Take all waiting requests as one group.
//   2. Ask the coordinator for a range of ticks for the whole group (TimeTickStage).
//   3. For each request in turn: reject it if the backlog is too long. Answer Repeated if its idempotency key has a receipt (S14),
//      and Stale if its schema, its partition or rows that it read have changed (WriteConflicts).
//      An insert comes with a delete of its keys, from which the keys that are known to be new are removed (KeyOwners).
//   4. Assign its rows to a growing segment, with CreateSegment and Flush messages where one begins or ends (SegmentStage).
//      While a first segment is being registered, the requests of that shard are parked, and the others continue (ParkedAppends).
//   5. Give each message the next tick. Several messages of a request become a transaction. Append them to the log as one batch.
//   6. Pass the request to the AckTracker, which replies when the log has made it durable, and continue with the next.
//
// Invariants:
//   - Positions, ticks and acks increase together, so no reader sorts (T4, T6).
//   - A request is either rejected before its first message enters the log, or appended in full (S10).
//   - A range of ticks serves one group and is not kept for the next (T8).
//   - Any failure other than a rejection stops this owner. Its successor decides where the log ends.

/// <summary>
/// The single loop that orders the messages of a pchannel (decision 6). It processes requests in groups: those that arrive while one group
/// is being processed form the next.
/// </summary>
internal sealed class Sequencer(
    PChannel channel,
    Term term,
    ILogWriter writer,
    TimeTickStage ticks,
    SegmentStage segments,
    Channel<SequencerRequest> requests,
    ChannelWriter<UnackedItem> unacked,
    TailBuffer tail,
    StreamingNodeOptions options,
    BacklogThrottle backlog,
    RecentAppends recent,
    RecentReceipts receipts,
    KeyOwners owners,
    Turns turns,
    RecoveryCheckpointer? checkpointer,
    TimeProvider time,
    IStationSink stations)
{
    private readonly List<SequencerRequest> _group = [];
    private readonly WriteConflicts _conflicts = new(options.RecentKeysMax, ticks.Last, owners, turns);
    private readonly ParkedAppends _parked = new(requests.Writer);
    private long _stampedAt;
    private long _placedAt;
    private Timestamp _lastWritten;

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            await RunGroupsAsync(ct);
        }
        catch (Exception e)
        {
            _parked.Shards.ToList().SelectMany(_parked.Take).ToList().ForEach(append => append.Done.TrySetException(NothingWritten(e)));
            throw;
        }
    }

    private async Task RunGroupsAsync(CancellationToken ct)
    {
        while (await requests.Reader.WaitToReadAsync(ct))
        {
            _group.Clear();
            var messagesMax = 0;
            while (messagesMax < options.GroupMessagesMax && requests.Reader.TryRead(out var request))
            {
                if (request is ResumeRequest resume)
                {
                    // They precede the requests of their shard that this group already has, which would have been parked too.
                    var resumed = _parked.Take(resume.Shard);
                    _group.InsertRange(0, resumed);
                    messagesMax += resumed.Sum(parked => segments.MaxMessageCount(parked.Channel, parked.Bodies));
                    continue;
                }

                _group.Add(request);
                messagesMax += request is AppendRequest append ? segments.MaxMessageCount(append.Channel, append.Bodies) : 1;
            }

            // Reserve 4 spare ticks per request. A flush or schema change writes one Flush message per growing segment, and earlier
            // requests in this group may create segments that were not counted above.
            TimeTickStage.TickGrant grant;
            try
            {
                grant = await ticks.BeginGroupAsync(messagesMax + (4 * _group.Count), ct);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
            {
                // A coordinator that cannot store its timestamp limit has still confirmed the term, so reads continue (Q8).
                foreach (var signal in _group.OfType<SignalRequest>().Where(s => !s.WaitsForLog && e.Reason == ErrorReason.DiskFull))
                {
                    signal.Done.TrySetResult(tail.Tick);
                }

                RejectGroupFrom(0, e);
                continue;
            }
            catch (Exception e)
            {
                RejectGroupFrom(0, NothingWritten(e));
                throw;
            }

            _stampedAt = Now();
            await SubmitGroupAsync(grant, ct);
            if (checkpointer?.TryCapture(ct) is { } checkpoint)
            {
                await unacked.WriteAsync(checkpoint, ct);
            }
        }
    }

    private async ValueTask SubmitGroupAsync(TimeTickStage.TickGrant grant, CancellationToken ct)
    {
        var index = 0;
        try
        {
            for (; index < _group.Count; index++)
            {
                switch (_group[index])
                {
                    case AppendRequest append:
                        await AppendAsync(append, grant, ct);
                        break;
                    case SignalRequest signal:
                        await SignalAsync(signal, grant, ct);
                        break;
                    case StoredTickRequest stored:
                        await StoreTickAsync(grant.Next(), stored.IsRefusable, ct);
                        break;
                }
            }
        }
        catch (Exception e)
        {
            // The failed request has been answered; the later ones have not been processed.
            RejectGroupFrom(index + 1, NothingWritten(e));
            throw;
        }
    }

    private async ValueTask StoreTickAsync(Timestamp tick, bool isRefusable, CancellationToken ct)
    {
        try
        {
            var message = new LogMessage { Term = term, TimeTick = tick, Body = new TimeTickBody() };
            await unacked.WriteAsync(await WriteAsync([message], isRefusable, sealedIds: [], done: null, ct), ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
        {
            // The log has no capacity for this tick; the next tick supersedes it.
        }
    }

    private MiniMilvusException NothingWritten(Exception reason) =>
        MiniMilvusException.Fenced($"pchannel {channel}: the owner of term {term} is stopping; nothing was written", reason);

    private void RejectGroupFrom(int from, MiniMilvusException reason)
    {
        foreach (var request in _group.Skip(from))
        {
            _ = request switch
            {
                AppendRequest append => append.Done.TrySetException(reason),
                SignalRequest signal => signal.Done.TrySetException(reason),
                _ => false,
            };
        }
    }

    private async ValueTask SignalAsync(SignalRequest signal, TimeTickStage.TickGrant grant, CancellationToken ct)
    {
        var tick = grant.Next();
        if (tick < signal.AtLeast)
        {
            signal.Done.TrySetException(MiniMilvusException.Invalid(
                $"a tick at or above {signal.AtLeast} was requested, but the current tick is {tick}"));
            return;
        }

        // Only the current term is granted ticks, so no newer owner can have acked a write before this request arrived (T7).
        if (!signal.WaitsForLog && tail.Tick is var confirmed && confirmed < _lastWritten)
        {
            signal.Done.TrySetResult(confirmed);
            return;
        }

        if (tail.Tick < _lastWritten && writer.IsWaitingForSpace)
        {
            signal.Done.TrySetException(
                MiniMilvusException.Unavailable(ErrorReason.DiskFull, $"pchannel {channel}: no new tick: the bucket or etcd is full"));
            return;
        }

        try
        {
            await unacked.WriteAsync(new UnackedTick(tick, signal.Done), ct);
        }
        catch (OperationCanceledException e)
        {
            signal.Done.TrySetException(NothingWritten(e));
            throw;
        }
    }

    /// <summary>Answers a retried append if it was already accepted, or if it is too old to deduplicate.</summary>
    private bool TryAnswerRetry(AppendRequest request)
    {
        var (id, since) = request.Attempt;
        if (recent.Find(id) is { } first)
        {
            _ = first.ContinueWith(
                static (done, state) => ((TaskCompletionSource<AppendOutcome>)state!).TrySetFromTask(done), request.Done,
                CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            return true;
        }

        if (request.Attempt.Key is { MayBeRepeat: true })
        {
            return false; // The caller deduplicates this request by its idempotency key (S14).
        }

        // For a first attempt, since is null, so the comparison is false.
        return since < recent.CompleteAbove && request.Done.TrySetException(MiniMilvusException.OutcomeUnknown(
            ErrorReason.CannotDeduplicate,
            $"pchannel {channel}: cannot deduplicate a retried append first sent at {since}: "
            + $"only appends above {recent.CompleteAbove} are remembered"));
    }

    private async ValueTask AppendAsync(AppendRequest request, TimeTickStage.TickGrant grant, CancellationToken ct)
    {
        if (_parked.TryAppend(request) || TryAnswerRetry(request))
        {
            return;
        }

        var saved = segments.Save(request.Channel);
        var isWritten = false;
        try
        {
            if (request.Attempt.Key is { } key)
            {
                if (receipts.Find(key, grant.First) is { } first)
                {
                    await unacked.WriteAsync(new UnackedDuplicate(first, request.Done), ct);
                    return;
                }

                receipts.RequireRoom(key);
            }

            await request.Registration;
            if (request.IsSubjectToBackpressure)
            {
                backlog.ThrowIfOverloaded(request);
                // An empty append throws if the log is full. Check this before creating a segment for the rows.
                await writer.AppendBatchAsync([], isRefusable: true, ct);
            }

            var condition = request.Attempt.Condition;
            var stale = segments.Check(request.Channel, request.Bodies) ?? _conflicts.Check(request.Channel, request.Bodies, condition);
            if (stale is not null)
            {
                request.Done.TrySetResult(stale);
                return;
            }

            if (segments.PrepareAsync(request.Channel, request.Bodies, ct) is { IsCompleted: false } registering)
            {
                _parked.Park(request, registering, ct);
                return;
            }

            if (saved is null && request.Bodies is [CreateCollectionBody { StartsEmpty: true } create])
            {
                owners.TrackEmpty(request.Channel, create.Schema);
            }

            var needed = owners.Trim(request.Channel, request.Bodies);
            if (needed.IsEmpty && request.Attempt.Key is null)
            {
                // The request only had a condition to check.
                _conflicts.Record(request.Channel, request.Bodies, condition, grant.Next());
                request.Done.TrySetResult(Written.Nothing);
                return;
            }

            var (bodies, sealedIds) = await segments.PlaceAsync(request.Channel, needed, ct);
            _placedAt = Now();
            var messages = Stamp(request, bodies, isTransaction: needed.Length > 1, grant);
            var written = await WriteAsync(messages, isRefusable: false, sealedIds, request.Done, ct);
            isWritten = true;
            backlog.Count(request);
            _conflicts.Record(request.Channel, request.Bodies, condition, messages[^1].TimeTick);
            recent.Add(request.Attempt.Id, messages[^1].TimeTick, request.Done.Task);
            if (messages[^1].Receipt is { } receipt)
            {
                receipts.Add(receipt, messages[^1].TimeTick, request.Attempt.Key?.User);
            }

            _lastWritten = messages[^1].TimeTick;
            await unacked.WriteAsync(written, ct);
        }
        catch (MiniMilvusException e) when (!isWritten
            && e is { Kind: ErrorKind.Invalid or ErrorKind.NotFound or ErrorKind.Conflict or ErrorKind.Unavailable }
                or { Reason: ErrorReason.CannotDeduplicate })
        {
            // The request was rejected before anything was written, so this owner can keep running.
            segments.Restore(request.Channel, saved);
            request.Done.TrySetException(e);
        }
        catch (Exception e)
        {
            request.Done.TrySetException(
                e is MiniMilvusException ? e : MiniMilvusException.OutcomeUnknown($"pchannel {channel}: the append was interrupted", e));
            throw;
        }
    }

    /// <summary>Assigns ticks. Several messages become a transaction, identified by the tick of its first message.</summary>
    private ImmutableArray<LogMessage> Stamp(
        AppendRequest request, ImmutableArray<MessageBody> bodies, bool isTransaction, TimeTickStage.TickGrant grant)
    {
        if (isTransaction)
        {
            bodies = [new BeginTransactionBody(bodies.Length), .. bodies, new CommitTransactionBody()];
        }

        // A request without messages must still log its idempotency receipt, so attach the receipt to a no-op TimeTick message.
        bodies = bodies.IsEmpty ? [new TimeTickBody()] : bodies;
        var messages = ImmutableArray.CreateBuilder<LogMessage>(bodies.Length);
        foreach (var body in bodies)
        {
            var tick = grant.Next();
            messages.Add(new LogMessage
            {
                Term = term,
                TimeTick = tick,
                Channel = body is TimeTickBody ? null : request.Channel,
                Transaction = !isTransaction ? Timestamp.Zero : messages.Count > 0 ? messages[0].TimeTick : tick,
                // Only the last message carries the id and the receipt, so recovery never treats a partial append as complete.
                Append = messages.Count == bodies.Length - 1 ? request.Attempt.Id : AppendId.None,
                Receipt = messages.Count == bodies.Length - 1 ? request.Attempt.Key?.Receipt : null,
                Body = body,
                Trace = body is InsertBody or DeleteBody ? request.Attempt.Trace : default,
            });
        }

        return messages.MoveToImmutable();
    }

    /// <summary>Appends either all of the messages or none.</summary>
    private async ValueTask<UnackedAppend> WriteAsync(
        ImmutableArray<LogMessage> messages,
        bool isRefusable,
        ImmutableArray<SegmentId> sealedIds,
        TaskCompletionSource<AppendOutcome>? done,
        CancellationToken ct)
    {
        var entries = messages.Select(MessageCodec.Encode).ToArray();
        var placed = await writer.AppendBatchAsync(entries, isRefusable, ct);
        var written = ImmutableArray.CreateBuilder<(LogMessage Message, int Bytes)>(messages.Length);
        foreach (var (index, message) in messages.Index())
        {
            var (position, bytes) = (placed[index].Position, entries[index].Length);
            written.Add((message with { Position = position }, bytes));
            checkpointer?.Count(written[index].Message, bytes);
            if (stations.IsEnabled)
            {
                EmitStageEvents(message, position, bytes);
            }
        }

        // Positions are assigned and become durable in order (W2), so it is enough to wait for the last.
        return new UnackedAppend(written.MoveToImmutable(), placed[^1].Durable, sealedIds, done);
    }

    /// <summary>
    /// Emits the trace events for tick and segment assignment. They are emitted after the append because they include the log position.
    /// </summary>
    private void EmitStageEvents(LogMessage message, LogPosition position, int bytes)
    {
        stations.Emit(new StationEvent(Station.TimeTickStage, channel.Name, message.TimeTick, position, 1)
        {
            Message = message,
            Bytes = bytes,
            At = _stampedAt,
        });
        if (message.Body is InsertBody insert)
        {
            stations.Emit(new StationEvent(Station.SegmentStage, channel.Name, message.TimeTick, position, insert.Rows.Count)
            {
                Segment = insert.Segment,
                At = _placedAt,
            });
        }
    }

    private long Now() => stations.IsEnabled ? time.GetTimestamp() : 0;
}
