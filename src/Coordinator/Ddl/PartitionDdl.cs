using System.Collections.Immutable;
using MiniMilvus.Coordinator.Snapshots;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>Partitions: an intent in the collection's record, a message in the log of every shard, then the commit (S11).</summary>
internal sealed class PartitionDdl(DdlContext context)
{
    private readonly HistoryRecorder _history = new(context);

    public async ValueTask<long> CreateAsync(CreatePartition command, CancellationToken ct)
    {
        SchemaRules.CheckPartitionName(command.Name);
        CollectionRecord record;
        PartitionRecord partition;
        long revision;
        using (await context.Gate.EnterAsync(ct))
        {
            (record, partition, revision) = await BeginCreateAsync(command, ct);
        }

        return partition.State == DdlState.Created
            ? revision
            : await DdlContext.AfterIntentAsync(record, FinishAsync(record, [partition], ct));
    }

    /// <returns>One that is created already when it was there: then creating it succeeds, as in Milvus.</returns>
    private async ValueTask<(CollectionRecord Record, PartitionRecord Partition, long Revision)> BeginCreateAsync(
        CreatePartition command, CancellationToken ct)
    {
        var (record, entry) = await context.RequireAsync(command.Database, command.Collection, ct);
        var partition = record.Partitions.FirstOrDefault(p => p.Name == command.Name && p.State != DdlState.Dropping && !p.Id.IsPart);
        if (partition is null)
        {
            if (record.Partitions.Count(p => !p.Id.IsPart) >= context.Options.PartitionsMax)
            {
                throw new MiniMilvusException(
                    ErrorKind.Invalid,
                    ErrorReason.CapacityExceeded,
                    $"collection '{record.Name}': expected at most {context.Options.PartitionsMax} partitions");
            }

            var id = new PartitionId(await context.Ids.AllocateIdsAsync(1, ct));
            partition = new PartitionRecord(id, command.Name, DdlState.Creating, await context.NowAsync(ct))
            {
                IsReleased = record.IsLoadedByPartition,
            };
            await context.UpdateAsync(record with { Partitions = record.Partitions.Add(partition) }, entry, ct);
        }

        return (record, partition, entry.ModRevision);
    }

    public async ValueTask<long> DropAsync(DropPartition command, CancellationToken ct)
    {
        CollectionRecord record;
        ImmutableArray<PartitionRecord> dropping;
        long revision;
        using (await context.Gate.EnterAsync(ct))
        {
            (record, var entry) = await context.RequireAsync(command.Database, command.Collection, ct);
            if (command.Name == CollectionRecord.DefaultPartition)
            {
                throw MiniMilvusException.Invalid("default partition cannot be deleted");
            }

            // With its imported parts; and two, when the name was given again while the drop of the first was interrupted.
            dropping = [.. record.Partitions.Where(p => p.Name == command.Name).Select(p => p with { State = DdlState.Dropping })];
            var partitions = record.Partitions.Select(p => dropping.FirstOrDefault(d => d.Id == p.Id) ?? p).ToImmutableArray();
            revision = entry.ModRevision;
            if (!partitions.SequenceEqual(record.Partitions))
            {
                var dropped = record.Partitions.Except(partitions).Where(p => !p.Id.IsPart);
                record = _history.AddDrop(record, dropped, await context.NowAsync(ct), isTruncated: false);
                revision = await context.UpdateAsync(record with { Partitions = partitions }, entry, ct);
            }
        }

        return dropping.IsEmpty ? revision : await DdlContext.AfterIntentAsync(record, FinishAsync(record, dropping, ct));
    }

    /// <summary>
    /// Every partition makes room for an empty one of its name, all in one change of the catalog; then the old ones are dropped, with
    /// their rows, deletes and files. So after a crash the collection has all of its rows or none.
    /// </summary>
    public async ValueTask<long> TruncateAsync(TruncateCollection command, CancellationToken ct)
    {
        CollectionRecord record;
        ImmutableArray<PartitionRecord> dropping;
        using (await context.Gate.EnterAsync(ct))
        {
            (record, var entry) = await context.RequireAsync(command.Database, command.Name, ct);
            var full = record.Partitions.Where(p => p.State == DdlState.Created && !p.Id.IsPart).ToImmutableArray();
            var parts = record.Partitions.Where(p => p.State is DdlState.Created or DdlState.Importing && p.Id.IsPart).ToImmutableArray();
            var (id, now) = (await context.Ids.AllocateIdsAsync(full.Length, ct), await context.NowAsync(ct));
            dropping = [.. full.Concat(parts).Select(p => p with { State = DdlState.Dropping })];
            record = _history.AddDrop(record, full, now, isTruncated: true) with
            {
                Partitions =
                [
                    .. full.Select((p, i) => p with { Id = new PartitionId(id + i), CreatedAt = now, Parts = 0 }),
                    .. record.Partitions.Except(full).Except(parts),
                    .. dropping,
                ],
            };
            await context.UpdateAsync(record, entry, ct);
        }

        return await DdlContext.AfterIntentAsync(record, FinishAsync(record, dropping, ct));
    }

    /// <summary>Finishes what was begun: the creation of partitions, or their drop.</summary>
    /// <param name="partitions">All in the same state.</param>
    public async ValueTask<long> FinishAsync(
        CollectionRecord record, ImmutableArray<PartitionRecord> partitions, CancellationToken ct)
    {
        var state = partitions[0].State;
        using var turn = await context.EnterShardsAsync(record.Id, ct);
        // Somebody else may have finished it, or dropped what was created here.
        if (await context.FindAsync(record.Id, ct) is { } known && Left(known) is { Count: > 0 } left)
        {
            // A drop discards growing segments, so rows that a fork may need are sealed first (F5).
            var retained = CollectionHistory.DroppedAfter(known, known.RowsDroppedAt).Select(p => p.Id).ToHashSet();
            MessageBody[] seal = left.Exists(p => retained.Contains(p.Id)) ? [new ManualFlushBody(record.Id, [])] : [];
            await context.AppendToShardsAsync(
                record,
                [.. seal, .. left.Select(p => state == DdlState.Dropping
                    ? (MessageBody)new DropPartitionBody(record.Id, p.Id)
                    : new CreatePartitionBody(record.Id, p.Id))],
                ct);
        }

        using var gate = await context.Gate.EnterAsync(ct);
        var entry = await context.Meta.GetAsync(CatalogKeys.Collection(record.Id), ct);
        var now = entry is null ? null : CatalogCodec.Collection(entry);
        if (now is not { State: DdlState.Created })
        {
            throw MiniMilvusException.NotFound(ErrorReason.CollectionNotFound, $"collection not found: '{record.Name}' was dropped");
        }

        var done = Left(now).Select(p => p.Id).ToHashSet();
        return done.Count == 0
            ? entry!.ModRevision
            : await context.UpdateAsync(
                now with
                {
                    Partitions = state == DdlState.Dropping
                        ? now.Partitions.RemoveAll(p => done.Contains(p.Id))
                        : [.. now.Partitions.Select(p => done.Contains(p.Id) ? p with { State = DdlState.Created } : p)],
                },
                entry!, ct);

        List<PartitionRecord> Left(CollectionRecord of) =>
            [.. of.Partitions.Where(p => p.State == state && partitions.Any(given => given.Id == p.Id))];
    }
}
