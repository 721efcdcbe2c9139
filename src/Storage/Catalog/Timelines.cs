using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Storage.Catalog;

// A server cannot tell a restart from a restored copy of its data, so every coordinator start begins a timeline with a random id:
//
//   revision    10          40          60
//   original    A ───────────┬───────── B ─────►
//   restored    A ───────────┴ C ──────────────►     copied at revision 40
//
// The restored metadata lacks B, and its A ends at 40. Neither (B, 70) nor (A, 50) is in its history.

/// <summary>Distinguishes histories that diverged from one copy of the metadata, like PostgreSQL's timelines.</summary>
public static class Timelines
{
    private const int Kept = 1024;

    /// <param name="id">Random and positive.</param>
    public static async ValueTask BeginAsync(IMetaStore meta, long id, CancellationToken ct)
    {
        var forgotten = (await ListAsync(meta, ct)).SkipLast(Kept - 1).Select(entry => new MetaOperation.Delete(entry.Key));
        await meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.Timeline(id), CatalogCodec.Encode(id)), .. forgotten], ct);
    }

    /// <summary>Whether the present metadata descends from that revision of that timeline.</summary>
    public static async ValueTask<bool> ContainsAsync(IMetaStore meta, long id, long revision, CancellationToken ct)
    {
        var timelines = await ListAsync(meta, ct);
        var next = timelines.FindIndex(entry => CatalogCodec.Number(entry) == id) + 1;
        return next > 0 && (next == timelines.Count || revision < timelines[next].CreateRevision);
    }

    private static async ValueTask<List<MetaEntry>> ListAsync(IMetaStore meta, CancellationToken ct) =>
        [.. (await meta.RangeAsync(CatalogKeys.TimelinePrefix, ct)).Entries.OrderBy(entry => entry.CreateRevision)];
}
