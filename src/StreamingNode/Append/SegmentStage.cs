using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Station 7: assigns each row to a segment (S1). If a batch does not fit, the segment is sealed and a new one is created. In the log,
/// CreateSegment precedes a segment's first row and Flush follows its last. This stage also rejects requests for an unknown shard or with a
/// stale schema.
/// </summary>
internal sealed class SegmentStage(
    Term term, StreamingNodeOptions options, ICoordinator coordinator, Dictionary<VChannel, ShardState> shards)
{
    /// <summary>The next segment of a partition, from the start of its registration until its first row.</summary>
    private readonly Dictionary<(VChannel Shard, PartitionId Partition, int SchemaVersion), Task<SegmentId>> _registered = [];

    /// <summary>Returns null if the request fits its shard, and throws if it never can. Has no side effects.</summary>
    public Stale? Check(VChannel channel, ImmutableArray<MessageBody> bodies)
    {
        foreach (var body in bodies)
        {
            if (body is CreateCollectionBody)
            {
                continue;
            }

            if (!shards.TryGetValue(channel, out var shard))
            {
                if (body is DropCollectionBody)
                {
                    continue; // Already dropped: a resumed DDL operation repeats its append (S11).
                }

                throw MiniMilvusException.NotFound(
                    ErrorReason.ChannelNotFound, $"channel {channel}: no such shard here (is the collection dropped?)");
            }

            switch (body)
            {
                case InsertBody insert when insert.Collection != shard.Collection:
                    throw MiniMilvusException.Invalid(
                        $"channel {channel}: expected rows of collection {shard.Collection}, found {insert.Collection}");
                case InsertBody insert when insert.SchemaVersion != shard.SchemaVersion:
                    return new Stale(StaleCause.Schema,
                        $"channel {channel}: expected schema version {shard.SchemaVersion}, found {insert.SchemaVersion}");
                case InsertBody insert when shard.DroppedPartitions.Contains(insert.Partition):
                    return PartitionDropped(insert.Partition);
                case DeleteBody delete when shard.DroppedPartitions.Contains(delete.Partition):
                    // Reject instead of ignoring the delete: the row may now be in a new partition with the same name.
                    return PartitionDropped(delete.Partition);
                case InsertBody or DeleteBody or ManualFlushBody or DropCollectionBody
                    or CreatePartitionBody or DropPartitionBody or SchemaChangeBody:
                    break;
                default:
                    throw MiniMilvusException.Invalid($"channel {channel}: a {body.Type} message cannot be appended by a client");
            }
        }

        return null;

        Stale PartitionDropped(PartitionId partition) => new(StaleCause.Partition, $"channel {channel}: partition {partition} is dropped");
    }

    /// <summary>Starts to register a segment for each partition that gets its first rows.</summary>
    /// <returns>Completes when <see cref="PlaceAsync"/> would not have to wait for them.</returns>
    public Task PrepareAsync(VChannel channel, ImmutableArray<MessageBody> bodies, CancellationToken ct)
    {
        List<Task>? pending = null;
        foreach (var body in bodies)
        {
            if (body is InsertBody insert && !shards[channel].Growing.ContainsKey(insert.Partition))
            {
                (pending ??= []).Add(RegisterAsync(channel, insert.Partition, ct));
            }
        }

        return pending is null ? Task.CompletedTask : Task.WhenAll(pending);
    }

    /// <summary>Returns the shard's current state for <see cref="Restore"/>, or null if the shard does not exist.</summary>
    public ShardState? Save(VChannel channel) => shards.GetValueOrDefault(channel);

    /// <summary>Undoes <see cref="PlaceAsync"/>. Valid only if none of its messages has entered the log.</summary>
    public void Restore(VChannel channel, ShardState? saved)
    {
        if (saved is null)
        {
            shards.Remove(channel);
        }
        else
        {
            shards[channel] = saved;
        }
    }

    /// <summary>An upper bound on the number of messages that <paramref name="bodies"/> produce, including transaction markers.</summary>
    public int MaxMessageCount(VChannel channel, ImmutableArray<MessageBody> bodies) =>
        // Begin and Commit; each body, possibly after a Flush and a CreateSegment; and a Flush per growing segment if all are sealed.
        2 + (3 * bodies.Length)
        + (bodies.Any(b => b is ManualFlushBody or SchemaChangeBody) ? shards.GetValueOrDefault(channel)?.Growing.Count ?? 0 : 0);

    /// <summary>Assigns each insert to a segment and adds CreateSegment and Flush messages where needed.</summary>
    public async ValueTask<(ImmutableArray<MessageBody> Bodies, ImmutableArray<SegmentId> Sealed)> PlaceAsync(
        VChannel channel, ImmutableArray<MessageBody> bodies, CancellationToken ct)
    {
        var placed = ImmutableArray.CreateBuilder<MessageBody>(bodies.Length + 2);
        var sealedIds = ImmutableArray<SegmentId>.Empty;
        foreach (var body in bodies)
        {
            switch (body)
            {
                case InsertBody insert:
                    placed.Add(insert with { Segment = await AssignAsync(channel, insert, placed, ct) });
                    break;
                case DeleteBody delete:
                    shards[channel].Delete(delete.Partition, delete.Keys);
                    placed.Add(delete);
                    break;
                case ManualFlushBody flush:
                    sealedIds = SealAll(channel, placed);
                    placed.Add(flush with { Segments = sealedIds });
                    break;
                case SchemaChangeBody change:
                    SealAll(channel, placed);
                    var version = Math.Max(shards[channel].SchemaVersion, change.Schema.Version); // A resent change may arrive late.
                    shards[channel] = shards[channel] with { SchemaVersion = version };
                    placed.Add(change);
                    break;
                case CreateCollectionBody create:
                    shards.TryAdd(channel, new ShardState(create.Collection, create.Schema.Version));
                    placed.Add(create);
                    break;
                case DropCollectionBody:
                    shards.Remove(channel);
                    _registered.Keys.Where(key => key.Shard == channel).ToList().ForEach(key => _registered.Remove(key));
                    placed.Add(body);
                    break;
                case DropPartitionBody drop:
                    shards[channel] = shards[channel].Drop(drop.Partition);
                    placed.Add(drop);
                    break;
                default:
                    placed.Add(body);
                    break;
            }
        }

        return (placed.ToImmutable(), sealedIds);
    }

    private async ValueTask<SegmentId> AssignAsync(
        VChannel channel, InsertBody insert, ImmutableArray<MessageBody>.Builder placed, CancellationToken ct)
    {
        var shard = shards[channel];
        var growing = shard.Growing.GetValueOrDefault(insert.Partition);
        if (growing is { Rows: > 0 }
            && (growing.Rows + insert.Rows.Count > options.SegmentRowsMax
                || growing.Bytes + insert.Rows.Bytes > options.SegmentBytesMax
                || HasManyDeletedRows(growing)))
        {
            placed.Add(new FlushBody(shard.Collection, growing.Id));
            growing = null;
        }

        if (growing is null)
        {
            var registration = RegisterAsync(channel, insert.Partition, ct);
            _registered.Remove((channel, insert.Partition, shard.SchemaVersion));
            var id = await registration;
            growing = new GrowingAssignment(id);
            placed.Add(new CreateSegmentBody(shard.Collection, insert.Partition, id, shard.SchemaVersion));
        }

        shards[channel] = shard with { Growing = shard.Growing.SetItem(insert.Partition, growing.With(insert.Rows)) };
        return growing.Id;
    }

    private Task<SegmentId> RegisterAsync(VChannel channel, PartitionId partition, CancellationToken ct)
    {
        var shard = shards[channel];
        var key = (channel, partition, shard.SchemaVersion);
        return _registered.GetValueOrDefault(key) is { IsFaulted: false } known ? known : _registered[key] = CommitAsync();

        async Task<SegmentId> CommitAsync()
        {
            var id = new SegmentId(await coordinator.AllocateIdsAsync(1, ct));
            await coordinator.CommitAsync(new RegisterGrowing(channel, term, id, shard.Collection, partition, shard.SchemaVersion), ct);
            return id;
        }
    }

    /// <summary>
    /// Whether to seal the segment early. Deleted rows occupy memory and graph index nodes until their segment has been flushed.
    /// </summary>
    private bool HasManyDeletedRows(GrowingAssignment growing) =>
        (growing.Rows >= options.SegmentReplacedRowsMin && growing.Keys.DeletedFraction >= 0.5)
        || (growing.Bytes >= options.SegmentReplacedBytesMin && growing.Keys.DeletedFraction >= 0.2);

    private ImmutableArray<SegmentId> SealAll(VChannel channel, ImmutableArray<MessageBody>.Builder placed)
    {
        var shard = shards[channel];
        ImmutableArray<SegmentId> ids = [.. shard.Growing.Values.Select(g => g.Id)];
        placed.AddRange(ids.Select(id => new FlushBody(shard.Collection, id)));
        shards[channel] = shard with { Growing = shard.Growing.Clear() };
        return ids;
    }
}
