using MiniMilvus.Core;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Snapshots;

/// <summary>
/// Finds the records that inherit a segment. Only <see cref="RecordCopy"/> on the active coordinator creates them, so one listing of the
/// catalog is valid until the next snapshot or fork.
/// </summary>
internal sealed class SegmentCopies(IMetaStore meta)
{
    private long _version;
    private volatile Listing? _listing;

    /// <summary>Call it after new copies have been committed.</summary>
    public void Invalidate() => Interlocked.Increment(ref _version);

    public async ValueTask<IEnumerable<MetaEntry>> FindAsync(SegmentId original, CancellationToken ct)
    {
        var (version, listing) = (Interlocked.Read(ref _version), _listing);
        if (listing?.Version != version)
        {
            var copies = (await meta.RangeAsync(CatalogKeys.SegmentPrefix, ct)).Entries
                .Select(entry => (entry.Key, CatalogCodec.Segment(entry).Inherited)).Where(copy => copy.Inherited is not null);
            _listing = listing = new Listing(version, copies.ToLookup(copy => copy.Inherited!.Id, copy => copy.Key));
        }

        var entries = new List<MetaEntry>();
        foreach (var key in listing.Keys[original.Value])
        {
            if (await meta.GetAsync(key, ct) is { } entry)
            {
                entries.Add(entry);
            }
        }

        return entries;
    }

    private sealed record Listing(long Version, ILookup<long, string> Keys);
}
