using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;

namespace MiniMilvus.Proxy.Figures;

/// <summary>Adds the figures to a list of collections. A user sees what GetCollectionStatistics and ListSubscriptions would show.</summary>
internal sealed class FiguresHandler(Catalog catalog, CollectionTable table)
{
    /// <param name="permissions">Null if the caller may see everything.</param>
    public async Task AddAsync(ShowCollectionsResponse list, UserPermissions? permissions, CancellationToken ct)
    {
        var snapshot = catalog.Current;
        var collections = list.CollectionIds.Select(id => snapshot.FindCollection(new CollectionId(id))).OfType<CollectionRecord>()
            .Where(c => permissions?.CanSee(new AccessTarget(c.Database, c.Name)) ?? true); // It may have been renamed meanwhile.
        var figures = await table.ReadAsync(
            snapshot, [.. collections],
            mayCount: collection => Permits("GetCollectionStatistics", collection),
            maySee: s => permissions is null
                || (s.Owner == permissions.User && Permits("ListSubscriptions", snapshot.FindCollection(s.Collection))),
            ct);
        list.Status.ExtraInfo[CollectionFigures.Key] = CollectionFigures.ToJson(figures);

        bool Permits(string rpc, CollectionRecord? collection) =>
            collection is not null && (permissions?.Permits(RpcTable.Needs[rpc], new(collection.Database, collection.Name)) ?? true);
    }
}
