using System.Runtime.InteropServices;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Search;

/// <summary>A row that a search found, with its score.</summary>
/// <param name="Score">The score as users see it.</param>
/// <param name="Element">In a search by element, the position of the vector in the row's list.</param>
internal readonly record struct Hit(FoundRow Row, float Score, int Element = 0)
{
    public SearchPlace Place => new(Score, Row.Key, Row.Partition);
}

/// <summary>
/// The best k hits of one query. Every kind of search passes its hits through this class, which alone applies range bounds and the page
/// cursor, breaks ties and removes duplicate rows (Q5). The result does not depend on the order in which hits are offered. Not thread-safe.
/// </summary>
/// <param name="threshold">The k-th best score, if k hits are already known elsewhere.</param>
internal sealed class TopHits(SearchRequest request, ScoreCeiling ceiling, float? threshold = null) : IComparer<Hit>
{
    /// <summary>Extra hits buffered before a sort, so that a small k does not cause frequent sorts.</summary>
    private const int SpareHits = 64;

    /// <summary>
    /// The threshold is refreshed once there are more than k / RefreshDivisor surplus hits. Sorting more often costs more than it saves.
    /// </summary>
    private const int RefreshDivisor = 16;

    /// <summary>Up to this k, each hit is checked for a duplicate on arrival, which needs no buffer and no hash set.</summary>
    private const int FewHits = 64;

    private const int InitialHits = 32;

    /// <summary>Up to this many hits are kept in order as they arrive, which costs less than sorting at each refresh.</summary>
    private const int InsertionSortHitsMax = 128;

    private readonly SearchOptions _options = request.Options;
    private readonly bool _isDistance = request.Metric.IsDistance();
    private readonly int _k = request.TopK;
    private readonly List<Hit> _hits = [];
    private bool _isSorted = true;

    /// <summary>The k-th best score; worse hits are rejected. Null until k hits are known.</summary>
    public float? Threshold { get; private set; } = threshold;

    /// <summary>The number of hits at the last sort, which is a lower bound for the result.</summary>
    public int Count { get; private set; }

    /// <summary>Whether this score, and therefore every worse one, is outside the radius or the top k.</summary>
    public bool IsTooFar(float score) =>
        (Threshold is { } worst && Compare(score, worst) > 0) || (_options.Radius is { } radius && Compare(score, radius) >= 0);

    /// <summary>
    /// Whether a hit with this score could enter the result. Callers check this first, to avoid looking up the row's key.
    /// </summary>
    public bool Wants(float score) => !IsTooFar(score)
        && (_options.RangeFilter is not { } inner || Compare(inner, score) <= 0)
        && (_options.After is not { } after || Compare(after.Score, score) <= 0);

    /// <summary>Whether the place is at or before the end of the previous page.</summary>
    public bool IsOnEarlierPage(SearchPlace place)
    {
        if (_options.After is not { } after)
        {
            return false;
        }

        var order = Compare(place.Score, after.Score);
        if (order != 0 || after.Key is not { } last)
        {
            return order <= 0;
        }

        return place.Key == last
            ? after.Partition is not { } partition || place.Partition?.CompareTo(partition) <= 0
            : place.Key?.CompareTo(last) < 0;
    }

    public void Offer(Hit hit)
    {
        if (!Wants(hit.Score) || IsOnEarlierPage(hit.Place))
        {
            return;
        }

        hit = hit with { Score = ceiling.Apply(hit.Score) };
        if (_k <= FewHits)
        {
            InsertDistinct(hit);
            return;
        }

        var position = _hits.Count;
        while (_isSorted && position > 0 && Compare(_hits[position - 1], hit) > 0)
        {
            _isSorted = _hits.Count <= InsertionSortHitsMax;
            position--;
        }

        _hits.Insert(position, hit);

        // An index offers its hits best first, so the first k set a threshold that rejects the rest.
        if ((Count == 0 && _hits.Count == _k) || _hits.Count >= (2L * _k) + SpareHits)
        {
            Sorted();
        }
    }

    /// <summary>Offers the hits of another part of the search.</summary>
    public void Merge(TopHits other)
    {
        other._hits.ForEach(Offer);
        Refresh();
    }

    /// <summary>Sorts the hits if enough were added since the last sort, and returns the <see cref="Threshold"/>.</summary>
    public float? Refresh()
    {
        if (_hits.Count < _k ? _hits.Count > (2 * Count) + SpareHits : Threshold is null || _hits.Count - _k > _k / RefreshDivisor)
        {
            Sorted();
        }

        return Threshold;
    }

    /// <summary>
    /// The hits so far, best first. Only the best hit of each key in a partition is kept, in a search by element one for each element.
    /// </summary>
    public List<Hit> Sorted()
    {
        if (!_isSorted)
        {
            _hits.Sort(this);
        }

        if (_hits.Count > Count)
        {
            KeepDistinct();
            (Count, Threshold, _isSorted) = (_hits.Count, _hits.Count == _k ? _hits[^1].Score : Threshold, true);
        }

        return _hits;
    }

    /// <summary>Orders by score, then by key and partition, then newest row first, then by element.</summary>
    public int Compare(Hit a, Hit b)
    {
        var order = Compare(a.Score, b.Score);
        order = order != 0 ? order : a.Row.Id.CompareTo(b.Row.Id);
        order = order != 0 ? order : b.Row.LogOrder.CompareTo(a.Row.LogOrder);
        return order != 0 ? order : a.Element.CompareTo(b.Element);
    }

    /// <summary>Inserts the hit in order. It displaces a worse hit of the same key and element, or else the k-th hit.</summary>
    private void InsertDistinct(in Hit hit)
    {
        var position = IndexOfDuplicate(hit) ?? Math.Min(_hits.Count, _k - 1);
        if (position == _hits.Count)
        {
            _hits.EnsureCapacity(Math.Min(_k, InitialHits));
            _hits.Add(hit);
        }
        else if (Compare(_hits[position], hit) <= 0)
        {
            return;
        }

        var hits = CollectionsMarshal.AsSpan(_hits);
        var freed = position;
        while (position > 0 && Compare(hits[position - 1], hit) > 0)
        {
            position--;
        }

        hits[position..freed].CopyTo(hits[(position + 1)..]);
        hits[position] = hit;
        (Count, Threshold) = (hits.Length, hits.Length == _k ? hits[^1].Score : Threshold);
    }

    private int? IndexOfDuplicate(in Hit hit)
    {
        var hits = CollectionsMarshal.AsSpan(_hits);
        for (var i = 0; i < hits.Length; i++)
        {
            if (hits[i].Row.Id == hit.Row.Id && hits[i].Element == hit.Element)
            {
                return i;
            }
        }

        return null;
    }

    /// <summary>Keeps the first k hits that differ in key, partition or element.</summary>
    private void KeepDistinct()
    {
        var hits = CollectionsMarshal.AsSpan(_hits);
        var (kept, keptMax) = (0, Math.Min(hits.Length, _k));
        var seen = new HashSet<(RowId, int)>(keptMax);
        for (var i = 0; i < hits.Length && kept < keptMax; i++)
        {
            if (seen.Add((hits[i].Row.Id, hits[i].Element)))
            {
                hits[kept++] = hits[i];
            }
        }

        _hits.RemoveRange(kept, hits.Length - kept);
    }

    private int Compare(float a, float b) => _isDistance ? a.CompareTo(b) : ceiling.Apply(b).CompareTo(ceiling.Apply(a));
}
