using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;

namespace MiniMilvus.Proxy.Writes;

// Every insert, upsert and delete runs in rounds. Most need one:
//
//   1. Plan: read what the write depends on, and make one append for each shard that has not applied it (WritePlan).
//   2. Append to those shards at once. Each answers Written, Repeated or Stale, or fails.
//   3. If all have applied it, reply. If one has failed, report which have it: a failed append may have been written (WriteProgress).
//   4. Otherwise some were stale, and wrote nothing. Catch up with what has changed, and begin the next round.
//
//   stale because of   before the next round
//   rows               reserve a turn, if the plan removes rows by a filter (S22)
//   another's turn     the same, and pause
//   a new field        wait for the schema. Fail if the client has named the old one and nothing is written yet (S11)
//   a truncation       forget the shards that have applied it, because their rows went with the old partition (S10)

/// <summary>Plans a write, appends it and repeats what was stale (S13, decision 18).</summary>
/// <param name="onApplied">Is told of each tick before the client can learn of it.</param>
internal sealed class WriteRunner(
    IWriteClient streaming, Catalog catalog, ITimestampOracle oracle, MessageRoom room, Action<VChannel, Timestamp> onApplied,
    ProxyOptions options, TimeProvider time)
{
    private const int RoundsMax = 100;

    /// <summary>However long they take, a request gets this many rounds, so that a large one can use its turn.</summary>
    private const int RoundsMin = 3;

    private static readonly TimeSpan s_pauseMin = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan s_pauseMax = TimeSpan.FromMilliseconds(400);

    /// <param name="keyed">Null if the request has no idempotency key.</param>
    public async ValueTask<WriteProgress> RunAsync(CollectionRecord collection, WritePlan plan, KeyedRequest? keyed, CancellationToken ct)
    {
        await using var turn = new WriteTurn(streaming, oracle, time);
        var run = new Run(plan, keyed, turn, new Backoff(time, s_pauseMin, s_pauseMax)) { Collection = collection };
        var (began, reservedBytes) = (time.GetTimestamp(), room.Current.MessageBytes);
        for (var round = 1; ; round++)
        {
            var roundBegan = time.GetTimestamp();
            var writes = await PlanAsync(run, ct);
            var replies = await AppendAsync(run, writes, ct);
            if (replies.Length == writes.Length && Array.TrueForAll(replies, reply => reply.Outcome is Written or Repeated))
            {
                return run.Progress;
            }

            var isLastRound = round == RoundsMax || (round >= RoundsMin && time.GetElapsedTime(began) > options.ReadTimeout);
            if (isLastRound || Array.Exists(replies, reply => reply.Error is not null))
            {
                throw ErrorOf(run, replies, round);
            }

            try
            {
                await HandleStaleAsync(run, [.. replies.Where(reply => reply.Outcome is Stale)], time.GetElapsedTime(roundBegan), ct);
            }
            catch (MiniMilvusException e) when (run.Progress.HasWritten)
            {
                throw run.Progress.PartlyApplied(e, e.Message);
            }

            room.Current.ReleaseMessagesSince(reservedBytes);
        }
    }

    private static MiniMilvusException ErrorOf(Run run, Reply[] replies, int rounds)
    {
        var contention = MiniMilvusException.Unavailable(ErrorReason.RateLimited,
            $"collection '{run.Collection.Name}': the rows were changed concurrently in each of {rounds} attempts; try again");
        List<(ShardWrite, MiniMilvusException)> failed =
        [
            .. replies.Where(reply => reply.Error is not null).Select(reply => (reply.Write, reply.Error!)),
            .. replies.Where(reply => reply.Outcome is Stale).Select(reply => (reply.Write, contention)),
        ];
        return run.Progress.ErrorOf(failed.Count > 0 ? failed : [(replies[0].Write, contention)]);
    }

    private async ValueTask<ImmutableArray<ShardWrite>> PlanAsync(Run run, CancellationToken ct)
    {
        if (!run.Discarded.IsDefault)
        {
            return run.Discarded;
        }

        var shards = run.PendingShards;
        try
        {
            var writes = await run.Plan.PlanAsync(run.Collection, shards, ct);
            return run.Keyed?.WithOtherShards(writes, shards) ?? writes;
        }
        catch (MiniMilvusException e)
        {
            // An earlier attempt may be the cause, for example by filling an array. The shards that have its receipt need no plan.
            if (run is { Keyed.MayBeRepeat: true, Plan.NeedsAllShards: false } && e.Kind != ErrorKind.Unavailable
                && await FindReceiptsAsync(run, run.Keyed, shards, ct))
            {
                return run.PendingShards.IsEmpty ? [] : await PlanAsync(run, ct);
            }

            if (run.Progress.HasWritten)
            {
                throw run.Progress.PartlyApplied(e, e.Message);
            }

            throw;
        }
    }

    private async Task<bool> FindReceiptsAsync(Run run, KeyedRequest keyed, ImmutableArray<VChannel> shards, CancellationToken ct)
    {
        var found = await Task.WhenAll(shards.Select(shard => keyed.LookUpAsync(streaming, shard, ct)));
        foreach (var (shard, receipt) in shards.Zip(found))
        {
            if (receipt is not null)
            {
                run.Progress.Add(new ShardWrite(shard, [], 0), receipt.Tick);
            }
        }

        return found.Any(receipt => receipt is not null);
    }

    private async ValueTask<Reply[]> AppendAsync(Run run, ImmutableArray<ShardWrite> writes, CancellationToken ct)
    {
        // The last receipt of a replacement proves that all shards have accepted one round (S19).
        var isLastHeldBack = run is { Keyed: not null, Plan.NeedsAllShards: true } && !writes.IsEmpty;
        var replies = await Task.WhenAll(writes.SkipLast(isLastHeldBack ? 1 : 0).Select(write => AppendAsync(run, write, ct)));
        if (isLastHeldBack && Array.TrueForAll(replies, reply => reply.Outcome is Written))
        {
            replies = [.. replies, await AppendAsync(run, writes[^1], ct)];
        }

        foreach (var (write, outcome, _) in replies)
        {
            var tick = (outcome as Written)?.Tick ?? (outcome as Repeated)?.Tick;
            if (tick is not null)
            {
                onApplied(write.Channel, tick.Value);
                run.Progress.Add(write, tick.Value);
            }
        }

        return replies;
    }

    private async Task<Reply> AppendAsync(Run run, ShardWrite write, CancellationToken ct)
    {
        var condition = write.Condition is null ? null : write.Condition with { WaitsSince = run.Turn.WaitsSince };
        try
        {
            var outcome = run.Keyed is null || run.Progress.Has(write.Channel)
                ? await streaming.WriteAsync(write.Channel, write.Messages, condition, key: null, ct)
                : await run.Keyed.AppendAsync(streaming, write with { Condition = condition }, ct);
            return new Reply(write, outcome, Error: null);
        }
        catch (MiniMilvusException e)
        {
            return new Reply(write, Outcome: null, e);
        }
    }

    /// <summary>Prepares the next round.</summary>
    private async ValueTask HandleStaleAsync(Run run, List<Reply> replies, TimeSpan lastRound, CancellationToken ct)
    {
        var stale = replies.Select(reply => (Stale)reply.Outcome!).DistinctBy(s => s.Cause).ToDictionary(s => s.Cause);
        var planned = run.Collection;
        if (stale.ContainsKey(StaleCause.Schema))
        {
            await catalog.SchemaAfterAsync(planned.Id, planned.Schema.Version, ct);
        }

        run.Collection = Catalog.Require(await catalog.FreshAsync(ct), planned.Database, planned.Id);
        if (stale.TryGetValue(StaleCause.Partition, out var dropped) && run.Collection.Partitions.SequenceEqual(planned.Partitions))
        {
            throw dropped.ToError();
        }

        var lost = run.Progress.FindLost(run.Collection).ToList();
        if (run.Keyed is null && lost.Count > 0)
        {
            run.Progress.Clear();
        }
        else if (!run.Plan.NeedsAllShards && lost.Exists(shard => !run.Keyed!.TryGetEarlier(shard, out _)))
        {
            // A shard does not apply a key twice. So the request is ordered before the truncation, which removes its other rows too.
            run.Discarded = [.. replies.Select(reply => reply.Write with { Messages = [], Condition = null })];
            return;
        }

        if (run.Plan.IsSchemaBound && run.Collection.Schema.Version > planned.Schema.Version && !run.Progress.HasWritten)
        {
            throw MiniMilvusException.Conflict(ErrorReason.SchemaMismatch,
                $"collection '{planned.Name}': expected schema version {run.Collection.Schema.Version}, found {planned.Schema.Version}");
        }

        if (stale.ContainsKey(StaleCause.Rows) || stale.ContainsKey(StaleCause.Turn))
        {
            await run.Turn.JoinQueueAsync(ct);
            if (run.Plan.ReservesTurn)
            {
                await run.Turn.ReserveAsync(run.PendingShards, replies[0].Write.Condition?.Filter, lastRound, ct);
            }
        }

        // A conflict needs no pause, because the next read waits until the conflicting write is durable.
        if (stale.ContainsKey(StaleCause.Turn))
        {
            await run.Pause.WaitAsync(ct);
        }
    }

    /// <summary>It has either an outcome or an error.</summary>
    private readonly record struct Reply(ShardWrite Write, AppendOutcome? Outcome, MiniMilvusException? Error);

    private sealed record Run(WritePlan Plan, KeyedRequest? Keyed, WriteTurn Turn, Backoff Pause)
    {
        public WriteProgress Progress => Plan.Progress;

        public required CollectionRecord Collection { get; set; }

        /// <summary>If set, the request ends with these writes, which have only receipts.</summary>
        public ImmutableArray<ShardWrite> Discarded { get; set; }

        public ImmutableArray<VChannel> PendingShards =>
            Plan.NeedsAllShards ? Collection.Channels : Collection.Channels.RemoveAll(Progress.Has);
    }
}
