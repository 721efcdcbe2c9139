using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.StreamingNode.Append;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.StreamingNode.Checkpoint;

/// <summary>
/// Station 21: truncates the log up to the minimum of the checkpoints and the reported reader positions (S3). A new owner can rebuild
/// every growing segment from the remaining log, because a shard's checkpoint never passes the start of a growing segment (S4). A limited
/// amount of older log is also retained for subscribers (C5).
/// <code>
/// ··· truncated ···├───────────┼─────────┼──────────┤
///               shard A     reader    shard B   confirmed
/// </code>
/// </summary>
internal sealed class LogTruncation(
    IWoodpecker woodpecker, CatalogView catalog, IMetaStore meta, SubscriptionHolds holds, IStationSink stations)
{
    private readonly AsyncGate _gate = new();

    /// <inheritdoc cref="StreamingNodeRole.KeepsLastMessage"/>
    public bool KeepsLastMessage { get; init; }

    /// <summary>Truncates one channel as far as all consumers allow, and returns that position.</summary>
    public async ValueTask<LogPosition> TruncateAsync(ChannelOwner owner, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        var channel = owner.Assignment.Channel;
        // Read the position before refreshing the catalog. A collection enters the catalog before its first message enters the log, so the
        // refreshed view includes every shard that may need entries below this position.
        var until = owner.Confirmed;
        await catalog.RefreshAsync(ct);
        var snapshot = catalog.Current;
        owner.Throttle.UpdateBlocked(snapshot.StoredCheckpoints.Keys.Where(shard => shard.PChannel == channel));
        if (owner.Throttle.Blocked is { Count: > 0 } blocked)
        {
            owner.Backlog.Release(LowestCheckpoint(snapshot, channel, until, blocked));
        }

        until = LowestCheckpoint(snapshot, channel, KeepsLastMessage ? LogPosition.Min(until, owner.Tail.LastStart) : until);
        foreach (var entry in (await meta.RangeAsync(CatalogKeys.Readers(channel), ct)).Entries)
        {
            until = LogPosition.Min(until, LogPosition.Parse(Encoding.ASCII.GetString(entry.Value.Span)));
        }

        until = await holds.LimitAsync(snapshot, owner.Backlog, until, ct);
        owner.SubscriptionHoldUsed = holds.ShareUsed(snapshot);
        var marks = await woodpecker.GetWatermarksAsync(channel.Name, ct);
        if (until > marks.TruncatedUntil)
        {
            await owner.SaveReceiptsAsync(ct); // S14
            await woodpecker.TruncateAsync(channel.Name, until, ct);
            if (stations.IsEnabled)
            {
                stations.Emit(new StationEvent(Station.LogTruncated, channel.Name, Timestamp.Zero, until, 1));
            }
        }

        await owner.AdvanceIdleReadersAsync(marks.Tail, ct);
        return until > marks.TruncatedUntil ? until : marks.TruncatedUntil;
    }

    /// <summary>The lowest checkpoint of a channel and its shards, but at most <paramref name="until"/>.</summary>
    public static LogPosition LowestCheckpoint(
        CatalogSnapshot snapshot, PChannel channel, LogPosition until, IReadOnlySet<VChannel>? except = null)
    {
        foreach (var (shard, position) in snapshot.HoldersOf(channel))
        {
            if (shard is null || except?.Contains(shard.Value) != true)
            {
                until = LogPosition.Min(until, position);
            }
        }

        return until;
    }
}
