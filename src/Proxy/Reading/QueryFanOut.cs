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
/// a tick at or above the guarantee (decision 6). An owner with no pending writes replies immediately, so a Strong read does not wait for a
/// periodic tick. The signal is skipped if an earlier read has already reached the guarantee.
/// </summary>
internal sealed class QueryFanOut(
    IQueryRouter router, IStreamingClient streaming, ProxyOptions options, TimeProvider time, ILogger<QueryFanOut> logger)
{
    /// <summary>
    /// How long to wait before sending a skipped signal after all. A query node may have restarted since the earlier read.
    /// </summary>
    private static readonly TimeSpan s_signalDelay = TimeSpan.FromMilliseconds(20);

    // The highest timestamp at which a read has been served, per channel.
    private readonly ConcurrentDictionary<PChannel, Timestamp> _reached = [];

    private readonly ReplicaReader _replicas = new(router, options, time, new RetryLogger(logger, time));

    public async ValueTask<ImmutableArray<T>> ReadAsync<T>(
        CollectionRecord collection, ReadPoint at, Func<QueryTarget, ReadPoint, CancellationToken, ValueTask<T>> read, CancellationToken ct)
        where T : IReadResult
    {
        var guarantee = at.Guarantee;
        using var timeout = new CancellationTokenSource(options.ReadTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        using var signalling = CancellationTokenSource.CreateLinkedTokenSource(bounded.Token);
        var isReached = guarantee <= Timestamp.Eventually
            || collection.Channels.All(c => _reached.GetValueOrDefault(c.PChannel) >= guarantee);
        var signals = isReached ? Task.CompletedTask : SignalAsync(collection, guarantee, signalling.Token);
        try
        {
            var reading = _replicas.ReadAsync(collection, at, read, bounded.Token);
            if (isReached && guarantee > Timestamp.Eventually && !reading.IsCompleted
                && await Task.WhenAny(reading, Task.Delay(s_signalDelay, time, signalling.Token)) != reading)
            {
                signals = SignalAsync(collection, guarantee, signalling.Token);
            }

            var results = await reading;
            Remember(collection, results.Min(r => r.Snapshot));
            return ImmutableCollectionsMarshal.AsImmutableArray(results);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable(
                $"collection '{collection.Name}': no answer at timestamp {guarantee} within {options.ReadTimeout} (Proxy:ReadTimeout)", e);
        }
        finally
        {
            signalling.Cancel();
            await signals;
        }
    }

    private void Remember(CollectionRecord collection, Timestamp reached)
    {
        foreach (var channel in collection.Channels)
        {
            _reached.AddOrUpdate(channel.PChannel, static (_, now) => now, static (_, known, now) => Timestamp.Later(known, now), reached);
        }
    }

    private Task SignalAsync(CollectionRecord collection, Timestamp atLeast, CancellationToken ct) =>
        Task.WhenAll(collection.Channels.Select(c => c.PChannel).Distinct().Select(channel => SignalAsync(channel, atLeast, ct)));

    /// <summary>A signal only speeds up the tick, so errors are just logged. The read reports any real problem.</summary>
    private async Task SignalAsync(PChannel channel, Timestamp atLeast, CancellationToken ct)
    {
        try
        {
            await streaming.SignalAsync(channel, atLeast, ct);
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
}
