using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Storage.Catalog;

// A server cannot tell a restart from a restored copy of its data, so every coordinator start begins a timeline with a random id:
//
//   revision    10          40          60
//   original    A ───────────┬───────── B ─────►
//   restored    A ───────────┴ C ──────────────►     copied at revision 40
//
// The restored metadata lacks B, and its A ends at 40. Neither (B, 70) nor (A, 50) is in its history.
//
// Revisions start again when the metadata moves to another store. Tokens therefore hold a history revision: the store's revision plus
// the history revision at which the last move took place.

/// <summary>Distinguishes histories that diverged from one copy of the metadata, like PostgreSQL's timelines.</summary>
public static class Timelines
{
    private const int Kept = 1024;

    /// <param name="id">Random and positive.</param>
    public static async ValueTask BeginAsync(IMetaStore meta, long id, CancellationToken ct)
    {
        var forgotten = (await ListAsync(meta, ct)).SkipLast(Kept - 1).Take(MetaLimits.OperationsMax - 1)
            .Select(timeline => new MetaOperation.Delete(timeline.Key));
        await meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.Timeline(id), CatalogCodec.Encode(id)), .. forgotten], ct);
    }

    /// <summary>Whether the present metadata descends from that history revision of that timeline.</summary>
    public static async ValueTask<bool> ContainsAsync(IMetaStore meta, long id, long revision, CancellationToken ct)
    {
        var timelines = await ListAsync(meta, ct);
        var next = timelines.FindIndex(timeline => timeline.Key == CatalogKeys.Timeline(id)) + 1;
        return next > 0 && (next == timelines.Count || revision < timelines[next].Begin);
    }

    /// <summary>Returns the keys for another store, with the creation revisions that tokens are compared with in their values.</summary>
    /// <param name="id">Of a new timeline, which ends the last one at the move.</param>
    internal static IEnumerable<MetaOperation.Put> Export(MetaRange metadata, long id)
    {
        var offset = OffsetIn(metadata.Entries.FirstOrDefault(entry => entry.Key == CatalogKeys.RevisionOffset));
        var movedAt = offset + metadata.Revision + 1;
        yield return new(CatalogKeys.RevisionOffset, CatalogCodec.Encode(movedAt));
        yield return new(CatalogKeys.Timeline(id), CatalogCodec.Encode(-movedAt));
        foreach (var entry in metadata.Entries.Where(entry => entry.Key != CatalogKeys.RevisionOffset))
        {
            yield return new(entry.Key, CatalogKeys.KindOf(entry.Key) switch
            {
                CatalogKeyKind.Timeline => CatalogCodec.Encode(-BeginOf(entry, offset)),
                CatalogKeyKind.Subscription when CatalogCodec.Subscription(entry) is { OriginalRevision: null } subscription =>
                    CatalogCodec.Encode(subscription with { OriginalRevision = offset + entry.CreateRevision }),
                _ => entry.Value,
            });
        }
    }

    private static long OffsetIn(MetaEntry? entry) => entry is null ? 0 : CatalogCodec.Number(entry);

    /// <summary>The value is the timeline's id, or, after a move, its negated first revision.</summary>
    private static long BeginOf(MetaEntry timeline, long offset) =>
        CatalogCodec.Number(timeline) is < 0 and var moved ? -moved : offset + timeline.CreateRevision;

    private static async ValueTask<List<(string Key, long Begin)>> ListAsync(IMetaStore meta, CancellationToken ct)
    {
        var offset = OffsetIn(await meta.GetAsync(CatalogKeys.RevisionOffset, ct));
        var entries = (await meta.RangeAsync(CatalogKeys.TimelinePrefix, ct)).Entries;
        return [.. entries.Select(entry => (entry.Key, Begin: BeginOf(entry, offset))).OrderBy(timeline => timeline.Begin)];
    }
}
