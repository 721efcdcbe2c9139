using System.Collections.Immutable;
using System.Threading.Channels;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.StreamingNode.Keys;
using MiniMilvus.StreamingNode.Recovery;
using MiniMilvus.StreamingNode.Tail;
using MiniMilvus.StreamingNode.Ticks;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Owns one pchannel for one term. It fences the log, replays it, rolls back any open transaction, writes the first tick, and then serves
/// appends. Any failure stops the owner permanently, and the channel is reassigned in a higher term.
/// <code>
/// append ─► BacklogThrottle ─► Sequencer ─► log ─► AckTracker ─┬─► 1. TailBuffer ─► readers
///                                                              └─► 2. ack
/// </code>
/// </summary>
internal sealed class ChannelOwner : IAsyncDisposable
{
    /// <summary>A new tick wakes every reader of the log, so Strong reads share one for this long (decision 25).</summary>
    private static readonly TimeSpan s_tickAgeMax = TimeSpan.FromMilliseconds(100);

    private readonly ChannelAssignment _assignment;
    private readonly StreamingNodeOptions _options;
    private readonly ILogWriter _writer;
    private readonly BacklogThrottle _throttle;
    private readonly RecentAppends _recent;
    private readonly RecentReceipts _receipts;
    private readonly ReceiptArchive? _archive;
    private readonly Channel<SequencerRequest> _requests;
    private readonly Channel<UnackedItem> _unacked;
    private readonly CancellationTokenSource _stop = new();
    private TimeTickStage _ticks = null!;
    private Task _running = Task.CompletedTask;

    private ChannelOwner(ChannelAssignment assignment, StreamingNodeOptions options, ILogWriter writer, TailBuffer tail,
        ChannelRecovery state, IObjectStore? objects, IMetaStore meta, MemoryBudget memory, TimeProvider time)
    {
        (_assignment, _options, _writer, Tail) = (assignment, options, writer, tail);
        (Backlog, _recent, _receipts) = (state.Backlog, state.Recent, state.Receipts);
        ReplayedFrom = state.FirstTick;
        _archive = objects is null ? null
            : new ReceiptArchive(assignment.Channel, _receipts, objects, meta, time) { LogEnd = state.LastTick };
        _throttle = new BacklogThrottle(assignment.Channel, Backlog, memory, options, time);
        _requests = Channel.CreateBounded<SequencerRequest>(new BoundedChannelOptions(options.QueueRequestsMax) { SingleReader = true });
        _unacked = Channel.CreateBounded<UnackedItem>(
            new BoundedChannelOptions(options.UnackedRequestsMax) { SingleReader = true, SingleWriter = true });
    }

    public ChannelAssignment Assignment => _assignment;

    public TailBuffer Tail { get; }

    public BacklogGauge Backlog { get; }

    public BacklogThrottle Throttle => _throttle;

    /// <summary>The result of <see cref="Checkpoint.SubscriptionHolds.ShareUsed"/> at the last truncation.</summary>
    public double SubscriptionHoldUsed { get; set; }

    public RecoveryCheckpointer? Checkpointer { get; private set; }

    public KeyOwners Keys { get; private set; } = null!;

    public Turns Turns { get; private set; } = null!;

    /// <summary>If null, only the keys of the shards that were created in this term are known.</summary>
    public KeyLoader? KeyLoader { get; set; }

    /// <summary>Completes when the owner stops. If it failed, the task holds the first error.</summary>
    public Task Running => _running;

    public LogPosition Confirmed => _writer.Confirmed;

    /// <inheritdoc cref="ChannelRecovery.FirstTick"/>
    public Timestamp? ReplayedFrom { get; }

