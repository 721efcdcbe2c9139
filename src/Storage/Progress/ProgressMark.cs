using System.Globalization;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Progress;

/// <summary>
/// An empty object whose name tells how far the metadata had advanced. Each coordinator start has a counter in the metadata, which is
/// raised before its mark is stored. Metadata that lacks the newest mark is therefore an older copy (D2).
/// <code>
/// newest mark        progress/7-a1-12
/// current metadata   progress/7-a1 = 12, or more if the coordinator died before it stored the mark
/// an older copy      progress/7-a1 = 9, or no such key
/// </code>
/// </summary>
/// <param name="Start">Counts coordinator starts. Only the highest matters, so a deposed coordinator's late mark is harmless.</param>
/// <param name="Owner">Random. Distinguishes starts from copies of the same metadata.</param>
internal sealed record ProgressMark(long Start, string Owner, long Count)
{
    public const string Prefix = "progress/";

    public string MetaKey => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{Start}-{Owner}");

    /// <summary>Padded, so that marks are listed in order. Release 0.5.0 stored them under <see cref="ToString"/>.</summary>
    public string ObjectKey => StoredKey ?? string.Create(CultureInfo.InvariantCulture, $"{Prefix}{Start:D9}-{Owner}-{Count:D12}");

    private string? StoredKey { get; init; }

    /// <summary>The marks in the object store, oldest first.</summary>
    /// <param name="counters">Lets the listing skip the older marks, each of which has left a delete marker in a versioned bucket.</param>
    public static async ValueTask<List<ProgressMark>> ListAsync(IObjectStore objects, List<ProgressMark> counters, CancellationToken ct)
    {
        const int Margin = 256;
        if (counters.FindAll(counter => counter.Count > 0) is not [.., var last] used)
        {
            return await ListAfterAsync("");
        }

        // A short run may have ended before it deleted its predecessor's marks.
        var first = last.Count < Margin && used is [.., var previous, _] ? previous : last;
        var recent = await ListAfterAsync((first with { Count = Math.Max(0, first.Count - Margin) }).ObjectKey[..^1]);
        return recent.Exists(mark => mark.Owner == last.Owner || mark.Owner == first.Owner) ? recent : await ListAfterAsync("");

        async Task<List<ProgressMark>> ListAfterAsync(string after)
        {
            var keys = new List<string>();
            await foreach (var info in objects.ListAsync(Prefix, after, ct))
            {
                keys.Add(info.Key);
            }

            return Parse(keys, isStored: true);
        }
    }

    /// <summary>The counters in the metadata, oldest first.</summary>
    public static List<ProgressMark> In(MetaRange metadata) => Parse(metadata.Entries
        .Where(entry => entry.Key.StartsWith(Prefix, StringComparison.Ordinal))
        .Select(entry => string.Create(CultureInfo.InvariantCulture, $"{entry.Key}-{CatalogCodec.Number(entry)}")), isStored: false);

    /// <summary>Describes a newest mark that the metadata has not reached, or returns null.</summary>
    /// <param name="counters">Must have been read after <paramref name="stored"/>.</param>
    public static string? FindUnreached(List<ProgressMark> stored, List<ProgressMark> counters) => stored
        .Where(mark => mark.Start == stored[^1].Start && !counters.Exists(mark.IsReachedBy))
        .Select(mark => $"the storage has the mark {mark}, but the metadata "
            + (counters.Count == 0 ? "has none" : $"ends at {counters[^1]}"))
        .LastOrDefault();

    public bool IsReachedBy(ProgressMark counter) => counter.Start == Start && counter.Owner == Owner && counter.Count >= Count;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{MetaKey}-{Count}");

    private static List<ProgressMark> Parse(IEnumerable<string> keys, bool isStored)
    {
        var marks = new List<ProgressMark>();
        foreach (var key in keys)
        {
            if (key[Prefix.Length..].Split('-') is [var first, var owner, var last]
                && long.TryParse(first, CultureInfo.InvariantCulture, out var start)
                && long.TryParse(last, CultureInfo.InvariantCulture, out var count))
            {
                marks.Add(new ProgressMark(start, owner, count) { StoredKey = isStored ? key : null });
            }
        }

        marks.Sort((a, b) => a.Start != b.Start ? a.Start.CompareTo(b.Start) : a.Count.CompareTo(b.Count));
        return marks;
    }
}
