using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>
/// Chapter 9: one graph, without a log. The variant of a step seeds its vectors. Its remainder chooses the <see cref="Shape"/> of several
/// inserts, or one of the <see cref="Searches"/>. A takeover replaces the graph by fixed examples.
/// </summary>
internal sealed class HnswWorld(Chapter chapter, RunOptions options) : IndexWorld(chapter, options)
{
    public const int ShapeCount = (int)Shape.Grid + 1, LineExample = 1;

    /// <summary>The filter rejects the <c>Hole</c> nearest nodes, and accepts one in <c>OneIn</c> of the others.</summary>
    public static readonly (int Limit, int Hole, int OneIn, int? Budget)[] Searches =
    [
        (5, 0, 1, 200), (1, 0, 1, 200), (50, 0, 1, 400), (10, 40, 1, 400), (10, 0, 50, null), (int.MaxValue, 0, 2, null),
    ];

    /// <summary>The distances that an average insert may compute from its own vector, and in all.</summary>
    private const int InsertSearchBudget = 300, InsertBudget = 1500;

    /// <summary>Even a good graph sometimes misses a whole cluster, or connects it only on the upper layers.</summary>
    private const double ClusteredRecallMin = 0.75;

    /// <summary>
    /// In 32 dimensions, width and links are a trade-off with no wrong choice, so costs have no budget and recall is judged only where the
    /// limit forces a wide beam. Two links per insert are enough in a plane, and find as little as 40% here.
    /// </summary>
    private const double WideRecallMin = 0.3;
    private const int WideLimit = 50;
    private bool _isClustered, _isLine;
    private IGraphIndex? _index;

    protected override Failure? Unfinished => null;

    protected override IEnumerable<Step> Ending => [new(Act.Kill), new(Act.Insert), new(Act.Search) { Count = Sample }];

    /// <summary>Pruning cuts more nodes off in 32 dimensions, where a few central nodes attract most links.</summary>
    private bool MayHaveIslands => _isClustered || !Space.IsPlane;

    public override ReplayStep Draw(string node, string text) =>
        new(node, text, [], [new(QueryNode, Plural(Rows.Count, "row"), null, IsDown: false)], [])
        {
            Panels = DrawGraph(_ => false) is { } graph
                ? [new(QueryNode, []) { Graph = graph }]
                : [new(QueryNode, [new("graph", [new(Plural(Graph.Count, "node"), BlockState.Memory)])])],
            Note = Note,
        };

    protected override string NameOf(int row) => $"{row}";

    protected override void Boot() { }

    protected override void Perform(Step step)
    {
        var random = new Random(step.Act == Act.Insert ? step.Variant ^ (Rows.Count << 12) : step.Variant);
        _index ??= Open(random.Next());
        switch (step.Act)
        {
            case Act.Insert:
                Insert(step, random);
                break;
            case Act.Search:
                Search(step, random);
                break;
            case Act.Workload:
                AddDimensions(step);
                break;
            case Act.TakeOver when step.Variant == LineExample:
                LoadLine();
                break;
            case Act.TakeOver:
                PruneExample();
                SearchExample();
                break;
            case Act.Kill or Act.PowerCut:
                Graph = Graph.Load(Graph.Save(), Rows);
                Trace.Fault("the query node restarts, and gives the saved graph to a new index");
                _index = Open(Rows.Count);
                break;
        }
    }

    private IGraphIndex Open(int seed)
    {
        var before = Space.Computations;
        var index = Parts.Create<IGraphIndex>(Graph, new Distance(Space.Distance), new Random(seed), new SimulatedServer(this, 1, new()));
        if (Space.Computations > before)
        {
            Fail(Rules.Rebuild, $"The constructor computed {Plural(Space.Computations - before, "distance")}. The graph is ready to use.");
        }

        return index;
    }