    /// <param name="prepared">Recovery state from reading the log before the takeover, if any.</param>
    /// <param name="checkpoints">Null if recovery checkpoints are not used.</param>
    /// <param name="objects">
    /// Stores the receipts, which record the idempotency keys already used. If null, appends with such keys are rejected.
    /// </param>
    /// <param name="reconcile">Compares the replayed state with the metadata before anything is written.</param>
    public static async Task<ChannelOwner> OpenAsync(
        ChannelAssignment assignment, IWoodpecker woodpecker, ICoordinator coordinator, IEnumerable<CollectionRecord> collections,
        StreamingNodeOptions options, MemoryBudget memory, TimeProvider time, IStationSink stations, ChannelRecovery? prepared,
        RecoveryStore? checkpoints, IObjectStore? objects, IMetaStore meta, Func<ChannelRecovery, Task>? reconcile, CancellationToken ct)
    {
        var channel = assignment.Channel;
        var recovery = prepared ?? new ChannelRecovery(channel, collections, options, checkpoints);
        if (prepared is null)
        {
            recovery.Prefetch(ct);
        }

        var writer = await woodpecker.OpenWriterAsync(channel.Name, assignment.Term, ct);
        Emit(Station.LogFenced);
        try
        {
            TailBuffer tail;
            try
            {
                tail = await recovery.ReplayAsync(woodpecker, writer.Confirmed, ct);
            }
            catch (MiniMilvusException e) when (prepared is not null && e.Kind == ErrorKind.NotFound)
            {
                // The log was truncated past the prepared state.
                recovery = new ChannelRecovery(channel, collections, options, checkpoints);
                tail = await recovery.ReplayAsync(woodpecker, writer.Confirmed, ct);
            }

            if (prepared is not null || recovery.IsFromCheckpoint)
            {
                // The recovered backlog may include entries that the previous owner has since truncated.
                recovery.Backlog.Release((await woodpecker.GetWatermarksAsync(channel.Name, ct)).TruncatedUntil);
            }

            await (reconcile?.Invoke(recovery) ?? Task.CompletedTask);
            Emit(Station.LogReplayed);
            var owner = new ChannelOwner(assignment, options, writer, tail, recovery, objects, meta, memory, time);
            var ticks = new TimeTickStage(channel, assignment.Term, coordinator, recovery.LastTick);
            var isFullyTruncated = recovery.LastTick == Timestamp.Zero && writer.Confirmed != LogPosition.Beginning;
            await owner.BeginTermAsync(ticks, recovery, ct);
            if (isFullyTruncated)
            {
                // No earlier appends were replayed, so their retries cannot be deduplicated.
                recovery.Recent.MarkIncompleteUntil(ticks.Last);
            }

            Emit(Station.TermBegun);
            owner.Checkpointer =
                checkpoints is null ? null : new RecoveryCheckpointer(channel, recovery, checkpoints, owner._archive, options, time);
            tail.ChargeTo(memory);
            owner.Keys = new KeyOwners(memory.KeyOwners, ticks.Last);
            owner.Keys.Recover(channel, tail.Last(int.MaxValue).Select(entry => entry.Message), collections, recovery.FlushedCollections);
            owner._ticks = ticks;
            owner.Turns = new Turns(ticks.Last, time);
            var segments = new SegmentStage(assignment.Term, options, coordinator, recovery.Shards);
            owner._running = owner.RunAsync(segments, time, stations);
            return owner;
        }
        catch
        {
            await writer.DisposeAsync();
            throw;
        }

        void Emit(Station station)
        {
            if (stations.IsEnabled)
            {
                stations.Emit(new StationEvent(station, channel.Name, Timestamp.Zero, writer.Confirmed, assignment.Term.Value));
            }
        }
    }

    public async ValueTask<AppendOutcome> AppendAsync(
        VChannel channel, ImmutableArray<MessageBody> bodies, AppendAttempt attempt, CancellationToken ct)
    {
        var done = new TaskCompletionSource<AppendOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        var request = new AppendRequest(channel, bodies, attempt, done);
        if (attempt.Key is { } key)
        {
            await LoadReceiptsAsync(key, ct);
        }

        KeyLoader?.Observe(channel, bodies);

        // A retry is not delayed, because it may already be in the log. If it is not, the sequencer still checks for overload.
        if (request.IsSubjectToBackpressure && attempt.RepeatedSince is null)
        {
            // Wait before queuing the request. A wait in the sequencer would delay all callers and let its timestamps go stale (T8).
            await _throttle.DelayIfNeededAsync(request, ct);
            await _writer.AdmitAsync(ct);
        }

        await SubmitAsync(request, ct);
        return await done.Task.WaitAsync(ct);
    }

