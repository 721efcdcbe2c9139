using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>Which collections are loaded, and how many replicas of them in which resource groups. Query nodes follow.</summary>
internal sealed class LoadDdl(DdlContext context)
{
    private readonly ResourceGroupDdl _groups = new(context);

    public async ValueTask<long> LoadAsync(LoadCollection command, CancellationToken ct)
    {
        var (record, entry) = await context.RequireAsync(command.Database, command.Name, ct);
        if (!LoadFields.AreKept(record, command))
        {
            LoadFields.RequireIndexes(record, command.Fields);
        }

        var loaded = record.IsLoaded && command.PrewarmTimeToLive is not null ? record : PartitionLoading.Load(record, command.Partitions);
        loaded = loaded with
        {
            SkippedFields = LoadFields.Skipped(record, command),
            Prewarm = command.PrewarmTimeToLive is { } ttl ? new PrewarmRecord(await context.NowAsync(ct), ttl) : record.Prewarm,
        };

        // Older clients send 1 by default. It is recorded only if it changes the count, so that it does not hide a later property.
        if (command.Replicas > 1 || (command.Replicas == 1 && (await PlacesAsync(loaded, await _groups.ReadAsync(ct), ct)).Length > 1))
        {
            loaded = loaded with { Replicas = command.Replicas };
        }

        loaded = command.ResourceGroups.IsEmpty ? loaded : loaded with { ResourceGroups = command.ResourceGroups };
        if (!record.IsLoaded || !HaveSamePlaces(record, loaded))
        {
            await CheckPlacesAsync(loaded, command.ResourceGroups, ct);
        }

        return await SetAsync(record, loaded, entry, ct);
    }

    public async ValueTask<long> ReleaseAsync(ReleaseCollection command, CancellationToken ct)
    {
        var (record, entry) = await context.RequireAsync(command.Database, command.Name, ct);
        var released = PartitionLoading.Release(record, command.Partitions);
        return await SetAsync(
            record, released.IsLoaded ? released : released with { Replicas = 0, ResourceGroups = null }, entry, ct);
    }

    public async ValueTask<long> TransferAsync(TransferReplicas command, CancellationToken ct)
    {
        if (command.From == command.To)
        {
            throw MiniMilvusException.Invalid(
                $"source resource group and target resource group should not be the same, resource group: {command.From}");
        }

        if (command.Count <= 0)
        {
            throw MiniMilvusException.Invalid($"num_replica: expected 1 or more, found {command.Count}");
        }

        var (record, entry) = await context.RequireAsync(command.Database, command.Collection, ct);
        var groups = await _groups.ReadAsync(ct);
        ResourceGroupDdl.Require(groups, command.From);
        ResourceGroupDdl.Require(groups, command.To);
        if (!record.IsLoaded)
        {
            throw MiniMilvusException.Invalid($"transfer replica: expected a loaded collection, found {record.Name}, which is not loaded");
        }

        var places = await PlacesAsync(record, groups, ct);
        var moved = places.Index().Where(p => p.Item == command.From).Select(p => p.Index).Take(command.Count).ToList();
        if (moved.Count < command.Count)
        {
            throw MiniMilvusException.Invalid($"num_replica: only found [{moved.Count}] replicas of collection [{record.Name}] in source "
                + $"resource group [{command.From}], but {command.Count} require");
        }

        var after = places.Select((group, i) => moved.Contains(i) ? command.To : group);
        return await SetAsync(record, record with { Replicas = places.Length, ResourceGroups = [.. after] }, entry, ct);
    }

    /// <summary>Properties that change at a loaded collection count from then on, whatever the request said that loaded it.</summary>
    public static CollectionRecord Follow(CollectionRecord record, IEnumerable<string> properties) =>
        properties.Aggregate(record, (changed, property) => property switch
        {
            LoadProperties.CollectionReplicas => changed with { Replicas = 0 },
            LoadProperties.CollectionGroups => changed with { ResourceGroups = null },
            _ => changed,
        });

    /// <summary>
    /// More replicas than there are nodes are fine where a request names no group but the default one: the others follow when nodes join.
    /// Milvus's rules hold for other groups.
    /// </summary>
    private async ValueTask CheckPlacesAsync(CollectionRecord loaded, ImmutableArray<string> named, CancellationToken ct)
    {
        var groups = await _groups.ReadAsync(ct);
        foreach (var group in named)
        {
            ResourceGroupDdl.Require(groups, group);
        }

        var count = (await PlacesAsync(loaded with { ResourceGroups = null }, groups, ct)).Length;
        if (named.Length > 1 && named.Length != count)
        {
            throw MiniMilvusException.Invalid($"replica=[{count}] resource group=[{string.Join(',', named)}], "
                + "resource group num can only be 0, 1 or same as replica number");
        }

        var places = await PlacesAsync(loaded, groups, ct);
        var nodes = await _groups.NodesAsync(ct);
        var found = places.GroupBy(g => g).Select(
            g => (Group: g.Key, Wanted: g.Count(), Nodes: nodes.Count(n => groups.Of(n.NodeId) == g.Key))).ToList();
        var isOpen = named.All(g => g == ResourceGroup.Default);
        if (isOpen ? !nodes.IsEmpty && found.All(g => g.Nodes == 0) : found.Exists(g => g.Nodes < g.Wanted))
        {
            var (group, wanted, has) = found.Find(g => g.Nodes < g.Wanted);
            throw ResourceGroupDdl.TooFewNodes(group, has, wanted);
        }
    }

    private async ValueTask<ImmutableArray<string>> PlacesAsync(CollectionRecord record, ResourceGroups groups, CancellationToken ct) =>
        groups.OfReplicas(record, CatalogCodec.Database(await context.RequireDatabaseAsync(record.Database, ct)));

    /// <summary>
    /// Writes nothing where nothing changes: every worker of a client may load its collection when it starts, all at once.
    /// </summary>
    private async ValueTask<long> SetAsync(CollectionRecord before, CollectionRecord after, MetaEntry entry, CancellationToken ct) =>
        (before.IsLoaded, before.IsLoadedByPartition, before.Prewarm) == (after.IsLoaded, after.IsLoadedByPartition, after.Prewarm)
            && (before.SkippedFields ?? []).SequenceEqual(after.SkippedFields ?? [])
            && HaveSamePlaces(before, after) && before.Partitions.SequenceEqual(after.Partitions)
            ? entry.ModRevision
            : await context.UpdateAsync(after, entry, ct);

    private static bool HaveSamePlaces(CollectionRecord before, CollectionRecord after) => before.Replicas == after.Replicas
        && (before.ResourceGroups ?? []).SequenceEqual(after.ResourceGroups ?? []);
}
