using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Writes;

/// <summary>The place of a request in the queue of those that conflict with it (S22). It gets one at its first conflict.</summary>
internal sealed class WriteTurn(IWriteClient streaming, ITimestampOracle oracle, TimeProvider time) : IAsyncDisposable
{
    /// <summary>A turn lasts for this long, or for <see cref="RoundsPerTurn"/> times the previous round.</summary>
    private static readonly TimeSpan s_durationMin = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan s_releaseTimeout = TimeSpan.FromSeconds(1);

    private const int RoundsPerTurn = 4;

    private readonly HashSet<VChannel> _reserved = [];

    /// <inheritdoc cref="AppendCondition.WaitsSince"/>
    public Timestamp WaitsSince { get; private set; } = Timestamp.Max;

    public async ValueTask JoinQueueAsync(CancellationToken ct)
    {
        if (WaitsSince == Timestamp.Max)
        {
            WaitsSince = (await oracle.AllocateTimestampsAsync(1, ct)).First;
        }
    }

    public Task ReserveAsync(ImmutableArray<VChannel> shards, FilterFootprint? filter, TimeSpan lastRound, CancellationToken ct)
    {
        var turn = new Turn(WaitsSince, filter, TimeSpan.FromTicks(Math.Max(s_durationMin.Ticks, RoundsPerTurn * lastRound.Ticks)));
        _reserved.UnionWith(shards);
        return Task.WhenAll(shards.Select(shard => streaming.ReserveAsync(shard, turn, ct).AsTask()));
    }

    public async ValueTask DisposeAsync()
    {
        if (_reserved.Count == 0)
        {
            return;
        }

        using var timeout = new CancellationTokenSource(s_releaseTimeout, time);
        var ended = new Turn(WaitsSince, Filter: null, TimeSpan.Zero);
        try
        {
            await Task.WhenAll(_reserved.Select(shard => streaming.ReserveAsync(shard, ended, timeout.Token).AsTask()));
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            // The turn expires instead, and the outcome of the request stands.
        }
    }
}
