namespace MiniMilvus.Course.Checking;

// A search is compared with what the same graph can do, so the quality of chapter 9 neither helps nor hurts.
internal sealed partial class FreshWorld
{
    private const int Limit = 5, MomentsMax = 8;

    /// <summary>The timestamp of the search that is being drawn.</summary>
    private long? _drawnAt;

    /// <summary>Also asks about earlier moments. Asking for all rows comes first, because a missing row then has a clear cause.</summary>
    private void Search(Vector2 query)
    {
        var now = ++LastTimestamp;
        List<long> moments = Rows.Count > DrawnRowsMax
            ? [now, now / 8]
            : [now, .. _log.TakeLast(MomentsMax).Select(change => change.Timestamp), 0];
        moments.ForEach(at => Ask(query, Rows.Count + 1, at));
        Show(Ask(query, Limit, now).Actual, $"searches as of t{now} with limit {Limit}");
        moments.ForEach(at => Ask(query, 2, at));
    }

    private void SearchMany(int count, Random random)
    {
        var now = ++LastTimestamp;
        var pairs = Enumerable.Range(0, count).Select(_ => Ask(Shapes.Anywhere(random), Limit, now)).ToList();
        var (actual, possible) = (pairs.ConvertAll(pair => pair.Actual), pairs.ConvertAll(pair => pair.Possible));
        var (cost, walk) = ((int)actual.Average(probe => probe.Cost), (int)possible.Average(probe => probe.Cost));
        Trace.Add(QueryNode, $"runs {count} searches as of t{now}: recall {Percent(RecallOf(actual))}, {Plural(cost, "distance")} each");
        if (Space.IsPlane && cost > (2 * walk) + TailRows + 50)
        {
            Show(actual.MaxBy(probe => probe.Cost)!, "the most expensive of them", new(Rules.Distances,
                $"An average search computed {cost} distances. One search of the graph needs {walk}, and the tail {TailRows}."));
        }
        else if (count >= Sample && RecallOf(actual) < RecallMin * RecallOf(possible))
        {
            Show(actual.MinBy(probe => probe.Recall)!, "the worst of them", new(Rules.Recall,
                $"The searches found {Percent(RecallOf(actual))} of the nearest rows. This graph allows {Percent(RecallOf(possible))}."));
        }
    }

    private (Probe Actual, Probe Possible) Ask(Vector2 query, int limit, long at)
    {
        var (nodes, exact) = (Graph.Count, Scan(query, limit, row => Exists(row, at)));
        var possible = Observe(query, exact, handle => _index.Search(handle, limit, node => Exists(node, at))
            .Concat(exact.Where(row => row >= nodes).Select(row => new Neighbor(row, Away(query, row)))));
        var actual = Observe(query, exact, handle => _segment.Search(handle, limit, at).Select(hit =>
            new Neighbor(_inserts.FindIndex(row => row.Timestamp == hit.Timestamp && row.Key == hit.Key), hit.Distance)));
        var failure = Graph.Count != nodes
            ? new(Rules.Background, $"The search indexed {Plural(Graph.Count - nodes, "row")}. Scanning a row costs only one distance.")
            : CheckForm(actual, limit) ?? CheckRows(actual, possible, limit, at);
        if (failure is not null)
        {
            _drawnAt = at;
            Show(actual, $"searches as of t{at} with limit {limit}", failure);
        }

        return (actual, possible);
    }

    private Failure? CheckRows(Probe actual, Probe possible, int limit, long at)
    {
        if (actual.Rows.FindAll(row => !Exists(row, at)) is [var extra, ..])
        {
            return _deletedAt[extra] <= at
                ? new("S6", $"{NameOf(extra)} was deleted at t{_deletedAt[extra]}.")
                : new("Q1", $"{NameOf(extra)} does not exist yet at t{at}.");
        }

        // The graph may overlook a row and return a farther one. A scan may not, and neither may leave a place empty.
        var isShort = actual.Rows.Count < limit;
        var missing = actual.Missed.Intersect(possible.Rows)
            .FirstOrDefault(row => isShort || (row >= Graph.Count && Away(actual.Query, row) < actual.Found[^1].Distance), -1);
        if (missing < 0)
        {
            return null;
        }

        var text = $"{NameOf(missing)} is missing. It exists at t{at}, in the {(missing < Graph.Count ? "graph" : "unindexed tail")}.";
        if (limit <= Rows.Count)
        {
            return new(Rules.Recall, isShort ? $"The result has only {actual.Rows.Count} of {limit} rows. {text}" : text);
        }

        if (actual.Found.Exists(near => near.Distance == Away(actual.Query, missing)))
        {
            return new(Rules.Nearest, $"{text} Another row has the same distance, but both count.");
        }

        return _log.FindLast(change => change.Operation == Operation.Delete && change.Key == _inserts[missing].Key) is { } delete
            ? new("S6", $"{text} The delete at t{delete.Timestamp} does not change that.")
            : new("Q1", text);
    }
}
