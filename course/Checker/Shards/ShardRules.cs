namespace MiniMilvus.Course.Checking;

/// <summary>Compares a search of all shards with a scan of their logs, merged by timestamp.</summary>
internal static class ShardRules
{
    public static List<Hit> Nearest(IEnumerable<Message> log, Vector2 query, int limit, long at) =>
    [
        .. Ledger.Rows(log.Where(m => m.Timestamp <= at))
            .Select(row => new Hit(row.Key, row.Timestamp, Vector2.Distance(query, row.Vector))).OrderBy(hit => hit.Distance).Take(limit),
    ];

    public static bool AreSame(IEnumerable<Hit> expected, IEnumerable<Hit> found) =>
        expected.Select(hit => (hit.Key, hit.Timestamp)).SequenceEqual(found.Select(hit => (hit.Key, hit.Timestamp)));

    /// <summary>Returns the earliest timestamp that explains the result.</summary>
    /// <param name="known">The last write that was acknowledged or seen before the search began.</param>
    /// <param name="asked">The timestamps that the router has asked each shard for. They only serve to name the mistake.</param>
    public static long Check(ShardWorld world, IReadOnlyList<Hit> hits, int limit, long known, List<long>[] asked)
    {
        var log = world.Shards.SelectMany(shard => shard.Messages).OrderBy(m => m.Timestamp).ToList();
        var moments = log.Select(m => m.Timestamp).Where(t => t > known).Prepend(known).ToList();
        if (moments.FindIndex(at => AreSame(Rows(log, at).Take(limit), hits)) is >= 0 and var match)
        {
            return moments[match];
        }

        var cuts = asked[0].Distinct().SelectMany(first => asked[1].Distinct().Select(second => (First: first, Second: second)))
            .Where(cut => AreSame(hits, Rows(world.Shards[0].Messages, cut.First).Concat(Rows(world.Shards[1].Messages, cut.Second))
                .OrderBy(hit => hit.Distance).Take(limit))).ToList();
        var hasRows = moments.Select(at => Rows(log, at))
            .Where(rows => hits.Count >= rows.Count || (limit < SearchRules.AllRows && hits.Count > 0))
            .Any(rows => hits.All(hit => rows.Exists(row => row.Timestamp == hit.Timestamp)));
        var (rule, reason) = cuts.Count > 0 && cuts.TrueForAll(cut => cut.First != cut.Second)
            ? (Rules.Cut, $"This is shard 0 as of t{cuts[^1].First} with shard 1 as of t{cuts[^1].Second}.")
            : hasRows ? (Rules.Nearest, "These rows exist, but their number, choice or order is wrong.")
            : ("Q1", $"t{known} was acknowledged or seen before the search began.");
        var results = moments.Select(at => $"{SearchRules.Show(Rows(log, at).Take(limit))} as of t{at}");
        world.Fail(rule, $"{reason} The result should be {string.Join(" or ", results)}.");
        return known;
    }

    private static List<Hit> Rows(List<Message> log, long at) => Nearest(log, SearchRules.Query, SearchRules.AllRows, at);
}
