using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Streaming;

/// <summary>
/// Station 4: the streaming client, which sends appends to the owner of the pchannel. Retries are bounded in time and number.
/// </summary>
/// <remarks>
/// A Fenced error means that nothing was written, and the append is sent to the next owner. If the reply is lost, the append is resent
/// under the same id, which any owner can deduplicate. The outcome is unknown only if no owner can resolve it in time. Timetick signals
/// and the other requests write nothing, and are always safe to retry.
/// </remarks>
/// <param name="client">A random id that is unique to this client.</param>
public sealed class ChannelAppender(
    IAssignmentResolver resolver, long client, ProxyOptions options, TimeProvider time, IStationSink stations,
    ILoggerFactory loggers) : IWriteClient
{
    private readonly ILogger _logger = new RetryLogger(loggers.CreateLogger<ChannelAppender>(), time);

    // The latest tick seen on each pchannel. Any append sent from now on gets a higher one.
    private readonly ConcurrentDictionary<PChannel, Timestamp> _lastTicks = [];
    private long _number;

    public async ValueTask<Written> AppendAsync(VChannel channel, ImmutableArray<MessageBody> messages, CancellationToken ct)
    {
        var outcome = await WriteAsync(channel, messages, condition: null, key: null, ct);
        return outcome is Stale stale ? throw stale.ToError() : (Written)outcome;
    }

    public async ValueTask<AppendOutcome> WriteAsync(
        VChannel shard, ImmutableArray<MessageBody> messages, AppendCondition? condition, AppendKey? key, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(options.AppendTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        var since = _lastTicks.GetValueOrDefault(shard.PChannel);
        var attempt = new AppendAttempt(new AppendId(client, Interlocked.Increment(ref _number)))
        {
            Trace = Activity.Current is { Recorded: true } call ? call.Context : default,
            Condition = condition,
            Key = key,
        };
        var began = time.GetTimestamp();
        var isSent = false;
        MiniMilvusException? doubt = null;
        try
        {
            for (var refusals = 0; ;)
            {
                isSent = false;
                var (assignment, handler) = await resolver.ResolveAsync(shard.PChannel, bounded.Token);
                isSent = true;
                var sent = stations.IsEnabled ? time.GetTimestamp() : 0;
                try
                {
                    var outcome = await handler.AppendAsync(shard.PChannel, assignment.Term, shard, messages, attempt, bounded.Token);
                    if (outcome is Written { Tick.Value: > 0 } written)
                    {
                        RememberTick(shard.PChannel, written.Tick);
                        if (stations.IsEnabled)
                        {
                            stations.Emit(new StationEvent(
                                Station.ChannelAppender, shard.Name, written.Tick, written.Position, messages.Length) { At = sent });
                        }
                    }

                    return outcome;
                }
                catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
                {
                    isSent = false;
                    await GiveUpOwnerAsync(assignment, ++refusals, e, bounded.Token);
                    if (time.GetElapsedTime(began) > options.AppendTimeout / 2)
                    {
                        // A node holds an append while it opens the log, and a timeout during that wait would leave the outcome unknown.
                        // A signal waits in the same way but writes nothing.
                        await SignalAsync(shard.PChannel, Timestamp.Zero, bounded.Token);
                    }
                }
                catch (MiniMilvusException e) when (e is { Kind: ErrorKind.OutcomeUnknown, Reason: not ErrorReason.CannotDeduplicate }
                    || (doubt is not null && e.Kind == ErrorKind.Unavailable))
                {
                    (doubt, attempt) = (doubt ?? e, attempt with { RepeatedSince = since });
                    Log.AppendInDoubt(_logger, shard, e.Message);
                    await Task.Delay(options.SignalRetryDelay, time, bounded.Token);
                }
            }
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw isSent || doubt is not null
                ? MiniMilvusException.OutcomeUnknown($"append to {shard}: no reply within {options.AppendTimeout}{Because(doubt)}", e)
                : MiniMilvusException.Unavailable(
                    $"append to {shard}: found no owner within {options.AppendTimeout}; nothing was written", e);
        }
        catch (MiniMilvusException e) when (doubt is not null && e.Kind is ErrorKind.Unavailable or ErrorKind.Fenced)
        {
            throw MiniMilvusException.OutcomeUnknown($"append to {shard}: {e.Message}{Because(doubt)}", e);
        }
    }

    public ValueTask<Timestamp> SignalAsync(PChannel channel, Timestamp atLeast, CancellationToken ct) =>
        RequestTickAsync(channel, (owner, term, token) => owner.SignalAsync(channel, term, atLeast, token), ct);

    public ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Timestamp wanted, CancellationToken ct) =>
        RequestTickAsync(channel, (owner, term, token) => owner.GetConfirmedTickAsync(channel, term, wanted, token), ct);

    public ValueTask<Repeated?> FindReceiptAsync(VChannel shard, AppendKey key, CancellationToken ct) =>
        AskAsync(shard.PChannel, "lookup of a receipt", (owner, term, token) => owner.FindReceiptAsync(shard, term, key, token), ct);

    public ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(
        VChannel shard, ImmutableArray<UInt128> documents, CancellationToken ct) =>
        AskAsync(shard.PChannel, "lookup of deletes", (owner, term, token) => owner.FindTombstonesAsync(shard, term, documents, token), ct);

    public ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, KeyClaim claim, CancellationToken ct) =>
        AskAsync(shard.PChannel, "check of keys", (owner, term, token) => owner.CheckKeysAsync(shard, term, claim, token), ct);

    public async ValueTask ReserveAsync(VChannel shard, Turn turn, CancellationToken ct) =>
        await AskAsync(shard.PChannel, "reservation of a turn", async (owner, term, token) =>
        {
            await owner.ReserveAsync(shard, term, turn, token);
            return true;
        }, ct);

    private async ValueTask<Timestamp> RequestTickAsync(
        PChannel channel, Func<IStreamingHandler, Term, CancellationToken, ValueTask<Timestamp>> request, CancellationToken ct)
    {
        var tick = await AskAsync(channel, "timetick signal", request, ct);
        RememberTick(channel, tick);
        return tick;
    }

    /// <summary>Sends a request that writes nothing, so it can be repeated.</summary>
    private async ValueTask<T> AskAsync<T>(
        PChannel channel, string name, Func<IStreamingHandler, Term, CancellationToken, ValueTask<T>> request, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(options.AppendTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            for (var attempt = 1; ; attempt++)
            {
                var (assignment, handler) = await resolver.ResolveAsync(channel, bounded.Token);
                try
                {
                    return await request(handler, assignment.Term, bounded.Token);
                }
                catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
                {
                    await GiveUpOwnerAsync(assignment, attempt, e, bounded.Token);
                }
                catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.OutcomeUnknown
                    && e.Reason is not (ErrorReason.DiskFull or ErrorReason.CannotDeduplicate) && attempt < options.AppendAttemptsMax)
                {
                    await Task.Delay(options.SignalRetryDelay, time, bounded.Token);
                }
            }
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable($"{name} to {channel}: no reply within {options.AppendTimeout}", e);
        }
        catch (MiniMilvusException e) when (e is { Kind: ErrorKind.OutcomeUnknown, Reason: not ErrorReason.CannotDeduplicate })
        {
            throw MiniMilvusException.Unavailable($"{name} to {channel}: {e.Message}", e);
        }
    }

    private static string Because(MiniMilvusException? doubt) => doubt is null ? "" : $", after: {doubt.Message}";

    private void RememberTick(PChannel channel, Timestamp tick) =>
        _lastTicks.AddOrUpdate(channel, static (_, newer) => newer, static (_, known, newer) => Timestamp.Later(known, newer), tick);

    private async ValueTask GiveUpOwnerAsync(ChannelAssignment assignment, int attempt, MiniMilvusException refusal, CancellationToken ct)
    {
        if (attempt >= options.AppendAttemptsMax)
        {
            throw MiniMilvusException.Unavailable(
                $"{assignment.Channel}: {attempt} owners rejected it, the last in term {assignment.Term}; nothing was written", refusal);
        }

        Log.OwnerMoved(_logger, assignment.Channel, assignment.Term, attempt);
        if (refusal.Reason != ErrorReason.NotReady) // An owner that is still opening the log has no successor to wait for.
        {
            await resolver.InvalidateAsync(assignment, ct);
        }
    }
}
