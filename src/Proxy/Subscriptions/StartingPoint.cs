using System.Collections.Immutable;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Subscriptions.Events;
using MiniMilvus.Proxy.Subscriptions.Reading;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>Turns "now", "snapshot", a time or a token into the token at which a stream starts.</summary>
internal sealed class StartingPoint(Catalog catalog, ITimestampOracle oracle, SubscriptionSources sources, TimeProvider time)
{
    /// <summary>A client's clock may be this far ahead when it asks for the current time.</summary>
    private static readonly TimeSpan s_aheadMax = TimeSpan.FromSeconds(5);

    public async ValueTask<ResumeToken> FindAsync(
        SubscribeRequest request, CollectionRecord collection, IReadOnlyList<SharedTail> tails, CancellationToken ct)
    {
        var start = await LocateAsync(request, collection, tails, ct);
        var snapshot = await catalog.FreshAsync(ct); // Imports that began before the start must be known.
        if (!start.Imports.IsDefault)
        {
            return start;
        }

        var pending = ImmutableArray.CreateBuilder<PendingImport>();
        var imports = new KnownImports(snapshot, snapshot.FindCollection(collection.Id) ?? collection);
        if (imports.MayLackOneAfter(start.Tick, SubscriberLag.Age(start.Tick, time.GetUtcNow())))
        {
            throw ResumeToken.TooOld("the catalog no longer knows which imports were running then");
        }

        foreach (var import in imports.All.Where(import => import.RequestedAt <= start.Tick && import.VisibleAt > start.CatalogTick))
        {
            pending.Add(new(import.Parts[0], await FindPositionsAsync(import.RequestedAt, collection, ct)));
        }

        // A delete may be running already. The log is retained from the checkpoints, which seldom pass its evaluation before it commits.
        var flushed = collection.Channels.Max(shard => snapshot.CheckpointOf(shard)?.Tick ?? Timestamp.Zero);
        start = flushed < start.Tick ? start with { Marks = [new(flushed, await FindPositionsAsync(flushed, collection, ct))] } : start;
        return start with { Imports = pending.ToImmutable(), Timeline = snapshot.Timeline, Revision = snapshot.HistoryRevision };
    }

    /// <summary>Rejects a token that was issued after the copy from which the data has been restored (C2).</summary>
    public async ValueTask<ResumeToken> DecodeAsync(string text, CollectionRecord collection, CancellationToken ct)
    {
        var token = ResumeToken.Decode(text, collection);
        var isCurrent = token.Timeline != 0 && token.Timeline == catalog.Current.Timeline;
        return token.Tick <= await NowAsync(ct) && (isCurrent || await IsInHistoryAsync(token, collection, ct))
            ? token
            : throw ResumeToken.CannotContinue(
                $"the token ({Text(token.Tick)}) is not in this deployment's history, which may have been restored from a copy");
    }

    /// <summary>Throws if the log no longer has the token's positions.</summary>
    public async ValueTask RequireRetainedAsync(ResumeToken token, CollectionRecord collection, CancellationToken ct)
    {
        foreach (var (channel, position) in ResumeToken.ChannelsOf(collection).Zip(token.Positions))
        {
            await sources.Log.ReadAsync(channel, position, ct).FirstAsync(ct);
        }
    }

    /// <summary>Where to read the commits above a tick. Empty if the log no longer has them.</summary>
    public async ValueTask<ImmutableArray<LogPosition>> FindPositionsAsync(
        Timestamp after, CollectionRecord collection, CancellationToken ct)
    {
        try
        {
            return (await AtTimeAsync(after, collection, ct)).Positions;
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.Truncated)
        {
            return [];
        }
    }

    private async ValueTask<ResumeToken> LocateAsync(
        SubscribeRequest request, CollectionRecord collection, IReadOnlyList<SharedTail> tails, CancellationToken ct)
    {
        if (request.HasToken)
        {
            return await DecodeAsync(request.Token, collection, ct);
        }

        if (request.HasTimestamp)
        {
            return await AtTimeAsync(new Timestamp(request.Timestamp), collection, ct);
        }

        if (request.Snapshot)
        {
            Retriever.CheckLoaded(collection);
        }

        // The positions come first: every commit before them then has a tick below the timestamp.
        var positions = ImmutableArray.CreateBuilder<LogPosition>();
        foreach (var tail in tails)
        {
            positions.Add(await tail.PositionAsync(ct));
        }

        return At(collection, await NowAsync(ct), positions.ToImmutable()) with { IsInSnapshot = request.Snapshot };
    }