    private void Insert(Step step, Random random)
    {
        var shape = step.Count == 1 ? Shape.Uniform : (Shape)(step.Variant % ShapeCount);
        var vectors = Shapes.Create(shape, step.Count, random);
        vectors[0] = step.Point ?? vectors[0];
        _isClustered |= shape == Shape.Clusters;
        var (before, own, count) = (Space.Computations, 0L, 0);
        Space.Computing = (a, b) => own += a == Rows[^1] || b == Rows[^1] ? 1 : 0;
        foreach (var vector in vectors)
        {
            count++;
            Rows.Add(Space.Add(vector));
            _index!.Insert(Rows[^1]);
            if (Graph.Count != Rows.Count || Graph.VectorOf(Graph.Count - 1) != Rows[^1])
            {
                Trace.Add(QueryNode, $"inserts row {Rows.Count - 1}");
                Fail(Rules.Graph, $"An insert adds one node with its vector. After {Plural(Rows.Count, "insert")}, the graph has "
                    + $"{Plural(Graph.Count, "node")}.");
                return;
            }

            // Far beyond the budget, the remaining inserts would take so long that they would look like an endless loop.
            if (Space.Computations - before > 2L * InsertBudget * Math.Max(Sample, step.Count))
            {
                break;
            }
        }

        Space.Computing = null;
        var cost = (Space.Computations - before) / count;
        var where = shape switch { Shape.Clusters => " in clusters", Shape.Drift => " along a curve", Shape.Grid => " on a grid", _ => "" };
        Trace.Add(QueryNode, step.Count == 1
            ? $"inserts row {Rows.Count - 1} with level {Graph.LevelOf(Rows.Count - 1)}: {Plural(cost, "distance")}"
            : $"inserts {count} rows{where}: {Plural(cost, "distance")} each");

        // Without an entry point there is no graph yet. The cost of a search shows better why one is needed.
        if (Graph.Entry != -1)
        {
            CheckGraph();
        }

        if (Space.IsPlane && (step.Count >= Sample || _isLine) && (own / count > InsertSearchBudget || cost > InsertBudget))
        {
            Fail(Rules.Distances, $"An average insert computed {cost} distances, {own / count} of them from the new vector. "
                + $"The budgets are {InsertBudget} and {InsertSearchBudget}.");
        }
    }

    private void Search(Step step, Random random)
    {
        var (limit, hole, oneIn, budget) = Searches[step.Variant % Searches.Length];
        limit = Math.Min(limit, Rows.Count + 100);
        var text = $"with limit {limit}" + (hole > 0 ? $", rejecting the nearest {hole}" : oneIn > 1 ? $", accepting 1 in {oneIn}" : "");
        var probes = new List<Probe>();
        while (probes.Count < step.Count)
        {
            // Queries resemble the rows. On the grid, these are halfway between two of them.
            var query = step.Count == 1 || Rows.Count == 0
                ? step.Point ?? Shapes.Anywhere(random)
                : Space[Rows[random.Next(Rows.Count)]] + new Vector2(1.5f, 0);
            HashSet<int> rejected = hole == 0 ? [] : [.. Scan(query, hole, _ => true)];
            bool Accept(int node) => node % oneIn == 0 && !rejected.Contains(node);
            var probe = Observe(query, Scan(query, limit, Accept), handle => _index!.Search(handle, limit, Accept));
            probes.Add(probe);
            var failure = CheckForm(probe, limit) ?? CheckFilter(probe, limit, Accept);
            if (failure is not null || step.Count == 1)
            {
                Show(probe, $"searches {text}", failure);
                return;
            }
        }

        var recallMin = !Space.IsPlane ? (limit >= WideLimit ? WideRecallMin : 0)
            : _isClustered ? ClusteredRecallMin : RecallMin;
        var (cost, recall) = ((int)probes.Average(probe => probe.Cost), RecallOf(probes));
        Trace.Add(QueryNode, $"runs {probes.Count} searches {text}: recall {Percent(recall)}, {Plural(cost, "distance")} each");
        if (Space.IsPlane && cost > budget)
        {
            Show(probes.MaxBy(probe => probe.Cost)!, "the most expensive of them", new(
                Rules.Distances, $"An average search of these {Rows.Count} rows computed {cost} distances. The budget is {budget}."));
        }
        else if (probes.Count >= Sample && recall < recallMin)
        {
            var worst = probes.MinBy(probe => probe.Recall)!;
            Show(worst, "the worst of them", new(Rules.Recall, $"The searches found {Percent(recall)} of the nearest rows, and should "
                + $"find {Percent(recallMin)}. The worst one missed {List(worst.Missed)}."));
        }
        else if (Rows.Count > budget)
        {
            CheckGraph();
        }
    }

