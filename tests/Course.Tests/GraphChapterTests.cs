using MiniMilvus.Course.Checking;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Tests;

/// <summary>Chapters 9 and 10. Each case is the solution with pairs of (old, new) text replaced.</summary>
public sealed class GraphChapterTests
{
    private const string Diversity = " && chosen.TrueForAll(other => Measure(graph.VectorOf(node), other).Distance >= away)";
    private const string AllNodes = "Enumerable.Range(0, graph.Count).Where(n => n != node && graph.LevelOf(n) >= layer)";
    private const string Filtered = "index.Search(query, limit, node => IsVisible(_rows[node], at))";
    private const string PostFilter = ", _ => true).Where(near => IsVisible(_rows[near.Node], at))";
    private const string Slice = "_rows.Skip(graph.Count).Take(SliceRows)", Tail = "_rows.Skip(graph.Count).Where";
    private const string Insert = "index.Insert(row.Vector);", HasMore = "return graph.Count < _rows.Count;";
    private const string Delete = "_deletes[change.Key].Add(change.Timestamp);", Field = "private const";

    [Theory]
    [InlineData("no pruning", "graph", "links.Count > Graph.LinksMax", "false")]
    [InlineData("only the nearest neighbors", "graph", Diversity, "")]
    [InlineData("prunes by the distance from the new node", "graph", "graph.VectorOf(from), link", "graph.VectorOf(to), link")]
    [InlineData("prunes the longest link", "graph", "links.RemoveAll(link => !kept.Contains(link));",
        "links.Remove(links.MaxBy(link => Measure(graph.VectorOf(from), link).Distance));")]
    [InlineData("keeps the first entry point", "graph", "level > top", "top < 0")]
    [InlineData("never stops early", "distances", "away <= best[^1].Distance", "true")]
    [InlineData("inserts by a scan", "distances", "Walk(vector, nearest, layer, Width, _ => true)",
        "[.. " + AllNodes + ".Select(n => Measure(vector, n)).OrderBy(n => n.Distance).Take(Width)]")]
    [InlineData("width equal to the limit", "recall", "Math.Max(limit, Width)", "limit")]
    [InlineData("filters afterwards", "recall", "accept).Take", "_ => true).Where(n => accept(n.Node)).Take")]
    [InlineData("ignores the limit", "nearest", ".Take(limit)", "")]
    public void Mistake_in_the_graph_breaks_its_rule(string mistake, string rule, params string[] edits) =>
        AssertBreaks(9, mistake, rule, edits);

    [Theory(Explicit = true)]
    [InlineData("no links back", "graph", "Link(neighbor, node, layer);", "")]
    [InlineData("links twice", "graph", "links.Add(to);", "links.AddRange(to, to);")]
    [InlineData("one layer", "graph", "level++;", "")]
    [InlineData("enters at the newest node", "graph", "level > top", "true")]
    [InlineData("finds the new node itself", "graph", "in Diverse(nearest)", "in Diverse(nearest).Append(node)")]
    [InlineData("links above the old top layer", "exception", "Math.Min(level, top)", "level")]
    [InlineData("links only layer 0", "distances", "Math.Min(level, top)", "Math.Min(0, top)")]
    [InlineData("searches only layer 0", "distances", "Descend(query, 0)", "Descend(query, 99)")]
    [InlineData("recomputes distances", "distances", "other.Distance <= found", "Measure(query, other.Node).Distance <= found")]
    [InlineData("width below the limit", "recall", "Math.Max(limit, Width)", "Width")]
    [InlineData("stops before the beam is full", "recall", "best.Count < width", "best.Count == 0")]
    [InlineData("avoids rejected nodes", "recall", "visited.Add(next)", "visited.Add(next) && accept(next)")]
    [InlineData("accepts the start", "nearest", "accept(found.Node)", "accept(found.Node) || starts.Contains(found)")]
    [InlineData("farthest first", "nearest", ".Take(limit)", ".Take(limit).Reverse()")]
    [InlineData("drops equal distances", "recall", ".Take(limit)", ".DistinctBy(n => n.Distance).Take(limit)")]
    [InlineData("counts nodes in a field", "graph", "public void", "int _count; public void",
        "var node = graph.Add(vector, level);", "var node = graph.Add(vector, level); top = _count++ == 0 ? -1 : top;")]
    public void Further_mistake_in_the_graph_breaks_its_rule(string mistake, string rule, params string[] edits) =>
        AssertBreaks(9, mistake, rule, edits);

