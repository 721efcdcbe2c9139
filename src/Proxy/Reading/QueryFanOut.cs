using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Reading;

/// <summary>
/// Sends a read to the query nodes of a collection (<see cref="ReplicaReader"/>), and at the same time asks the owners of its pchannels for
/// a tick at or above the guarantee (decision 6). An owner with no pending writes replies immediately, so a read does not wait for a
/// periodic tick. The signal is skipped if the tick is known to be published.
/// </summary>
internal sealed class QueryFanOut(
    IQueryRouter router, IStreamingClient streaming, ReadFloors floors, ProxyOptions options, TimeProvider time,
    ILogger<QueryFanOut> logger)
{
    /// <summary>How long to wait before sending a skipped signal after all. A query node may have restarted.</summary>
    private static readonly TimeSpan s_signalDelay = TimeSpan.FromMilliseconds(20);

    /// <summary>How often reads without a recent guarantee ask a log for a tick.</summary>
    private static readonly TimeSpan s_refreshInterval = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<PChannel, long> _refreshedAt = [];

    // The highest tick that is known to be published, per channel.
    private readonly ConcurrentDictionary<PChannel, Timestamp> _reached = [];

    private readonly ReplicaReader _replicas = new(router, options, time, new RetryLogger(logger, time));

    public async ValueTask<ImmutableArray<T>> ReadAsync<T>(
        CollectionRecord collection, ReadSnapshot snapshot, NodeRead<T> read, CancellationToken ct)
        where T : IReadResult
    {
        var (at, guarantee, timeout) = (snapshot.Point, snapshot.Point.Timestamp, CallerDeadline.ReadTimeout(options, time));
        using var stop = new CancellationTokenSource(timeout, time);
        using var link = ct.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), stop);
        var isReached = guarantee <= Timestamp.Eventually
            || collection.Channels.All(c => _reached.GetValueOrDefault(c.PChannel) >= at.At(c));
        MiniMilvusException? full = null;
        var signals = isReached ? Task.CompletedTask : SignalAsync(collection, guarantee, GiveUp, stop.Token);
        try
        {
            var reading = _replicas.ReadAsync(collection, at, read, stop.Token);
            if (isReached && guarantee > Timestamp.Eventually && !reading.IsCompleted
                && await Task.WhenAny(reading, Task.Delay(s_signalDelay, time, stop.Token)) != reading)
            {
                signals = SignalAsync(collection, guarantee, whenFull: null, stop.Token);
            }

            var results = await reading;
            var reached = results.Min(r => r.Snapshot);
            foreach (var channel in collection.Channels)
            {
                Remember(channel.PChannel, reached);
            }

            snapshot.Pin(reached);
            floors.Raise(collection, at.Cut.IsNone ? ReadPoint.AtLeast(reached) : at);
            return ImmutableCollectionsMarshal.AsImmutableArray(results);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw full ?? MiniMilvusException.Unavailable(
                $"collection '{collection.Name}': no answer at timestamp {guarantee} within {timeout} (Proxy:ReadTimeout)", e);
        }
        finally
        {
            stop.Cancel();
            await signals;
        }

        void GiveUp(MiniMilvusException noTick)
        {
            full = noTick;
            stop.Cancel();
        }
    }

    /// <summary>An owner publishes a tick before it acknowledges the write, so a read at that tick needs no signal.</summary>
    public void RecordWrite(VChannel shard, Timestamp tick) => Remember(shard.PChannel, tick);

    /// <summary>Asks the owners for their confirmed ticks, unless a log is known to have passed the timestamp (decision 25).</summary>
    /// <param name="fresh">Granted before this call, so the ticks cover all that was acked before any write below it began.</param>
    public async ValueTask<ReadCut> FindCutAsync(CollectionRecord collection, Timestamp fresh, CancellationToken ct)
    {
        var logs = LogsOf(collection).FindAll(log => _reached.GetValueOrDefault(log) < fresh);
        if (logs.Count == 0)
        {
            return ReadCut.None;
        }

        using var waiting = ReadProfile.Enter(ReadPhase.Log);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var asking = Task.WhenAll(logs.ConvertAll(log => GetConfirmedTickAsync(log, fresh, stop.Token)));
        var reaching = Task.CompletedTask;
        try
        {
            if (!asking.IsCompleted && await Task.WhenAny(asking, Task.Delay(s_signalDelay, time, stop.Token)) != asking)
            {
                // An owner that this proxy cannot reach, or its successor, may still be sending ticks to the query nodes.
                reaching = ReachAsync(collection, fresh, stop.Token);
                if (await Task.WhenAny(asking, reaching) == reaching
                    && reaching.Exception?.InnerException is not MiniMilvusException { Reason: ErrorReason.DiskFull })
                {
                    await reaching;
                    return ReadCut.None;
                }
            }

            var (ticks, behind) = (await asking, ReadCut.None.Confirmed);
            foreach (var shard in collection.Channels.Where(c => logs.Contains(c.PChannel)))
            {
                var tick = ticks[logs.IndexOf(shard.PChannel)];
                behind = tick < fresh ? behind.Add(shard, tick) : behind;
            }

            return new ReadCut(behind);
        }
        finally
        {
            stop.Cancel();
            await Task.WhenAny(Task.WhenAll(asking, reaching));
        }
    }

    /// <summary>The highest confirmed tick of the collection's logs. It covers every acknowledged write.</summary>
    public async Task<Timestamp> FindLastTickAsync(CollectionRecord collection, CancellationToken ct) =>
        (await Task.WhenAll(LogsOf(collection).Select(async log =>
        {
            var tick = await streaming.GetConfirmedTickAsync(log, Timestamp.Zero, ct);
            Remember(log, tick);
            return tick;
        }))).Max();

    /// <summary>Waits until the shards reach the guarantee, and returns the tSafe of each.</summary>
    public async Task<Dictionary<VChannel, Timestamp>> ReachAsync(CollectionRecord collection, Timestamp guarantee, CancellationToken ct)
    {
        var read = new NodeRead<SafeTimes>(async (target, _, _, token) => new(target.Channels,
            await Task.WhenAll(target.Channels.Select(c => target.Node.ReachAsync(collection.Id, [c], guarantee, token).AsTask()))));
        var nodes = await ReadAsync(collection, new ReadSnapshot(ReadPoint.Exactly(guarantee)), read, ct);
        return nodes.SelectMany(node => node.Shards.Zip(node.Ticks)).ToDictionary();
    }

    /// <summary>
    /// Asks the logs for a tick, unless that was done recently. An idle log publishes none unasked, so it would hide the writes of the
    /// other shards and keep rows from expiring. The wait is short and never fails, because the read does not depend on it.
    /// </summary>
    public async ValueTask RefreshTicksAsync(CollectionRecord collection, CancellationToken ct)
    {
        if ((collection.Channels.Length == 1 && TimeToLive.Of(collection) is null)
            || collection.Channels.Select(c => c.PChannel).Where(TryBeginRefresh).ToList() is not [_, ..] logs)
        {
            return;
        }

        using var waiting = ReadProfile.Enter(ReadPhase.Log);
        using var timeout = new CancellationTokenSource(s_signalDelay, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            await Task.WhenAll(logs.Select(RequestTickAsync)).WaitAsync(either.Token);
            await ReachAsync(collection, collection.Channels.Min(c => _reached.GetValueOrDefault(c.PChannel)), either.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or MiniMilvusException)
        {
            ct.ThrowIfCancellationRequested();
        }

        // It may outlast the read, so that the tick of a slow owner serves the next one.
        async Task RequestTickAsync(PChannel log)
        {
            using var limit = new CancellationTokenSource(options.ReadTimeout, time);
            _ = (await Task.WhenAny(GetConfirmedTickAsync(log, Timestamp.Zero, limit.Token))).Exception;
        }
    }

    private static List<PChannel> LogsOf(CollectionRecord collection)
    {
        var logs = new List<PChannel>(collection.Channels.Length);
        foreach (var shard in collection.Channels)
        {
            if (!logs.Contains(shard.PChannel))
            {
                logs.Add(shard.PChannel);
            }
        }

        return logs;
    }

    private bool TryBeginRefresh(PChannel log) => _refreshedAt.TryGetValue(log, out var last)
        ? time.GetElapsedTime(last) >= s_refreshInterval && _refreshedAt.TryUpdate(log, time.GetTimestamp(), last)
        : _refreshedAt.TryAdd(log, time.GetTimestamp());

    /// <summary>If the owner fails, its shards are read at the fresh timestamp, which is always correct.</summary>
    private async Task<Timestamp> GetConfirmedTickAsync(PChannel channel, Timestamp fresh, CancellationToken ct)
    {
        try
        {
            var tick = await streaming.GetConfirmedTickAsync(channel, fresh, ct);
            Remember(channel, tick);
            return tick;
        }
        catch (MiniMilvusException e)
        {
            Log.SignalFailed(logger, channel, e.Message);
            return fresh;
        }
    }

    private void Remember(PChannel channel, Timestamp reached) =>
        _reached.AddOrUpdate(channel, static (_, now) => now, static (_, known, now) => Timestamp.Later(known, now), reached);

    private Task SignalAsync(CollectionRecord collection, Timestamp atLeast, Action<MiniMilvusException>? whenFull, CancellationToken ct) =>
        Task.WhenAll(LogsOf(collection).ConvertAll(channel => SignalAsync(channel, atLeast, whenFull, ct)));

    /// <summary>A signal only speeds up the tick, so errors are just logged. The read reports any real problem.</summary>
    /// <param name="whenFull">Called if the tick cannot come until there is space in the bucket.</param>
    private async Task SignalAsync(PChannel channel, Timestamp atLeast, Action<MiniMilvusException>? whenFull, CancellationToken ct)
    {
        try
        {
            await streaming.SignalAsync(channel, atLeast, ct);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull)
        {
            whenFull?.Invoke(e);
        }
        catch (MiniMilvusException e)
        {
            Log.SignalFailed(logger, channel, e.Message);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            // The read has finished, so the tick is no longer needed.
        }
    }

    private sealed record SafeTimes(ImmutableArray<VChannel> Shards, Timestamp[] Ticks) : IReadResult
    {
        public Timestamp Snapshot => Ticks.Min();
    }
}
