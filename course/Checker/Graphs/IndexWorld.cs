using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>What chapters 9 and 10 share: rows, a graph over them, and searches that are compared with a scan.</summary>
internal abstract class IndexWorld(Chapter chapter, RunOptions options) : Simulation(chapter, options)
{
    /// <summary>One unlucky search proves nothing, so recall is judged over this many.</summary>
    public const int Sample = 50;
    protected const string QueryNode = "query node";
    protected const double RecallMin = 0.9;
    private const int ListedMax = 6;
    private Probe? _shown;

    public VectorSpace Space { get; } = new();

    public Graph Graph { get; protected set; } = new();

    /// <summary>The vector of each insert. Row i is node i.</summary>
    protected List<VectorHandle> Rows { get; } = [];

    protected string? Note => Space.IsPlane ? null : $"A graph of {VectorSpace.HighDimensions} dimensions cannot be drawn.";

    protected static string Plural(long count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";

    protected static double RecallOf(IEnumerable<Probe> probes) => probes.Average(probe => probe.Recall);

    protected static string Percent(double share) => $"{(int)Math.Round(100 * share, 6)}%";

    protected abstract string NameOf(int row);

    protected override string RoleOf(Link link) => QueryNode;

    protected string List(List<int> rows) => rows.Count > ListedMax ? $"{rows.Count} rows" : $"[{string.Join(", ", rows.Select(NameOf))}]";

    protected float Away(Vector2 query, int row) => Space.Away(query, Rows[row]);

    /// <summary>Performs <see cref="Act.Workload"/>. The shrinker drops this step if a failure also occurs in the plane.</summary>
    protected void AddDimensions(Step step)
    {
        Space.AddDimensions(new(step.Variant));
        Trace.Add("checker", $"uses vectors of {VectorSpace.HighDimensions} dimensions");
    }

    /// <summary>The exact answer, nearest first.</summary>
    protected List<int> Scan(Vector2 query, int limit, Func<int, bool> accept)
    {
        var (rows, distances) = (new List<int>(), new List<float>());
        for (var row = 0; row < Rows.Count; row++)
        {
            var away = Away(query, row);
            if ((rows.Count < limit || away < distances[limit - 1]) && accept(row))
            {
                var place = distances.BinarySearch(away);
                rows.Insert(Math.Max(place, ~place), row);
                distances.Insert(Math.Max(place, ~place), away);
            }
        }

        return rows[..Math.Min(limit, rows.Count)];
    }

    /// <summary>Runs a search and records its distance computations.</summary>
    /// <param name="exact">The result of <see cref="Scan"/>.</param>
    protected Probe Observe(Vector2 query, List<int> exact, Func<VectorHandle, IEnumerable<Neighbor>> search)
    {
        var (handle, computed) = (Space.Add(query), new List<VectorHandle>());
        Space.Computing = (a, b) => computed.Add(a == handle ? b : a);
        var found = search(handle).ToList();
        Space.Computing = null;

        // A row that ties with the last of the exact answer is as good as that one.
        var good = exact.Count == 0 ? 0 : found.Count(near => IsRow(near.Node) && Away(query, near.Node) <= Away(query, exact[^1]));
        return new(query, found, exact, computed, exact.Count == 0 ? 1 : (double)good / exact.Count);
    }

    /// <summary>An approximate result may lack rows, but those that it has must be right.</summary>
    protected Failure? CheckForm(Probe probe, int limit)
    {
        var (seen, previous) = (new HashSet<int>(), 0f);
        foreach (var (row, away) in probe.Found)
        {
            var defect = !IsRow(row) ? "The result has a row that was never inserted."
                : !seen.Add(row) ? $"The result has {NameOf(row)} twice."
                : away != Away(probe.Query, row) ? $"The distance given for {NameOf(row)} is not its distance from the query."
                : away < previous ? $"In the result, {NameOf(row)} follows a row that is farther away."
                : seen.Count > limit ? $"The result has {probe.Found.Count} rows, but the limit is {limit}."
                : null;
            if (defect is not null)
            {
                return new(Rules.Nearest, defect);
            }

            previous = away;
        }

        return null;
    }

    /// <summary>Adds a step that draws this search, and then reports its failure, if any.</summary>
    protected void Show(Probe probe, string text, Failure? failure = null)
    {
        _shown = probe;
        Trace.Add(QueryNode, $"{text}: {List(probe.Rows.FindAll(IsRow))}, {Plural(probe.Cost, "distance")}");
        _shown = null;
        if (failure is not null)
        {
            Fail(failure.Rule, failure.Explanation);
        }
    }

    protected GraphDrawing? DrawGraph(Func<int, bool> isDeleted)
    {
        if (!Space.IsPlane)
        {
            return null;
        }

        var drawing = GraphPicture.Draw(Graph, [.. Rows.Select((vector, row) => (NameOf(row), Space[vector], isDeleted(row)))]);
        if (_shown is not { Query: var query } probe)
        {
            return drawing;
        }

        var computed = probe.Computed.Take(2 * Rows.Count).Select(vector => Rows.IndexOf(vector)).Where(IsRow);
        var path = GraphPicture.Path(Graph, computed.Select(row => new Neighbor(row, Away(query, row))));
        return drawing with { Search = new(query.X, query.Y, path, probe.Rows.FindAll(IsRow)) { Missed = probe.Missed } };
    }

    private bool IsRow(int row) => row >= 0 && row < Rows.Count;

    /// <summary>A search that has run.</summary>
    protected sealed record Probe(Vector2 Query, List<Neighbor> Found, List<int> Exact, List<VectorHandle> Computed, double Recall)
    {
        public List<int> Rows { get; } = Found.ConvertAll(near => near.Node);

        public List<int> Missed => Recall >= 1 ? [] : [.. Exact.Except(Rows)];

        public int Cost => Computed.Count;
    }
}
