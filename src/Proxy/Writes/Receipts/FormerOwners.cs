using System.Runtime.CompilerServices;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Finds the collections that recently had a name or alias. The first attempt of a retry may have gone to one of them.</summary>
internal sealed class FormerOwners(CatalogView catalog, TimeProvider time)
{
    /// <summary>An index for each version of the catalog's collections, so that a write does not scan them.</summary>
    private readonly ConditionalWeakTable<object, ILookup<(string, string), (CollectionRecord Owner, FormerName Name)>> _indexes = [];

    public IEnumerable<CollectionRecord> Of(string database, string name)
    {
        var (collections, now) = (catalog.Current.Collections, time.GetUtcNow().ToUnixTimeMilliseconds());
        var index = _indexes.GetValue(collections, _ => collections.Values.Where(c => c.State == DdlState.Created)
            .SelectMany(c => c.FormerNames ?? [], (c, former) => (Owner: c, Name: former))
            .OrderBy(f => f.Name.ExpiresAt).ToLookup(f => (f.Name.Database, f.Name.Name)));
        return index[(database, name)].Where(f => f.Name.ExpiresAt.UnixMilliseconds > now).Select(f => f.Owner);
    }

    /// <summary>The former owners, followed by the current one.</summary>
    public IEnumerable<CollectionRecord> WithCurrent(string database, string name) =>
        Of(database, name).Append(Ddl.Catalog.Find(catalog.Current, database, name)).OfType<CollectionRecord>().DistinctBy(c => c.Id);
}