    /// <summary>
    /// A copy of a running server can have the token's revision and still lack its last log entries. Their positions stay unused, because a
    /// new owner starts a new log segment.
    /// </summary>
    private async ValueTask<bool> IsInHistoryAsync(ResumeToken token, CollectionRecord collection, CancellationToken ct)
    {
        if (token.Timeline != 0 && !await Timelines.ContainsAsync(sources.Meta, token.Timeline, token.Revision, ct))
        {
            return false;
        }

        var hasCommit = token.MessagesDone == 0;
        foreach (var (channel, position) in ResumeToken.ChannelsOf(collection).Zip(token.Positions))
        {
            var (end, previous) = ((await ReadAsync(LogPosition.Max)).Tick.Confirmed, position with { Entry = position.Entry - 1 });
            if (position > end || (position.Entry > 0 && previous != LogPosition.Beginning
                && !await OrTruncatedAsync(() => sources.HasEntry(channel, previous, ct))))
            {
                return false;
            }

            hasCommit = hasCommit
                || await OrTruncatedAsync(async () => (await ReadAsync(position)).Message?.CommitTick == token.Tick.Plus(1));

            ValueTask<LogEvent> ReadAsync(LogPosition from) => sources.Log.ReadAsync(channel, from, ct).FirstAsync(ct);
        }

        return hasCommit;

        // A truncated entry proves nothing. The stream fails later if it needs one.
        static async ValueTask<bool> OrTruncatedAsync(Func<ValueTask<bool>> check)
        {
            try
            {
                return await check();
            }
            catch (MiniMilvusException e) when (e.Reason == ErrorReason.Truncated)
            {
                return true;
            }
        }
    }

    private static ResumeToken At(CollectionRecord collection, Timestamp tick, ImmutableArray<LogPosition> positions) =>
        new(collection.Id, collection.CreatedAt, tick, positions) { CatalogTick = tick };

    private static string Text(Timestamp tick) => $"timestamp {tick.Value}, {SubscriptionText.TimeOf(tick.Value)}";

    private async ValueTask<Timestamp> NowAsync(CancellationToken ct) => (await oracle.AllocateTimestampsAsync(1, ct)).First;

    private async ValueTask<ResumeToken> AtTimeAsync(Timestamp after, CollectionRecord collection, CancellationToken ct)
    {
        for (var now = await NowAsync(ct); after > now; now = await NowAsync(ct))
        {
            await (after <= now.Plus(s_aheadMax)
                ? Task.Delay(TimeSpan.FromMilliseconds(after.UnixMilliseconds - now.UnixMilliseconds + 1), time, ct)
                : throw MiniMilvusException.Invalid($"start time: expected at most the present ({Text(now)}), found {Text(after)}"));
        }

        if (after < collection.CreatedAt && collection.Restored is not null)
        {
            throw ResumeToken.TooOld($"collection '{collection.Name}' is a fork, whose log begins at {Text(collection.CreatedAt)}");
        }

        after = Timestamp.Later(after, collection.CreatedAt);
        var positions = ImmutableArray.CreateBuilder<LogPosition>();
        foreach (var channel in ResumeToken.ChannelsOf(collection))
        {
            positions.Add(await PositionAfterAsync(after, collection, channel, ct));
        }

        return At(collection, after, positions.ToImmutable());
    }

    /// <summary>The log has no index by time, so the stream starts at a checkpoint or at the oldest entry, and skips forward.</summary>
    private async ValueTask<LogPosition> PositionAfterAsync(
        Timestamp after, CollectionRecord collection, PChannel channel, CancellationToken ct)
    {
        var checkpoints = collection.Channels.Where(shard => shard.PChannel == channel).Select(catalog.Current.CheckpointOf).ToList();
        if (checkpoints.TrueForAll(c => c is { Tick.Value: > 0 } && c.Tick <= after && c.Position != LogPosition.Beginning))
        {
            return checkpoints.Min(c => c!.Position);
        }

        var (oldest, tick) = await sources.Log.ReadAsync(channel, LogPosition.Beginning, ct).FirstAsync(ct);
        var isComplete = oldest is not null && (oldest.CommitTick <= after || oldest.Position == LogPosition.Beginning
            || (oldest.Body is CreateCollectionBody created && created.Collection == collection.Id));
        return !isComplete
            ? throw ResumeToken.TooOld(
                $"expected a time from {Text(oldest?.CommitTick ?? tick.Tick)}, where log {channel} begins, found {Text(after)}")
            : oldest!.Channel is null ? oldest.Position.Next // A read from the very first position would not notice a truncation.
            : oldest.ResumePosition;
    }
}
