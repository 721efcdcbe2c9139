using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Storage.Catalog;

/// <summary>Tells one loop which collections have changed since it last asked, so that it does no work for the idle ones.</summary>
internal sealed class CatalogWatcher(Action<CatalogWatcher> leave) : IDisposable
{
    private readonly Lock _lock = new();
    private CatalogSnapshot _snapshot = CatalogSnapshot.Empty;
    private SortedSet<CollectionId> _changed = [];

    /// <summary>The collections whose records a batch changes. A dropped collection is among them.</summary>
    public static List<CollectionId> CollectionsOf(MetaWatchBatch batch, CatalogSnapshot after) =>
    [
        .. batch.Events.Select(e => e.Entry.Key).SelectMany(key => CatalogKeys.KindOf(key) switch
        {
            CatalogKeyKind.LogCheckpoint => after.LogCheckpoints.GetValueOrDefault(new(CatalogKeys.LastPart(key)))?.Released ?? [],
            CatalogKeyKind.Replicas => [new VChannel(CatalogKeys.LastPart(key)).Collection],
            CatalogKeyKind.Subscription => [new CollectionId(CatalogKeys.NumberAt(key, 1))],
            _ => CatalogKeys.CollectionOf(key) is { } collection ? [collection] : [],
        }),
    ];

    /// <summary>Returns the catalog and the collections that have changed, in order of id. The first call returns all of them.</summary>
    public (CatalogSnapshot Snapshot, SortedSet<CollectionId> Changed) Take()
    {
        lock (_lock)
        {
            (var changed, _changed) = (_changed, []);
            return (_snapshot, changed);
        }
    }

    /// <param name="changed">Null if any collection may have changed.</param>
    public void Add(CatalogSnapshot snapshot, IEnumerable<CollectionId>? changed)
    {
        lock (_lock)
        {
            _changed.UnionWith(changed ?? _snapshot.Collections.Keys.Concat(snapshot.Collections.Keys));
            _snapshot = snapshot;
        }
    }

    public void Dispose() => leave(this);
}
