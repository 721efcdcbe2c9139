using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>
/// A node that outlives a repair or a move still holds the earlier rows and catalog in memory. These records keep it from using them: it
/// cannot resume its session, so it restarts its roles, and until then it commits nothing (S9).
/// </summary>
internal static class OldNodes
{
    /// <param name="firstNode">Above the id of every node so far, and not above the next id.</param>
    /// <param name="terms">By how much the terms of the data nodes rise.</param>
    public static IEnumerable<MetaOperation> Depose(MetaRange metadata, long firstNode, long terms)
    {
        yield return new MetaOperation.Put(CatalogKeys.FirstNode, CatalogCodec.Encode(firstNode));
        foreach (var entry in metadata.Entries.Where(entry => entry.Key.StartsWith(CatalogKeys.DataTermPrefix, StringComparison.Ordinal)))
        {
            yield return new MetaOperation.Put(entry.Key, CatalogCodec.Encode(CatalogCodec.Number(entry) + terms));
        }
    }
}
