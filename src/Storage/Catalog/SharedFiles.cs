using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Catalog;

/// <summary>
/// The files that snapshots and forks reference in the directories of other collections. They must not be deleted (F3). Build it from
/// the segment records of one revision and the delete file records of one revision, because references move between records.
/// </summary>
public sealed class SharedFiles
{
    private readonly HashSet<string> _paths = new(StringComparer.Ordinal);

    public SharedFiles(IEnumerable<SegmentRecord> segments, IEnumerable<DeleteFileRecord> deletes)
    {
        // A compacted segment counts until its record is removed, because a query node may still be loading it.
        foreach (var segment in segments.Where(s => s is { Inherited: not null, State: SegmentState.Flushed or SegmentState.Compacted }))
        {
            var own = ObjectPaths.CollectionPrefix(segment.Collection);
            _paths.Add(segment.ManifestPath);
            _paths.UnionWith(segment.Indexes.Select(i => i.Path).Where(path => !path.StartsWith(own, StringComparison.Ordinal)));
        }

        _paths.UnionWith(deletes.Where(f => f.Inherited is not null).Select(f => f.Path));
    }

    public static SharedFiles Of(CatalogSnapshot catalog) =>
        new(catalog.Inherited.Values.OfType<SegmentRecord>(), catalog.Inherited.Values.OfType<DeleteFileRecord>());

    public bool Contains(string key) => _paths.Contains(ObjectPaths.ManifestOf(ObjectPaths.IndexFileOf(key)));
}