    /// <inheritdoc cref="IStreamingHandler.FindReceiptAsync"/>
    public async ValueTask<Repeated?> FindReceiptAsync(AppendKey key, CancellationToken ct)
    {
        await LoadReceiptsAsync(key, ct);

        // Only the current term gets a tick, so no successor has a receipt that this owner lacks.
        var now = await GetConfirmedTickAsync(Timestamp.Zero, ct);
        if (_receipts.Find(key, now) is not { } first)
        {
            return null;
        }

        if (first.Tick > now)
        {
            await SignalAsync(Timestamp.Zero, ct); // Waits until that append is durable.
        }

        return new Repeated(first.Tick, first.Receipt);
    }

    /// <inheritdoc cref="IStreamingHandler.FindTombstonesAsync"/>
    public async ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(ImmutableArray<UInt128> documents, CancellationToken ct)
    {
        await (_archive?.LoadAsync(ct) ?? Task.CompletedTask);
        var now = await GetConfirmedTickAsync(Timestamp.Zero, ct);
        var (found, changedAt) = _receipts.FindTombstones(documents, now);
        if (changedAt > now)
        {
            await SignalAsync(Timestamp.Zero, ct); // Waits until that append is durable.
        }

        return found;
    }

    /// <inheritdoc cref="IStreamingHandler.CheckKeysAsync"/>
    public ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, KeyClaim claim, CancellationToken ct) =>
        KeyLoader?.CheckAsync(shard, claim, ct) ?? new(Keys.Check(shard, claim));

    /// <summary>Publishes a tick of at least the given timestamp, once all earlier appends are durable.</summary>
    public ValueTask<Timestamp> SignalAsync(Timestamp atLeast, CancellationToken ct) => RequestTickAsync(atLeast, waitsForLog: true, ct);

    /// <summary>Like <see cref="SignalAsync"/>, but returns the last published tick if that is recent or appends are pending.</summary>
    /// <param name="wanted">If zero, no tick counts as recent.</param>
    public async ValueTask<Timestamp> GetConfirmedTickAsync(Timestamp wanted, CancellationToken ct)
    {
        if (wanted == Timestamp.Zero || Tail.Tick < wanted.Minus(s_tickAgeMax))
        {
            return await RequestTickAsync(wanted, waitsForLog: false, ct);
        }

        await _ticks.RequireTermAsync(ct);
        return Tail.Tick;
    }

    /// <summary>Saves the receipts of all durable appends, so that the log can be truncated (S14).</summary>
    public async Task SaveReceiptsAsync(CancellationToken ct)
    {
        if (_archive is not null && _receipts.IsUsed)
        {
            // SignalAsync returns a new tick once all earlier appends are durable.
            await _archive.SaveAsync(await SignalAsync(Timestamp.Zero, ct), ct);
        }
    }

    /// <summary>
    /// Writes a tick if the log has rolled over and then stayed idle. Readers hold the log from their last message or transaction, so
    /// without a newer message its log segment could never be deleted.
    /// </summary>
    /// <param name="next">The position of the log's next entry.</param>
    public ValueTask AdvanceIdleReadersAsync(LogPosition next, CancellationToken ct) =>
        (next.Entry == 0 && next > Confirmed)
        || (next.Entry == 1 && next == Confirmed && Tail.Last(1) is [{ Message.Body: not TimeTickBody }])
            ? SubmitAsync(new StoredTickRequest(IsRefusable: false), ct)
            : default;

    public async ValueTask DisposeAsync()
    {
        _stop.Cancel();
        // Wait without rethrowing. Reading Exception marks a failure as observed.
        await _running.ContinueWith(
            static t => t.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        await _writer.DisposeAsync();
        // Wait for any checkpoint save in progress. WhenAny does not throw if the save was cancelled.
        await Task.WhenAny(Checkpointer?.Saved ?? Task.CompletedTask);
        _stop.Dispose();
    }

    private async ValueTask LoadReceiptsAsync(AppendKey key, CancellationToken ct)
    {
        var archive = _archive ?? throw MiniMilvusException.Invalid(
            ErrorReason.NotSupported, $"pchannel {_assignment.Channel}: idempotency keys require an object store");
        if (key.MayBeRepeat)
        {
            await archive.LoadAsync(ct);
        }
    }

    private async ValueTask<Timestamp> RequestTickAsync(Timestamp atLeast, bool waitsForLog, CancellationToken ct)
    {
        var done = new TaskCompletionSource<Timestamp>(TaskCreationOptions.RunContinuationsAsynchronously);
        await SubmitAsync(new SignalRequest(atLeast, waitsForLog, done), ct);
        return await done.Task.WaitAsync(ct);
    }

    private async ValueTask SubmitAsync(SequencerRequest request, CancellationToken ct)
    {
        try
        {
            await _requests.Writer.WriteAsync(request, ct);
        }
        catch (ChannelClosedException e)
        {
            throw MiniMilvusException.Fenced(
                $"pchannel {_assignment.Channel}: this owner (term {_assignment.Term}) has stopped; nothing was written", e);
        }
    }

    /// <summary>Starts the term: rolls back any transaction left open by an earlier term and writes the first tick (T2, S10).</summary>
    private async Task BeginTermAsync(TimeTickStage ticks, ChannelRecovery recovery, CancellationToken ct)
    {
        var grant = await ticks.BeginGroupAsync(count: 2 + recovery.LostDdl.Count, ct);
        if (recovery.OpenTransaction is { } openTransaction)
        {
            await WriteAsync(new RollbackTransactionBody(), openTransaction.Channel, grant.Next(), openTransaction.TimeTick, ct);
        }

        foreach (var (shard, body) in recovery.LostDdl)
        {
            await WriteAsync(body, shard, grant.Next(), transaction: Timestamp.Zero, ct);
        }

        await WriteAsync(new TimeTickBody(), channel: null, grant.Next(), transaction: Timestamp.Zero, ct);
    }

    private async Task WriteAsync(MessageBody body, VChannel? channel, Timestamp tick, Timestamp transaction, CancellationToken ct)
    {
        var message =
            new LogMessage { Term = _assignment.Term, TimeTick = tick, Channel = channel, Transaction = transaction, Body = body };
        var entry = MessageCodec.Encode(message);
        // Bypass backpressure. A channel must open even if its log is full, because only an open channel can free log space.
        var pending = (await _writer.AppendBatchAsync([entry], isRefusable: false, ct))[0];
        await pending.Durable.WaitAsync(ct);
        Tail.Publish(message with { Position = pending.Position }, entry.Length);
        Backlog.Add(pending.Position, entry.Length);
    }

    private async Task StoreTicksAsync(TimeProvider time, CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(_options.TimeTickInterval, time, ct);
            await _requests.Writer.WriteAsync(new StoredTickRequest(), ct);
        }
    }

    private async Task RunAsync(SegmentStage segments, TimeProvider time, IStationSink stations)
    {
        using var keyMemory = Keys;
        var channel = _assignment.Channel;
        var sequencer = new Sequencer(channel, _assignment.Term, _writer, _ticks, segments, _requests, _unacked.Writer, Tail,
            _options, _throttle, _recent, _receipts, Keys, Turns, Checkpointer, time, stations);
        var tracker = new AckTracker(channel, _assignment.Term, _writer, _unacked.Reader, Tail, Backlog, stations);
        var loops =
            new List<Task> { sequencer.RunAsync(_stop.Token), tracker.RunAsync(_stop.Token), _writer.Stopped.WaitAsync(_stop.Token) };
        if (_options.TimeTickPersist == TimeTickPersistence.All)
        {
            loops.Add(StoreTicksAsync(time, _stop.Token));
        }

        var firstStopped = await Task.WhenAny(loops);
        var reason = firstStopped.Exception?.InnerException ?? _writer.Failure
            ?? MiniMilvusException.Unavailable($"pchannel {channel}: the owner of term {_assignment.Term} was stopped");
        _stop.Cancel();
        _requests.Writer.TryComplete(reason);
        foreach (var loop in loops)
        {
            await loop.ContinueWith(
                static t => t.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        }

        var outcomeUnknown = MiniMilvusException.OutcomeUnknown(
            $"pchannel {channel}: the owner stopped before the append was acknowledged: {reason.Message}", reason);
        AckTracker.Drain(_unacked.Reader, outcomeUnknown);
        while (_requests.Reader.TryRead(out var request))
        {
            var nothingWritten = MiniMilvusException.Fenced($"pchannel {channel}: the owner stopped; nothing was written", reason);
            _ = request switch
            {
                AppendRequest append => append.Done.TrySetException(nothingWritten),
                SignalRequest signal => signal.Done.TrySetException(nothingWritten),
                _ => false,
            };
        }

        Tail.Close(reason);
        if (!firstStopped.IsCanceled)
        {
            throw reason;
        }
    }
}
