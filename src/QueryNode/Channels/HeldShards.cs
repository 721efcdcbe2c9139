using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>Opens the shards of one read, and keeps them open until it is disposed (Q18).</summary>
internal sealed class HeldShards(ShardRunners runners, TimeSpan loadWait, TimeProvider time) : IDisposable
{
    private readonly List<ShardRunner> _held = [];

    /// <summary>Waits briefly for shards that are loading. If one is still not ready, the entire read fails (Q6).</summary>
    public async ValueTask<ImmutableArray<LoadedShard>> OpenAsync(
        CollectionRecord record, ImmutableArray<VChannel> channels, CancellationToken ct)
    {
        var wanted = channels.IsDefaultOrEmpty ? record.Channels : channels;
        ImmutableArray<LoadedShard> shards = [.. wanted.Select(channel => Hold(channel)?.Ready).OfType<LoadedShard>()];
        if (shards.Length == wanted.Length)
        {
            return shards;
        }

        shards = [];
        using var loadTimeout = new CancellationTokenSource(loadWait, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, loadTimeout.Token);
        foreach (var channel in wanted)
        {
            shards = shards.Add(await WaitUntilReadyAsync(record, channel, either.Token, ct));
        }

        return shards;
    }

    public void Dispose() => _held.ForEach(runner => runner.Release());

    private ShardRunner? Hold(VChannel channel)
    {
        for (var runner = runners.Find(channel) ?? runners.Open(channel); runner is not null; runner = runners.Open(channel))
        {
            if (runner.TryHold())
            {
                _held.Add(runner);
                return runner;
            }
        }

        return null;
    }

    private async ValueTask<LoadedShard> WaitUntilReadyAsync(
        CollectionRecord record, VChannel channel, CancellationToken loadTimeout, CancellationToken ct)
    {
        while (true)
        {
            var runner = Hold(channel);
            var changed = runner?.PhaseChanged;
            if (runner is { Ready: { } shard })
            {
                return shard;
            }

            var failure = runner?.Failure;
            if (changed is null || failure is not null || loadTimeout.IsCancellationRequested)
            {
                ct.ThrowIfCancellationRequested();
                // Corruption is not transient, so a retriable error would only hide it.
                throw failure is MiniMilvusException { Kind: ErrorKind.Corrupted }
                    ? MiniMilvusException.Corrupted(ErrorReason.SegmentLoadFailed, $"collection {record.Name}: {failure.Message}", failure)
                    : MiniMilvusException.Unavailable(
                        ErrorReason.CollectionNotFullyLoaded, $"collection {record.Name}: channel {channel} is {runner?.Progress ?? 0}% "
                            + $"loaded{(failure is null ? "" : $"; last error: {failure.Message}")}");
            }

            // The continuation swallows the cancellation. The next iteration reports it.
            await changed.WaitAsync(loadTimeout)
                .ContinueWith(
                    static t => t.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        }
    }
}
