using System.Runtime.CompilerServices;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;

namespace MiniMilvus.QueryNode.Search;

/// <summary>The hits that one scan found for several pages of a search iterator. Immutable.</summary>
/// <param name="scan">The request of that scan.</param>
/// <param name="hits">Best first, and one for each key.</param>
internal sealed class HitsAhead(SearchRequest scan, Hit[] hits, CollectionRecord collection, ReadView view)
{
    /// <summary>The approximate sizes of this object with its cache entry, of a weak reference, and of an empty string.</summary>
    private const int FixedBytes = 512, SourceBytes = 48, StringBytes = 24;

    private readonly SearchPlace? _start = scan.Options.After;
    private readonly bool _isComplete = hits.Length < scan.TopK;

    // The references are weak, so that a cached page keeps no segment in memory.
    private readonly WeakReference[] _sources = [.. SourcesOf(collection, view).Select(source => new WeakReference(source))];

    public int Count => hits.Length;

    /// <summary>Whether the hits are the best of all, as opposed to those after some page.</summary>
    public bool IsFromStart => _start is null;

    public long CountBytes() => FixedBytes + ((long)SourceBytes * _sources.Length)
        + hits.Sum(hit => Unsafe.SizeOf<Hit>() + (hit.Row.Key.Text is { } text ? StringBytes + (2L * text.Length) : 0));

    /// <summary>
    /// Whether a scan would find the same rows at the same addresses. That ends with any change of the collection's record, and when a
    /// segment is sealed, compacted, loaded, evicted or dropped.
    /// </summary>
    public bool IsValidFor(CollectionRecord current, ReadView currentView) =>
        SourcesOf(current, currentView).SequenceEqual(_sources.Select(source => source.Target), ReferenceEqualityComparer.Instance);

    /// <summary>Offers the hits of a page, unless some of them may be missing here.</summary>
    public bool TryFill(TopHits page, int size)
    {
        if (_start is { } start && !page.IsOnEarlierPage(start))
        {
            return false;
        }

        var first = 0;
        for (var end = hits.Length; first < end;)
        {
            var middle = (first + end) >>> 1;
            (first, end) = page.IsOnEarlierPage(hits[middle].Place) ? (middle + 1, end) : (first, middle);
        }

        if (hits.Length - first < size && !_isComplete)
        {
            return false;
        }

        Fill(page, size, first);
        return true;
    }

    public void Fill(TopHits page, int size, int first)
    {
        foreach (var hit in hits.AsSpan(first, Math.Min(size, hits.Length - first)))
        {
            page.Offer(hit);
        }
    }

    /// <summary>Leaves out the segments that began after the read's timestamp, so that later writes invalidate nothing.</summary>
    private static IEnumerable<object?> SourcesOf(CollectionRecord collection, ReadView view) =>
    [
        collection,
        .. view.Segments.Where(segment => segment.RowsAt(view.At) > 0),
        .. view.Cold.Select(part => part.Stored).Where(stored => stored.Record.MinTick <= view.At),
    ];
}
