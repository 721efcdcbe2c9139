namespace MiniMilvus.Course.Checking;

/// <summary>Compares search results with a brute-force search of the ledger.</summary>
internal static class SearchRules
{
    public const int AllRows = 1000;
    private const float Rounding = 1e-5f;

    public static readonly Vector2 Query = new(50.31f, 48.17f);

    public static string Show(IEnumerable<Hit> hits) => $"[{string.Join(", ", hits.Select(Show))}]";

    /// <summary>A Strong search must show the state at some moment at or after the last acknowledgment that preceded it.</summary>
    public static void CheckStrong(World world, IReadOnlyList<Hit> hits, long acknowledged)
    {
        var moments = world.Ledger.History.Select(m => m.Timestamp).Where(t => t > acknowledged).Prepend(acknowledged);
        if (!moments.Any(at => AreNearest(Expected(world.Ledger.History, Query, at), hits, AllRows)))
        {
            world.Fail("Q1", $"t{acknowledged} was acknowledged before the search was sent, so it should have returned "
                + $"{Show(Expected(world.Ledger.History, Query, acknowledged))} or a later state.");
        }
    }

    /// <summary>Asks the query node itself. Chapter 3 also asks about every earlier moment.</summary>
    public static void CheckNode(World world, IQueryNode node, long at)
    {
        var earlier = world.Ledger.History.Select(m => m.Timestamp).Where(t => t < at && world.Chapter.Number == 3);
        var history = world.Ledger.History.ToList();
        foreach (var (moment, query, limit) in earlier.Prepend(at).Select(t => (t, Query, AllRows)).Append((at, Vector2.Zero, 2)))
        {
            Check(world, history, node.Search, query, limit, moment, hasFiles: world.Ledger.Checkpoint > 0);
        }
    }

    public static void Check(Simulation world, List<Message> history, SearchAt search, Vector2 query, int limit, long at, bool hasFiles)
    {
        var (found, rows) = (search(query, limit, at), Expected(history, query, at));
        if (!AreNearest(rows, found, limit))
        {
            var details = limit == AllRows ? "" : $" near ({query.X}, {query.Y}) with limit {limit}";
            world.Trace.Add("query node", $"searches as of t{at}{details}: {Show(found)}");
            var (rule, reason) = limit == AllRows ? Diagnose(history, rows, found, at, hasFiles) : (Rules.Nearest, "");
            world.Fail(rule, $"{reason}The result should be {Show(rows.Take(limit))}.");
        }
        else if (found.Zip(rows).FirstOrDefault(pair => !AreClose(pair.First.Distance, pair.Second.Distance)
            && !AreClose(MathF.Sqrt(pair.First.Distance), pair.Second.Distance)) is ({ } hit, var row))
        {
            // The square is accepted too, because hits of several segments merge in the same order by either.
            world.Fail(Rules.Nearest, $"The hit {Show(hit)} has the distance {hit.Distance}, but it should be {row.Distance}.");
        }
    }

    private static (string Rule, string Reason) Diagnose(
        List<Message> history, List<Hit> expected, IReadOnlyList<Hit> found, long at, bool hasFiles)
    {
        var deletes = history.FindAll(m => m.Operation == Operation.Delete);
        if (found.GroupBy(hit => hit.Timestamp).FirstOrDefault(rows => rows.Count() > 1)?.First() is { } twice)
        {
            return ("Q2", $"{Show(twice)} appears twice. ");
        }

        if (found.FirstOrDefault(hit => !expected.Exists(e => e.Timestamp == hit.Timestamp)) is { } extra)
        {
            return deletes.Find(d => d.Key == extra.Key && d.Timestamp > extra.Timestamp && d.Timestamp <= at) is { } delete
                ? (hasFiles ? "Q3" : "S6", $"{Show(extra)} was deleted at t{delete.Timestamp}. ")
                : ("Q1", $"{Show(extra)} does not exist at t{at}. ");
        }

        if (expected.Find(e => found.All(hit => hit.Timestamp != e.Timestamp)) is not { } missing)
        {
            return (Rules.Nearest, "");
        }

        var tied = found.FirstOrDefault(hit => hit.Distance == missing.Distance);
        return (hasFiles ? "Q2" : tied is null && deletes.Exists(d => d.Key == missing.Key) ? "S6" : "Q1",
            $"{Show(missing)} is missing{(tied is null ? "" : $"; it is as near as {Show(tied)}")}. ");
    }

    private static string Show(Hit hit) => $"{hit.Key}@t{hit.Timestamp}";

    private static List<Hit> Expected(IEnumerable<Message> history, Vector2 query, long at) =>
    [
        .. Ledger.Rows(history.Where(m => m.Timestamp <= at))
            .Select(row => new Hit(row.Key, row.Timestamp, Vector2.Distance(query, row.Vector))).OrderBy(hit => hit.Distance),
    ];

    /// <summary>Rows at equal distance may come in any order, and any of them may be the one that the limit cuts off.</summary>
    private static bool AreNearest(List<Hit> rows, IReadOnlyList<Hit> found, int limit) =>
        found.Count == Math.Min(limit, rows.Count) && found.DistinctBy(hit => hit.Timestamp).Count() == found.Count
        && found.Zip(rows).All(pair => rows.Exists(row =>
            row.Timestamp == pair.First.Timestamp && row.Key == pair.First.Key && AreClose(row.Distance, pair.Second.Distance)));

    private static bool AreClose(float found, float expected) => Math.Abs(found - expected) <= Rounding * expected;
}
