using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Snapshots;

/// <summary>Creates, lists, describes, pins and drops snapshots (docs/snapshots.md).</summary>
internal sealed class SnapshotHandler(Catalog catalog, IIdAllocator ids)
{
    private const long PinSecondsMax = 100L * 365 * 24 * 3600;

    public async ValueTask<Status> CreateAsync(string database, CreateSnapshotRequest request, Requester? requester, CancellationToken ct)
    {
        if (request.CompactionProtectionSeconds < 0)
        {
            throw MiniMilvusException.Invalid(
                $"compaction_protection_seconds: expected 0 or more, found {request.CompactionProtectionSeconds}");
        }

        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        await catalog.ExecuteAsync(
            new CreateSnapshot(database, collection.Name, request.Name, request.Description) { Requester = requester }, ct);
        return StatusMapper.Success();
    }

    public async ValueTask<Status> DropAsync(string database, DropSnapshotRequest request, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        await catalog.ExecuteAsync(new DropSnapshot(database, collection.Name, request.Name), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<ListSnapshotsResponse> ListAsync(string database, ListSnapshotsRequest request, CancellationToken ct)
    {
        var view = await catalog.FreshAsync(ct);
        Catalog.RequireDatabase(view, database);
        var owners = request.CollectionName.Length > 0
            ? [Catalog.Require(view, database, request.CollectionName).Id]
            : Catalog.CollectionsOf(view, database).Select(c => c.Id).ToHashSet();
        var names = view.Snapshots.Values.Where(s => owners.Contains(s.Collection)).OrderBy(s => s.At).Select(s => s.Name);
        return new ListSnapshotsResponse { Status = StatusMapper.Success(), Snapshots = { names } };
    }

    public async ValueTask<DescribeSnapshotResponse> DescribeAsync(string database, DescribeSnapshotRequest request, CancellationToken ct)
    {
        var view = await catalog.FreshAsync(ct);
        var collection = Catalog.Require(view, database, request.CollectionName);
        var snapshot = view.Snapshots.GetValueOrDefault((collection.Id, request.Name)) ?? throw MiniMilvusException.NotFound(
            ErrorReason.SnapshotNotFound, $"snapshot not found[collection={collection.Name}][snapshot={request.Name}]");
        return new DescribeSnapshotResponse
        {
            Status = StatusMapper.Success(),
            Name = snapshot.Name,
            Description = snapshot.Description,
            CollectionName = collection.Name,
            PartitionNames = { Catalog.PartitionsOf(snapshot.Contents).Select(p => p.Name) },
            CreateTs = (long)snapshot.At.Value,
        };
    }

    public async ValueTask<PinSnapshotDataResponse> PinAsync(
        string database, PinSnapshotDataRequest request, Requester? requester, CancellationToken ct)
    {
        if (request.TtlSeconds is < 0 or > PinSecondsMax)
        {
            throw MiniMilvusException.Invalid($"ttl_seconds: expected 0 to {PinSecondsMax}, found {request.TtlSeconds}");
        }

        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        var pin = await ids.AllocateIdsAsync(1, ct);
        var duration = TimeSpan.FromSeconds(request.TtlSeconds);
        await catalog.ExecuteAsync(new PinSnapshot(database, collection.Name, request.Name, pin, duration) { Requester = requester }, ct);
        return new PinSnapshotDataResponse { Status = StatusMapper.Success(), PinId = pin };
    }

    public async ValueTask<Status> UnpinAsync(UnpinSnapshotDataRequest request, DatabaseRestrictions restrictions, CancellationToken ct)
    {
        var view = await catalog.FreshAsync(ct);
        if (PinnedBy(view, request.PinId) is { } snapshot && view.FindCollection(snapshot.Collection) is { State: DdlState.Created } owner)
        {
            restrictions.Check("UnpinSnapshotData", owner.Database);
            await catalog.ExecuteAsync(new UnpinSnapshot(owner.Database, owner.Name, snapshot.Name, request.PinId), ct);
        }

        return StatusMapper.Success();
    }

    public static SnapshotRecord? PinnedBy(CatalogSnapshot view, long pin) =>
        view.Snapshots.Values.FirstOrDefault(s => s.Pins.Any(p => p.Id == pin));
}