    [Theory]
    [InlineData("indexes in Apply", "background", "_rows.Add(change);", "_rows.Add(change); IndexSome();")]
    [InlineData("indexes in Search", "background", "var indexed", "IndexSome(); var indexed")]
    [InlineData("indexes everything at once", "background", ".Take(SliceRows)", "")]
    [InlineData("waits for a full slice", "background", HasMore, "return graph.Count + SliceRows <= _rows.Count;")]
    [InlineData("ignores the saved graph", "rebuild", Field, "int _next; " + Field, Slice, "_rows.Skip(_next).Take(SliceRows)",
        Insert, Insert + "_next++;")]
    [InlineData("stale index", "Q1", ".Concat(tail)", "")]
    [InlineData("scans indexed rows too", "nearest", Tail, "_rows.Where")]
    [InlineData("scans everything", "distances", Tail, "_rows.Where", Filtered, "new Neighbor[0]")]
    [InlineData("filters afterwards", "recall", Filtered, "index.Search(query, limit" + PostFilter)]
    [InlineData("keeps only the last delete", "S6", Delete, "_deletes[change.Key] = [change.Timestamp];")]
    public void Mistake_in_fresh_search_breaks_its_rule(string mistake, string rule, params string[] edits) =>
        AssertBreaks(10, mistake, rule, edits);

    [Theory(Explicit = true)]
    [InlineData("never rests", "background", HasMore, "return true;")]
    [InlineData("adds nodes without links", "graph", Insert, "graph.Add(row.Vector, 0);")]
    [InlineData("indexes the newest rows first", "graph", ".Take(SliceRows)", ".TakeLast(SliceRows)")]
    [InlineData("unlinks deleted rows", "graph", Delete, Delete + "graph.Links(_rows.FindIndex(row => row.Key == change.Key), 0).Clear();")]
    [InlineData("skips a row of the tail", "Q1", Tail, "_rows.Skip(graph.Count + 1).Where")]
    [InlineData("scans only the newest rows", "recall", Tail, "_rows.Skip(graph.Count).TakeLast(64).Where")]
    [InlineData("sees the future", "Q1", "row.Timestamp <= at", "true")]
    [InlineData("does not sort", "nearest", ".OrderBy(hit => hit.Distance)", "")]
    [InlineData("asks for ten times the limit", "recall", Filtered, "index.Search(query, 10 * limit" + PostFilter)]
    [InlineData("asks for all nodes", "distances", Filtered, "index.Search(query, graph.Count + 1" + PostFilter)]
    [InlineData("filters timestamps afterwards", "recall", Filtered,
        "index.Search(query, limit, n => _rows[n].Timestamp > at || IsVisible(_rows[n], at)).Where(n => _rows[n.Node].Timestamp <= at)")]
    [InlineData("cuts the tail before sorting", "recall", ".Concat(tail)", ".Concat(tail.Take(limit))")]
    [InlineData("prefers the tail", "recall", "indexed.Concat", "indexed.Take(limit - tail.Count()).Concat")]
    [InlineData("no deletes in the tail", "S6", "row => IsVisible(row, at)", "row => row.Timestamp <= at")]
    [InlineData("32-bit timestamps", "S6", "Add(change.Timestamp)", "Add((int)change.Timestamp)")]
    [InlineData("drops equal distances", "nearest", ".OrderBy(", ".DistinctBy(hit => hit.Distance).OrderBy(")]
    [InlineData("deletes later rows", "S6", "row.Timestamp < deleted && ", "")]
    [InlineData("deletes in the past", "S6", " && deleted <= at", "")]
    public void Further_mistake_in_fresh_search_breaks_its_rule(string mistake, string rule, params string[] edits) =>
        AssertBreaks(10, mistake, rule, edits);

    /// <summary>The ends of the ranges that the chapters allow, on seeds that a grader might choose.</summary>
    [Theory(Explicit = true)]
    [InlineData(9, "Width = 16", "Width = 40", "LayerRatio = 4", "LayerRatio = 2")]
    [InlineData(9, "LayerRatio = 4", "LayerRatio = 16", ">= away", "> away")]
    [InlineData(10, "SliceRows = 16", "SliceRows = 1", "query, limit, node", "query, 2 * limit, node")]
    public void Other_parameters_pass(int chapter, params string[] edits) =>
        Assert.Null(FirstFailure(chapter, edits, Enumerable.Range(2_000_000_000, 400)));

