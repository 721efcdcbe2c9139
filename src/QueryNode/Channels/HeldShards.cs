using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;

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
        var (shards, began) = (ImmutableArray.CreateBuilder<LoadedShard>(wanted.Length), time.GetTimestamp());
        foreach (var (channel, runner) in ImmutableArray.CreateRange(wanted, c => (c, Hold(c)))) // They all open at once.
        {
            shards.Add(runner?.Ready ?? await WaitUntilReadyAsync(record, channel, began, ct));
        }

        return shards.MoveToImmutable();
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

    private async ValueTask<LoadedShard> WaitUntilReadyAsync(CollectionRecord record, VChannel channel, long began, CancellationToken ct)
    {
        using var loading = ReadProfile.Enter(ReadPhase.Loading);
        while (true)
        {
            var runner = Hold(channel);
            var changed = runner?.PhaseChanged;
            if (runner is { Ready: { } shard })
            {
                return shard;
            }

            var failure = runner?.Failure;
            if (changed is null || failure is not null || !await changed.TryWaitAsync(loadWait - time.GetElapsedTime(began), time, ct))
            {
                // Corruption is not transient, so a retriable error would only hide it.
                throw failure is MiniMilvusException { Kind: ErrorKind.Corrupted }
                    ? MiniMilvusException.Corrupted(ErrorReason.SegmentLoadFailed, $"collection {record.Name}: {failure.Message}", failure)
                    : MiniMilvusException.Unavailable(
                        ErrorReason.CollectionNotFullyLoaded, $"collection {record.Name}: channel {channel} is {runner?.Progress ?? 0}% "
                            + $"loaded{(failure is null ? "" : $"; last error: {failure.Message}")}");
            }
        }
    }
}
