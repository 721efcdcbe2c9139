using MiniMilvus.Coordinator.Ddl;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Snapshots;

/// <summary>Finds, pins and drops snapshots. Commands run under the catalog's gate.</summary>
internal sealed class SnapshotCatalog(DdlContext context, AbandonedData abandoned)
{
    private const int PinsMax = 128;

    public async ValueTask<(SnapshotRecord Record, MetaEntry Entry)> RequireAsync(
        CollectionRecord collection, string name, CancellationToken ct) =>
        await FindAsync(collection, name, ct) is { } entry
            ? (CatalogCodec.Snapshot(entry), entry)
            : throw MiniMilvusException.NotFound(
                ErrorReason.SnapshotNotFound, $"snapshot not found[collection={collection.Name}][snapshot={name}]");

    public async ValueTask RequireFreeNameAsync(CollectionRecord collection, string name, Requester? requester, CancellationToken ct)
    {
        var existing = (await context.Meta.RangeAsync(CatalogKeys.Snapshots(collection.Id), ct)).Entries;
        if (existing.Any(e => CatalogKeys.LastPart(e.Key) == name))
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.InvalidParameter, $"snapshot '{name}' of collection '{collection.Name}' already exists; choose another name");
        }

        if (existing.Length >= context.Options.SnapshotsMax)
        {
            throw MiniMilvusException.Invalid(ErrorReason.CapacityExceeded, $"collection '{collection.Name}': expected fewer than "
                + $"{context.Options.SnapshotsMax} snapshots (Coordinator:SnapshotsMax), found {existing.Length}; drop one first");
        }

        requester?.RequireShare(existing.Select(e => CatalogCodec.Snapshot(e).Owner), context.Options.SnapshotsMax,
            $"snapshots of collection '{collection.Name}'", ErrorReason.CapacityExceeded);
    }

    public async ValueTask<long> PinAsync(PinSnapshot command, CancellationToken ct)
    {
        var (collection, _) = await context.RequireAsync(command.Database, command.Collection, ct);
        var (snapshot, entry) = await RequireAsync(collection, command.Name, ct);
        var now = await context.NowAsync(ct);
        var pins = snapshot.Pins.RemoveAll(p => p.Until <= now);
        if (pins.Length >= PinsMax)
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.CapacityExceeded, $"snapshot '{command.Name}': expected fewer than {PinsMax} pins, found {pins.Length}");
        }

        command.Requester?.RequireShare(pins.Select(p => p.Owner), PinsMax, $"pins of '{command.Name}'", ErrorReason.CapacityExceeded);
        var pin = new SnapshotPin(command.Pin, command.Duration == TimeSpan.Zero ? Timestamp.Max : now.Plus(command.Duration));
        var pinned = CatalogCodec.Encode(snapshot with { Pins = pins.Add(pin with { Owner = command.Requester?.User }) });
        return await TryChangeAsync(entry, [new MetaOperation.Put(entry.Key, pinned)], ct) ?? throw Changed(command);
    }

    public async ValueTask<long> UnpinAsync(UnpinSnapshot command, CancellationToken ct)
    {
        var (collection, _) = await context.RequireAsync(command.Database, command.Collection, ct);
        var (snapshot, entry) = await RequireAsync(collection, command.Name, ct);
        var unpinned = CatalogCodec.Encode(snapshot with { Pins = snapshot.Pins.RemoveAll(p => p.Id == command.Pin) });
        return await TryChangeAsync(entry, [new MetaOperation.Put(entry.Key, unpinned)], ct) ?? throw Changed(command);
    }

    public async ValueTask<long> DropAsync(DropSnapshot command, CancellationToken ct)
    {
        var (collection, parent) = await context.RequireAsync(command.Database, command.Collection, ct);
        if (await FindAsync(collection, command.Name, ct) is not { } entry)
        {
            return parent.ModRevision;
        }

        await RequireUnpinnedAsync(entry, ct);
        return await TryAbandonAsync(entry, ct) ?? throw Changed(command);
    }

    /// <summary>Throws if a snapshot of the collection is pinned.</summary>
    public async ValueTask RequireUnpinnedAsync(CollectionId collection, CancellationToken ct)
    {
        foreach (var entry in (await context.Meta.RangeAsync(CatalogKeys.Snapshots(collection), ct)).Entries)
        {
            await RequireUnpinnedAsync(entry, ct);
        }
    }

    /// <summary>Drops the snapshots of a collection that is being dropped.</summary>
    public async ValueTask DropAllAsync(CollectionId collection, CancellationToken ct)
    {
        while ((await context.Meta.RangeAsync(CatalogKeys.Snapshots(collection), ct)).Entries is { IsEmpty: false } entries)
        {
            foreach (var entry in entries)
            {
                await TryAbandonAsync(entry, ct);
            }
        }
    }

    private async ValueTask RequireUnpinnedAsync(MetaEntry entry, CancellationToken ct)
    {
        var snapshot = CatalogCodec.Snapshot(entry);
        var now = await context.NowAsync(ct);
        if (snapshot.Pins.FirstOrDefault(p => p.Until > now) is { } pin)
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.SnapshotPinned, $"snapshot '{snapshot.Name}' is pinned by pin {pin.Id}; unpin it first");
        }
    }

    /// <summary>One transaction removes the snapshot and hands its records to <see cref="AbandonedData"/> (F4).</summary>
    private async ValueTask<long?> TryAbandonAsync(MetaEntry entry, CancellationToken ct)
    {
        var id = CatalogCodec.Snapshot(entry).Contents.Id;
        try
        {
            var unowned = new MetaOperation.Put(CatalogKeys.Unowned(id), CatalogCodec.Encode(id.Value));
            return await TryChangeAsync(entry, [new MetaOperation.Delete(entry.Key), unowned], ct);
        }
        finally
        {
            abandoned.Wake(); // Also if the outcome is unknown.
        }
    }

    private ValueTask<MetaEntry?> FindAsync(CollectionRecord collection, string name, CancellationToken ct)
    {
        SchemaRules.CheckName("snapshot", name);
        return context.Meta.GetAsync(CatalogKeys.Snapshot(collection.Id, name), ct);
    }

    private async ValueTask<long?> TryChangeAsync(MetaEntry read, MetaOperation[] operations, CancellationToken ct)
    {
        var result = await context.Meta.TransactAsync([new MetaCompare.ModRevision(read.Key, read.ModRevision)], [.. operations], ct);
        return result.Succeeded ? result.Revision : null;
    }

    private static MiniMilvusException Changed(SnapshotCommand command) =>
        MiniMilvusException.Unavailable($"snapshot '{command.Name}' was changed concurrently; try again");
}
