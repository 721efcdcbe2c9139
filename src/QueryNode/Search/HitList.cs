using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>The hits of all queries of a search, one query after the other, in the parallel arrays that a result consists of.</summary>
internal sealed class HitList
{
    public HitList(TopKResult[] answers, bool hasElements)
    {
        var queries = new List<List<Hit>>();
        foreach (var answer in answers)
        {
            queries.AddRange(answer.Queries);
        }

        var counts = new int[queries.Count];
        var total = 0;
        for (var query = 0; query < counts.Length; query++)
        {
            total += counts[query] = queries[query].Count;
        }

        Rows = new (SegmentRows, int)[total];
        var (scores, elements, next) = (new float[total], new int[hasElements ? total : 0], 0);
        foreach (var hits in queries)
        {
            foreach (ref readonly var hit in CollectionsMarshal.AsSpan(hits))
            {
                if (hasElements)
                {
                    elements[next] = hit.Element;
                }

                Rows[next] = (hit.Segment, hit.Row);
                scores[next++] = hit.Score;
            }
        }

        Queries = queries;
        Counts = ImmutableCollectionsMarshal.AsImmutableArray(counts);
        Scores = ImmutableCollectionsMarshal.AsImmutableArray(scores);
        Elements = ImmutableCollectionsMarshal.AsImmutableArray(elements);
    }

    public IReadOnlyList<List<Hit>> Queries { get; }

    /// <summary>The number of hits of each query.</summary>
    public ImmutableArray<int> Counts { get; }

    public (SegmentRows Segment, int Row)[] Rows { get; }

    public ImmutableArray<float> Scores { get; }

    /// <summary>Empty unless the hits are elements of lists.</summary>
    public ImmutableArray<int> Elements { get; }
}
