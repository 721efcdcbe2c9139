using MiniMilvus.Course.Checking;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Recall;

/// <summary>The average of all searches with one limit.</summary>
internal sealed record CurvePoint(int Limit, int Distances, double Recall);

/// <summary>What one index has achieved. It has no points if it has failed.</summary>
internal sealed record Curve(bool IsReference, int Dimensions, int InsertDistances, IReadOnlyList<CurvePoint> Points)
{
    public string Name => IsReference ? "reference" : "your index";

    public Failure? Failure { get; init; }
}

/// <summary>
/// Builds one graph and searches it with growing limits. A beam is at least as wide as its limit, so this varies the width of any index
/// without a parameter for it.
/// </summary>
internal sealed class RecallWorld(Chapter chapter, RunOptions options) : IndexWorld(chapter, options)
{
    public const int RowCount = 4_000, Queries = 100, Nearest = 10;
    public static readonly int[] Limits = [10, 20, 40, 80, 160, 320];
    private readonly List<CurvePoint> _points = [];
    private readonly Random _vectors = new(9);
    private IGraphIndex _index = null!;
    private int _insertDistances;

    protected override Failure? Unfinished => null;

    protected override IEnumerable<Step> Ending => [];

    /// <summary>Runs as a chapter, because the checker already reports code that throws, loops or makes a banned call.</summary>
    /// <param name="learner">Null for the reference solution.</param>
    public static Curve Measure(IReadOnlyList<Type>? learner, int dimensions, TimeSpan timeMax)
    {
        var run = new Measurement(dimensions);
        var check = new ChapterCheck(run, new(learner ?? [], n => learner is not null && n == run.Number)) { RunTimeMax = timeMax };
        return check.Run(0).Failure is { } failure
            ? new(learner is null, dimensions, 0, []) { Failure = failure }
            : new(learner is null, dimensions, run.World!._insertDistances, run.World._points);
    }

    public override ReplayStep Draw(string node, string text) => new(node, text, [], [], []);

    protected override string NameOf(int row) => $"{row}";

    protected override void Boot()
    {
        Trace.Add(QueryNode, "creates the index");
        _index = Parts.Create<IGraphIndex>(Graph, new Distance(Space.Distance), new Random(1), new SimulatedServer(this, 1, new()));
    }

    protected override void Perform(Step step)
    {
        switch (step.Act)
        {
            case Act.Workload:
                AddDimensions(step);
                break;
            case Act.Insert:
                Insert();
                break;
            case Act.Search:
                Search();
                break;
        }
    }

    private void Insert()
    {
        while (Rows.Count < RowCount)
        {
            Trace.Add(QueryNode, $"inserts row {Rows.Count}");
            Rows.Add(Space.Add(Shapes.Anywhere(_vectors)));
            _index.Insert(Rows[^1]);
        }

        _insertDistances = (int)(Space.Computations / RowCount);
    }

    private void Search()
    {
        var queries = Enumerable.Range(0, Queries).Select(_ => Shapes.Anywhere(_vectors)).ToList();
        var exact = queries.ConvertAll(query => Scan(query, Nearest, _ => true));
        foreach (var limit in Limits)
        {
            Trace.Add(QueryNode, $"searches with limit {limit}");
            var probes = queries.Select((query, i) => Observe(query, exact[i], handle => _index.Search(handle, limit, _ => true))).ToList();
            if (probes.Select(probe => CheckForm(probe, limit)).FirstOrDefault(defect => defect is not null) is { } failure)
            {
                Fail(failure.Rule, failure.Explanation);
                return;
            }

            _points.Add(new(limit, (int)probes.Average(probe => probe.Cost), probes.Average(probe => Math.Min(1, probe.Recall))));
        }
    }

    private sealed record Measurement(int Dimensions) : Chapter(9, "Recall", [])
    {
        public RecallWorld? World { get; private set; }

        public override List<Step> Schedule(int seed) =>
            Dimensions == 2 ? [new(Act.Insert), new(Act.Search)] : [new(Act.Workload), new(Act.Insert), new(Act.Search)];

        public override Simulation CreateWorld(RunOptions options) => World = new(this, options);

        /// <summary>A check repeats its run to trace it. No replay is needed here.</summary>
        public override Simulation Run(RunOptions options, List<Step> schedule) => World ?? base.Run(options, schedule);
    }
}
