namespace MiniMilvus.Benchmarks.Features;

internal sealed record Grouping(string Field, Func<Document, object> Key, int Size = 1, bool IsStrict = false);

internal sealed record Reranker(Dictionary<string, string> Parameters, params string[] InputFields);

internal sealed record Search(CollectionSpec Collection, Probe Probe) : Operation(Collection)
{
    /// <summary>The hits of each part of a hybrid search. The provider always asks for as many.</summary>
    public const int HybridDepth = 100;

    private const double NearShareMin = 0.7;

    /// <summary>Further queries of the same request. Only the number of their hits is checked.</summary>
    public Probe[] Batch { get; init; } = [];

    /// <summary>The second part of a hybrid search.</summary>
    public Probe? Hybrid { get; init; }

    public Condition Filter { get; init; } = Condition.None;

    public string[] Partitions { get; init; } = [];

    public int Limit { get; init; } = 10;

    public int Offset { get; init; }

    /// <summary>If set, an iterator returns the hits in pages of this size.</summary>
    public int? PageSize { get; init; }

    public float? Radius { get; init; }

    public float? RangeFilter { get; init; }

    public Grouping? Group { get; init; }

    public Reranker? Reranker { get; init; }

    public Ordering? Order { get; init; }

    public bool Highlights { get; init; }

    public string[] Output { get; init; } = [];

    public object Parameters => new { radius = Radius, range_filter = RangeFilter };

    public IEnumerable<object> Values => Batch.Prepend(Probe).Select(probe => probe.Value);

    public override void Check(Workload workload, long[] answer)
    {
        var rows = Collection.Rows(workload).Where(d => Filter.Holds(d) && (Partitions is [] || Partitions.Contains(d.Tenant))).ToList();
        var ranked = Rank(rows, Probe);
        var hits = answer[..(answer.Length / (1 + Batch.Length))];
        var documents = Array.ConvertAll(hits, id => workload.Documents[id]);
        ExpectAmong(ranked.Select(hit => hit.Row), hits);
        if (Group is not null)
        {
            CheckGroups(Group, ranked.Select(hit => hit.Row), documents);
            return;
        }

        var expected = Math.Clamp(ranked.Count - Offset, 0, Limit);
        Expect(hits.Length == expected, $"{expected} hits", hits.Length);
        if (Order is not null)
        {
            Expect(Order.Keys(documents).SequenceEqual(Order.SortedKeys(documents)), Order.Text, string.Join(", ", Order.Keys(documents)));
        }

        if (Reranker is null)
        {
            var near = Hybrid is null
                ? Best(ranked, 2 * (Offset + Limit))
                : Best(ranked, HybridDepth).Concat(Best(Rank(rows, Hybrid), HybridDepth));
            var found = near.Intersect(hits).Count();
            Expect(found >= NearShareMin * hits.Length, $"most of {hits.Length} hits among the best rows", found);
        }
    }

    /// <summary>The ids of the best rows, and of those that tie with the last.</summary>
    private static IEnumerable<long> Best(List<(Document Row, float Score)> ranked, int count) =>
        ranked.TakeWhile((hit, rank) => rank < count || hit.Score == ranked[count - 1].Score).Select(hit => hit.Row.Id);

    private List<(Document Row, float Score)> Rank(List<Document> rows, Probe probe) =>
    [
        .. rows.Select(d => (Row: d, Score: probe.Score(d)))
            .Where(hit => hit.Score > (Radius ?? float.MinValue) && hit.Score <= (RangeFilter ?? float.MaxValue))
            .OrderByDescending(hit => hit.Score),
    ];

    private void CheckGroups(Grouping group, IEnumerable<Document> matching, Document[] hits)
    {
        var sizes = hits.CountBy(group.Key).Select(count => count.Value).ToList();
        var groups = Math.Min(Limit, matching.DistinctBy(group.Key).Count());
        Expect(
            sizes.Count == groups && sizes.TrueForAll(size => group.IsStrict ? size == group.Size : size <= group.Size),
            $"{groups} groups of {group.Size}", $"the sizes {string.Join(", ", sizes)}");
    }
}