    [Theory]
    [InlineData("graph", "chosen.Count < Graph.LinksMax && ", "")]
    [InlineData("recall", "layer, Width, _ => true", "layer, 1, _ => true")]
    public void Mistake_breaks_its_rule_in_32_dimensions(string rule, params string[] edits) =>
        Assert.Equal(rule, FirstFailure(9, edits, [18, 19])?.Rule);

    /// <summary>A sparse graph and a narrow beam, and then a dense graph and a wide one. Both are good enough in a plane.</summary>
    [Theory]
    [InlineData("Width = 16", "Width = 8", "in Diverse(nearest)", "in Diverse(nearest).Take(3)")]
    [InlineData("Width = 16", "Width = 100", "LayerRatio = 4", "LayerRatio = 16")]
    public void Either_end_of_the_trade_off_passes_the_line_and_32_dimensions(params string[] edits) =>
        Assert.Null(FirstFailure(9, edits, [17, 18]));

    [Theory]
    [InlineData("Descend(query, 0)", "Descend(query, 0, 4)")]
    [InlineData("Descend(vector, level)", "Descend(vector, level, 4)")]
    public void Bounded_descent_is_too_expensive(params string[] edits) => Assert.Equal("distances", FirstFailure(9,
    [
        .. edits, "int target)", "int target, int steps = 20)", "nearest = Walk(query, nearest, layer, 1, _ => true);",
        "for (var i = 0; i < steps; i++) if (graph.Links(nearest[0].Node, layer).Select(n => Measure(query, n)).Prepend(nearest[0])"
            + ".MinBy(n => n.Distance) is var next && next != nearest[0]) nearest = [next]; else break;",
    ], [17])?.Rule);

    [Theory]
    [InlineData(9, 18)]
    [InlineData(10, 101)]
    public void Searches_in_32_dimensions_are_approximate_and_not_drawn(int chapter, int seed)
    {
        var steps = Learner.Check(chapter, Parts.Solution, seed).Replay!.Steps;
        Assert.Matches(@"recall [5-8]\d%", steps.First(step => step.Text.StartsWith("runs", StringComparison.Ordinal)).Text);
        Assert.All(steps, step => Assert.Null(step.Panels![0].Graph));
    }

    [Fact]
    public void Clusters_may_be_connected_only_on_the_upper_layers() =>
        Assert.Empty(Runs.Failures(9, [typeof(OtherDesign.PaperIndex)], [675]));

    [Fact]
    public void Replay_draws_the_tail_the_tombstones_and_a_walk_along_links()
    {
        List<GraphDrawing> searches =
            [.. Learner.Check(10, Parts.Solution, 0).Replay!.Steps.Select(step => step.Panels![0].Graph!).Where(g => g.Search is not null)];
        var (fresh, deleted) = (searches[0], searches[1]);
        Assert.Equal(7, fresh.Points.Count(point => point.Links.Count == 0));
        Assert.Contains(fresh.Search!.Results, row => fresh.Points[row].Links.Count == 0);
        Assert.Equal(8, deleted.Points.Count(point => point.IsDeleted));
        Assert.Equal(deleted.Entry, deleted.Search!.Visits[0].Point);
        Assert.Contains(deleted.Search.Visits.Skip(1), visit => visit.Layer > 0);
        Assert.All(deleted.Search.Visits.Skip(1), v => Assert.Contains(v.Point, deleted.Points[v.From!.Value].Links[v.Layer]));
    }

    [Fact]
    public void Link_to_a_missing_node_is_reported_and_can_be_drawn()
    {
        var source = Learner.Edit(9, "if (level > top)", "if (node == 5) Link(5, 99, 0); if (level > top)");
        var result = Learner.Check(9, Learner.Compile(source));
        Assert.Equal("On layer 0, node 5 links to node 99, which is not on that layer.", result.Failure?.Explanation);
        Assert.DoesNotContain(99, result.Replay!.Steps[^1].Panels![0].Graph!.Points[5].Links[0]);
    }

    private static void AssertBreaks(int chapter, string mistake, string rule, string[] edits)
    {
        var failure = FirstFailure(chapter, edits, Enumerable.Range(0, Chapter.Get(chapter).Seeds + 1));
        Assert.True(failure?.Rule == rule, $"{mistake}: expected {rule}, found {failure}");
    }

    private static Failure? FirstFailure(int chapter, string[] edits, IEnumerable<int> seeds) =>
        Runs.Failures(chapter, Learner.Compile(Learner.Edit(chapter, edits)), seeds).FirstOrDefault().Failure;
}
