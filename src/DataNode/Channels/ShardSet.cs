using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.DataNode.Checkpoints;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Channels;

/// <summary>
/// The shards of one pchannel that have recent messages or a checkpoint of their own. A collection's catalog record is written before its
/// CreateCollection message, so the catalog has every live collection if it is refreshed at that message. Messages of other collections
/// are skipped (S5), and their files are never touched (D1).
/// </summary>
internal sealed class ShardSet(PChannel pchannel, CatalogView catalog, MemoryQuota buffers, ILogger log)
{
    private readonly Dictionary<VChannel, Shard> _shards = [];

    public IReadOnlyCollection<Shard> All => _shards.Values;

    /// <summary>The log's checkpoint at <see cref="Open"/>. The shards that are added later have nothing unflushed below it.</summary>
    public ResumePoint OpenedAt { get; private set; }

    /// <summary>Adds the shards that hold back the log. Returns the lowest checkpoint, where reading starts (S3).</summary>
    public LogPosition Open()
    {
        var snapshot = catalog.Current;
        OpenedAt = snapshot.LogCheckpoints.TryGetValue(pchannel, out var shared) ? new(shared.Position, shared.Tick) : default;
        var holders = snapshot.HoldersOf(pchannel).ToList();
        var held = holders.Select(h => h.Shard).OfType<VChannel>();
        foreach (var shard in held.OrderBy(s => s.Collection).ThenBy(s => s.Name, StringComparer.Ordinal))
        {
            var own = snapshot.StoredCheckpoints.GetValueOrDefault(shard);
            Add(shard, own is null ? null : new ResumePoint(own.Position, own.Tick), snapshot);
        }

        var from = holders.Select(h => h.Position).DefaultIfEmpty().Min();
        return from == LogPosition.Beginning ? LogPosition.Beginning : from;
    }

    public bool TryFind(VChannel channel, MessageBody body, [NotNullWhen(true)] out Shard? shard)
    {
        if (_shards.TryGetValue(channel, out shard))
        {
            return true;
        }

        if (CollectionOf(body) is not { } collection)
        {
            return false;
        }

        if (catalog.Current.FindCollection(collection)?.Channels.Contains(channel) == true)
        {
            shard = Add(channel, own: null, catalog.Current);
            return true;
        }

        Log.CollectionUnknown(log, channel, collection);
        return false;
    }

    public void Remove(Shard shard)
    {
        if (_shards.GetValueOrDefault(shard.Channel) == shard)
        {
            _shards.Remove(shard.Channel);
        }
    }

    private Shard Add(VChannel channel, ResumePoint? own, CatalogSnapshot snapshot)
    {
        var point = own ?? OpenedAt;
        return _shards[channel] = new Shard(channel, channel.Collection, point, isHeld: own is not null, buffers,
            [.. snapshot.DeleteFilesOf(channel).Values.Where(f => f.Until > point.Position).Select(f => (f.From, f.Until))]);
    }

    private static CollectionId? CollectionOf(MessageBody body) => body switch
    {
        InsertBody b => b.Collection,
        DeleteBody b => b.Collection,
        CreateSegmentBody b => b.Collection,
        FlushBody b => b.Collection,
        ManualFlushBody b => b.Collection,
        CreateCollectionBody b => b.Collection,
        DropCollectionBody b => b.Collection,
        CreatePartitionBody b => b.Collection,
        DropPartitionBody b => b.Collection,
        SchemaChangeBody b => b.Collection,
        _ => null,
    };
}
