using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>
/// On which pchannels the shards of a new collection lie: each on the log that has the fewest, and on none that is damaged. Damage is found
/// by the first message to a shard, which moves to another log then; so a log that was mended is used again at once.
/// </summary>
internal sealed class ShardPlacement(DdlContext context, IReadOnlyList<PChannel> channels, ILogger logger)
{
    /// <summary>How many shards each log has; null until they are needed. Read and changed under the gate of the catalog.</summary>
    private Dictionary<PChannel, int>? _shards;
    private int _collections;

    /// <summary>Under the gate of the catalog. <see cref="Add"/> counts what it gives, once the collection's record stands.</summary>
    public async ValueTask<ImmutableArray<VChannel>> PlaceAsync(CollectionId collection, int shards, CancellationToken ct)
    {
        await RequireCapacityAsync(ct);
        var placed = ImmutableArray.CreateBuilder<VChannel>(shards);
        for (var i = 0; i < shards; i++)
        {
            placed.Add(VChannel.Of(Emptiest(channels, placed), collection, i));
        }

        return placed.MoveToImmutable();
    }

    /// <summary>Throws if there is no room for another collection. Call it under the gate of the catalog.</summary>
    public async ValueTask RequireCapacityAsync(CancellationToken ct)
    {
        _shards ??= Count(await context.Meta.RangeAsync(CatalogKeys.CollectionPrefix, ct));
        if (_collections >= context.Options.CollectionsMax)
        {
            throw MiniMilvusException.Invalid($"the limit of {context.Options.CollectionsMax} collections is reached; drop one, "
                + "keep tenants in one collection with a partition key, or raise Coordinator:CollectionsMax");
        }
    }

    /// <summary>
    /// Removes the checkpoint of each log that a drop has left without shards, so that nothing holds back its truncation.
    /// </summary>
    public async ValueTask ReleaseLogsAsync(CollectionRecord dropped, CancellationToken ct)
    {
        using var gate = await context.Gate.EnterAsync(ct);
        var logs = dropped.Channels.Select(c => c.PChannel).Distinct().Where(log => _shards?.GetValueOrDefault(log) is null or <= 0)
            .ToList();
        if (logs.Count > 0)
        {
            // The counts miss a collection whose creation had an unknown outcome, and its shards may rely on the checkpoint.
            var collections = await context.Meta.RangeAsync(CatalogKeys.CollectionPrefix, ct);
            var shards = _shards = Count(collections);
            logs.RemoveAll(log => shards.GetValueOrDefault(log) > 0);

            // A shard that is still being dropped may follow the log. Its record goes first, or its old position would apply again (S16).
            var dropping = collections.Entries.SelectMany(e => CatalogCodec.Collection(e).Channels).Where(c => logs.Contains(c.PChannel));
            var records = await Task.WhenAll(dropping.Select(c => context.Meta.GetAsync(CatalogKeys.Checkpoint(c), ct).AsTask()));
            var followers = records.OfType<MetaEntry>().Where(e => CatalogCodec.Checkpoint(e).FollowsLog).Select(e => e.Key);
            await context.Meta.DeleteAsync(followers.Concat(logs.Select(CatalogKeys.LogCheckpoint)), ct);
        }
    }

    public void Add(CollectionRecord created) => Change(created, 1);

    public void Remove(CollectionRecord dropped) => Change(dropped, -1);

    /// <summary>Tells the log of every shard of the collection, whose record is an intent. Corrupted: no sound log is left.</summary>
    public async ValueTask AnnounceAsync(CollectionRecord collection, CancellationToken ct)
    {
        var damaged = new HashSet<PChannel>();
        var create = new CreateCollectionBody(collection.Id, collection.Schema) { StartsEmpty = collection.Restored is null };
        if (collection.Restored is not null)
        {
            await context.AppendToShardsAsync(collection, create, ct); // The shards of a fork cannot move to another log (F6).
            return;
        }

        await context.AppendToShardsAsync(collection, [create], (shard, damage, token) =>
        {
            damaged.Add(shard.PChannel);
            return MoveAsync(shard, [.. channels.Where(c => !damaged.Contains(c))], damage, token);
        }, ct);
    }

    /// <summary>In the record first, as every intent: whoever reads the log finds the shard there.</summary>
    private async ValueTask<VChannel> MoveAsync(VChannel shard, List<PChannel> sound, MiniMilvusException damage, CancellationToken ct)
    {
        using var gate = await context.Gate.EnterAsync(ct);
        var entry = await context.Meta.GetAsync(CatalogKeys.Collection(shard.Collection), ct);
        if (entry is null || CatalogCodec.Collection(entry) is not { State: DdlState.Creating } record)
        {
            throw MiniMilvusException.Unavailable($"collection {shard.Collection} was dropped while it was being created");
        }

        if (sound.Count == 0)
        {
            throw MiniMilvusException.Corrupted(
                $"collection '{record.Name}' cannot be created, because every log is damaged: {damage.Message}", damage);
        }

        _shards ??= Count(await context.Meta.RangeAsync(CatalogKeys.CollectionPrefix, ct));
        var number = record.Channels.IndexOf(shard);
        var to = VChannel.Of(Emptiest(sound, record.Channels), record.Id, number);
        await context.UpdateAsync(record with { Channels = record.Channels.SetItem(number, to) }, entry, ct);
        // The damaged log keeps its count, too: else it would be the emptiest for ever, and refuse every new collection first.
        _shards[to.PChannel]++;
        Log.ShardMoved(logger, shard, to, damage.Message);
        return to;
    }

    /// <summary>Where the collection has the fewest shards, and then where all have; among equals the first.</summary>
    private PChannel Emptiest(IReadOnlyList<PChannel> among, IReadOnlyList<VChannel> own) =>
        among.MinBy(c => (own.Count(other => other.PChannel == c), _shards!.GetValueOrDefault(c)));

    private Dictionary<PChannel, int> Count(MetaRange collections)
    {
        var counts = channels.ToDictionary(c => c, _ => 0);
        var live = collections.Entries.Select(CatalogCodec.Collection).Where(c => c.State != DdlState.Dropping).ToList();
        _collections = live.Count;
        foreach (var shard in live.SelectMany(c => c.Channels))
        {
            counts[shard.PChannel] = counts.GetValueOrDefault(shard.PChannel) + 1;
        }

        return counts;
    }

    private void Change(CollectionRecord collection, int by)
    {
        _collections += by;
        foreach (var shard in _shards is null ? [] : collection.Channels)
        {
            _shards![shard.PChannel] = _shards.GetValueOrDefault(shard.PChannel) + by;
        }
    }
}