    /// <summary>In a plane, local minima are too rare to show in the average recall. The chapter's first drawing has one.</summary>
    private void SearchExample()
    {
        Vector2[] nodes = [new(1, 2), new(4, 1), new(4, 4), new(8, 2), new(9, 4), new(11, 2), new(14, 2)];
        Load(nodes, "0;1 2/3;0 3;0 3;1 2 4/0 6;3 5;4 6;5/3", "the graph of the chapter's first drawing, with A to G as nodes 0 to 6");
        var probe = Observe(new(10, 2), [5], query => _index!.Search(query, 1, _ => true));
        Show(probe, "searches with limit 1", CheckForm(probe, 1)
            ?? (probe.Rows is [5] ? null : new(Rules.Recall, "The nearest node is 5. A search must get past the local minimum, node 3.")));
    }

    /// <summary>Pruning is rare too. Node 0 is the only way to the distant node 12, and to node 1, which starts a chain.</summary>
    private void PruneExample()
    {
        Vector2[] nodes = [new(50, 50), .. Enumerable.Range(0, 11).Select(i => new Vector2(75 + (1.5f * i), 50 + (1.5f * i))), new(50, 0)];
        Load(nodes, "0;12 11 10 9 8 7 6 5 4 3 2 1;2;3;4;5;6;7;8;9;10;11;0;0", "a graph in which node 0 has no free link");
        Insert(new(Act.Insert) { Point = new(42, 68) }, new(0));
        if (Failure is null && Enumerable.Range(0, Rows.Count).Except(GraphRules.Reach(Graph, [0])).ToList() is [_, ..] lost)
        {
            Fail(Rules.Graph, $"No links lead from node 0 to {List(lost)}. Pruning should keep its diverse neighbors: 13, 1 and 12.");
        }
    }

    /// <summary>In a random graph, one or two steps cross most layers. This top layer takes 19, and layer 0 is a chain.</summary>
    private void LoadLine()
    {
        const int Count = 990;
        int[] strides = [1, 5, 50];
        var links = Enumerable.Range(0, Count).Select(node => string.Join('/', strides.Where(stride => node % stride == 0)
            .Select(stride => string.Join(' ', new[] { node - stride, node + stride }.Where(next => next is >= 0 and < Count)))));
        Vector2[] nodes = [.. Enumerable.Range(0, Count).Select(node => new Vector2(node / 10f, 50))];
        Load(nodes, $"0;{string.Join(';', links)}", $"{Count} nodes in a line, with every 5th on layer 1 and every 50th on layer 2");
        _isLine = true;
    }

    private void Load(Vector2[] nodes, string saved, string text)
    {
        Rows.Clear();
        Rows.AddRange(nodes.Select(Space.Add));
        Graph = Graph.Load(saved, Rows);
        Trace.Add(QueryNode, $"loads {text}");
        _index = Open(0);
    }

    private Failure? CheckFilter(Probe probe, int limit, Func<int, bool> accept)
    {
        if (probe.Rows.FindAll(node => !accept(node)) is [var rejected, ..])
        {
            return new(Rules.Nearest, $"The result has node {rejected}, which the filter rejects.");
        }

        // Pruning can cut a few nodes off, so a result is too short only if the search could have reached more.
        var starts = probe.Rows.Count == 0 && Graph.Entry >= 0 && !MayHaveIslands ? [Graph.Entry] : probe.Rows;
        return probe.Rows.Count < limit && GraphRules.Reach(Graph, starts).Except(probe.Rows).Where(accept).ToList() is [var more, ..]
            ? new(Rules.Recall, $"The search stopped with {Plural(probe.Rows.Count, "row")}, although its limit is {limit} and links "
                + $"lead on to node {more}, which is accepted.")
            : null;
    }

    private void CheckGraph()
    {
        if (GraphRules.FindDefect(Graph, MayHaveIslands) is { } defect)
        {
            Fail(Rules.Graph, defect);
        }
    }
}
