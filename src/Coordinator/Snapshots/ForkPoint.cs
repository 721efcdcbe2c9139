using System.Globalization;
using MiniMilvus.Coordinator.Ddl;
using MiniMilvus.Coordinator.Segments;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Coordinator.Snapshots;

/// <summary>Decides whether the state of a collection at a timestamp is still known, and brings all of it into files (F1, F5).</summary>
internal sealed class ForkPoint(DdlContext context)
{
    private static readonly TimeSpan s_pollMin = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan s_pollMax = TimeSpan.FromMilliseconds(25);

    /// <summary>Returns the timestamp to use for a requested one, which may be the end of the current millisecond.</summary>
    public Timestamp Check(CollectionRecord collection, Timestamp at, Timestamp now)
    {
        if (at.UnixMilliseconds > now.UnixMilliseconds)
        {
            throw MiniMilvusException.Invalid(
                $"collection '{collection.Name}': expected a time up to now, {Text(now)}, found {Text(at)}");
        }

        at = at < now ? at : now;
        var retention = RetentionPeriod.Of(collection, context.Options.Retention.RetentionDuration);
        Require(collection, at, HorizonOf(collection, now), string.Create(
            CultureInfo.InvariantCulture, $"its retention period is {retention.TotalSeconds} s ({RetentionPeriod.Property})"));
        RequireHistory(collection, at);
        return at;
    }

    /// <summary>The start of the retention period. A restart moves timestamps ahead of the clock, which must not shorten it.</summary>
    public Timestamp HorizonOf(CollectionRecord collection, Timestamp now)
    {
        var retention = RetentionPeriod.Of(collection, context.Options.Retention.RetentionDuration);
        var lead = Math.Clamp(
            now.UnixMilliseconds - context.Time.GetUtcNow().ToUnixTimeMilliseconds(), 0, context.Options.TimestampWindow.TotalMilliseconds);
        return retention == TimeSpan.Zero ? now : now.Minus(retention + TimeSpan.FromMilliseconds(lead));
    }

    public static void RequireHistory(CollectionRecord collection, Timestamp at)
    {
        Require(collection, at, collection.CreatedAt, "it was created then");
        Require(collection, at, collection.RowsDroppedAt, "it was truncated or altered then, and its earlier state is not retained");
    }

    public static void Require(CollectionRecord collection, Timestamp at, Timestamp earliest, string reason)
    {
        if (at < earliest)
        {
            throw MiniMilvusException.Invalid(ErrorReason.HistoryNotRetained,
                $"collection '{collection.Name}': expected a time at or after {Text(earliest)}, found {Text(at)}: {reason}");
        }
    }

    /// <summary>Returns when the checkpoint of every shard has reached the timestamp, or the collection has been dropped.</summary>
    public async ValueTask FlushAsync(CollectionRecord collection, Timestamp at, CancellationToken ct)
    {
        if (await IsFlushedAsync(collection, at, ct))
        {
            return;
        }

        var began = context.Time.GetTimestamp();
        await context.AppendToShardsAsync(collection, new ManualFlushBody(collection.Id, []), ct);
        var backoff = new Backoff(context.Time, s_pollMin, s_pollMax);
        while (!await IsFlushedAsync(collection, at, ct) && await context.FindAsync(collection.Id, ct) is { State: DdlState.Created })
        {
            if (context.Time.GetElapsedTime(began) >= context.Options.DdlTimeout)
            {
                throw MiniMilvusException.Unavailable(
                    $"collection '{collection.Name}': the data nodes did not flush it within {context.Options.DdlTimeout}; try again");
            }

            await backoff.WaitAsync(ct);
        }
    }

    private async ValueTask<bool> IsFlushedAsync(CollectionRecord collection, Timestamp at, CancellationToken ct)
    {
        foreach (var channel in collection.Channels)
        {
            if (await CheckpointCatalog.FindAsync(context.Meta, channel, ct) is not { } checkpoint || checkpoint.Tick < at)
            {
                return false;
            }
        }

        return true;
    }

    private static string Text(Timestamp at) => string.Create(
        CultureInfo.InvariantCulture,
        $"{DateTimeOffset.FromUnixTimeMilliseconds(at.UnixMilliseconds):yyyy-MM-dd'T'HH:mm:ss.fff'Z'} ({at.Value})");
}
