using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;

namespace MiniMilvus.QueryNode.Search;

/// <summary>Blocks a read until the tSafe of each of its shards reaches the guarantee, and returns the read timestamp T (Q1, Q6).</summary>
internal sealed class SafeTimeWaiter(
    QueryNodeOptions options, OracleClock oracle, TimeProvider time, QueryNodeMetrics metrics, IStationSink stations)
{
    public async ValueTask<Timestamp> WaitUntilReachedAsync(ImmutableArray<LoadedShard> shards, ReadPoint point, CancellationToken ct)
    {
        var guarantee = point.Timestamp;
        if (!shards.All(s => s.SafeTime.Value >= point.At(s.Channel)))
        {
            // Compare with the oracle, not the wall clock: any timestamp that the oracle has granted is valid.
            var ahead = await oracle.AheadAsync(guarantee, options.GuaranteeAheadMax, ct);
            if (ahead > options.GuaranteeAheadMax)
            {
                throw MiniMilvusException.Invalid($"guarantee timestamp {guarantee}: expected at most {options.GuaranteeAheadMax} ahead "
                    + $"of the current timestamp, found {ahead}");
            }

            await WaitAsync(shards, point, ct);
        }
        else if (stations.IsEnabled)
        {
            foreach (var shard in shards)
            {
                Emit(shard, shard.SafeTime.Value, hasWaited: false);
            }
        }

        // Every shard outside the ReadCut has applied all writes up to this timestamp. Shards in the cut are read at earlier ones.
        return Timestamp.Later(guarantee, shards.Min(s => s.SafeTime.Value));
    }

    private async ValueTask WaitAsync(ImmutableArray<LoadedShard> shards, ReadPoint point, CancellationToken ct)
    {
        var started = time.GetTimestamp();
        using var waiting = ReadProfile.Enter(ReadPhase.Log);
        using var timeout = new CancellationTokenSource(options.GuaranteeTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        foreach (var shard in shards)
        {
            var (observed, needed) = (shard.SafeTime.Value, point.At(shard.Channel));
            try
            {
                await shard.SafeTime.WaitAsync(needed, either.Token);
            }
            catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
            {
                throw MiniMilvusException.Unavailable(
                    $"{shard.Channel}: expected tSafe to reach the guarantee {needed} within {options.GuaranteeTimeout}, "
                    + $"found {shard.SafeTime.Value}", e);
            }

            if (stations.IsEnabled)
            {
                Emit(shard, observed, hasWaited: observed < needed);
            }
        }

        metrics.WaitTime.Record(time.GetElapsedTime(started).TotalMilliseconds);
    }

    /// <param name="observed">The shard's tSafe when the search first checked it.</param>
    private void Emit(LoadedShard shard, Timestamp observed, bool hasWaited) =>
        stations.Emit(new StationEvent(Station.SafeTimeReached, shard.Channel.Name, observed, LogPosition.Beginning, hasWaited ? 1 : 0));
}
