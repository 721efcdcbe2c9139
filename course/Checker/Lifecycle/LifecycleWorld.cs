using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>Chapter 11: one server with a data node and a query node. The log is given, so a write is durable at once.</summary>
internal sealed class LifecycleWorld(Chapter chapter, RunOptions options) : Simulation(chapter, options)
{
    private const int WorkloadRows = 300, WorkloadRounds = 16, RowsPerRound = 4, AmplificationMax = 3;
    private readonly Random _random = new(11), _levels = new(9);
    private int _epoch, _bulkInserts, _bulkDeletes;
    private bool _hasWorkload;
    private Act _previous;

    public VectorSpace Space { get; } = new();

    public SealedState State => field ??= new(this);

    /// <summary>The changes of each write.</summary>
    public List<Change[]> Writes { get; } = [];

    public SimulatedServer Process { get; private set; } = null!;

    public DataNodeWatch Data { get; private set; } = null!;

    public QueryNodeWatch Query { get; private set; } = null!;

    protected override Failure? Unfinished => Query.Running.Concat(Data.Running).Select(job =>
        new Failure("W13", $"No fault is left, but {NodeWatch.NameOf(job)} never finishes.")).FirstOrDefault();

    protected override IEnumerable<Step> Ending => IsStory ? []
        : (_hasWorkload ? Workload() : LifecycleChapter.Jobs).Concat([new(Act.Kill), new(Act.Search)]);

    public VectorHandle NewVector(Vector2? at = null) => Space.Add(at ?? new(100 * _random.NextSingle(), 100 * _random.NextSingle()));

    /// <summary>The parts of chapters 9 and 10 over a graph.</summary>
    public IIndexedSegment Open(Graph graph)
    {
        Distance distance = Space.Distance;
        return Parts.Create<IIndexedSegment>(graph, Parts.Create<IGraphIndex>(graph, distance, _levels, Process), distance, Process);
    }

    public override ReplayStep Draw(string node, string text) => new LifecycleDrawing(this).Draw(node, text);

    protected override void Boot()
    {
        Process = new(this, ++_epoch, new());
        (Data, Query) = (new(this), new(this));
        Data.Start();
        Query.Start();
    }

    protected override string RoleOf(Link link) => Process.RoleOf(link);

    protected override void AfterEvent() => Scheduler.Run(() =>
    {
        State.Audit();
        Query.Probe();
    });

    protected override void Perform(Step step)
    {
        switch (step.Act)
        {
            case Act.Insert or Act.Delete:
                Write(step);
                break;
            case Act.Search:
                Query.Search(step.Point);
                break;
            case Act.Flush or Act.BuildIndexes or Act.Compact or Act.Collect:
                Data.Begin(step.Act);
                break;
            case Act.HandOff:
                Query.BeginHandOff();
                break;
            case Act.Pause or Act.Resume:
                Data.SlowDown(step.Act == Act.Pause ? LifecycleChapter.Jobs[step.Variant].Act : null);
                break;
            case Act.Workload:
                _hasWorkload = true;
                break;
            case Act.Kill or Act.PowerCut:
                Process.IsDead = true;
                Scheduler.Cancel(Process);
                Trace.Fault("the server crashes and restarts with empty memory");
                Boot();
                break;
            case Act.Release when step.Link == Link.IndexFiles && IsSealBlocked():
                Fail("S3", "Only the upload of an index is stalled, but the seal waits for it. Meanwhile the log cannot be truncated.");
                break;
            case Act.Hold when Scheduler.Held.Add(step.Link):
            case Act.Release when Scheduler.Held.Remove(step.Link):
                Trace.Fault($"the {RoleOf(step.Link)}'s {RequestsOn(step.Link)} {(step.Act == Act.Hold ? "stall" : "continue")}");
                break;
            case Act.StopStore when StoppedStores.Add(step.Link):
            case Act.StartStore when StoppedStores.Remove(step.Link):
                Trace.Fault($"the {RoleOf(step.Link)}'s {RequestsOn(step.Link)} {(step.Act == Act.StopStore ? "time out" : "work again")}");
                break;
            default:
                base.Perform(step);
                break;
        }

        _previous = step.Act;
    }

    public static string RequestsOn(Link link) => link switch
    {
        Link.DataFiles => "transfers of rows",
        Link.IndexFiles => "index uploads",
        Link.QueryFiles => "downloads",
        Link.Garbage => "listings and file deletions",
        Link.Commit => "commits",
        Link.DataCatalog or Link.QueryCatalog => "reads of the manifest",
        _ => "reads of the log",
    };

    private bool IsSealBlocked() => _previous == Act.Wait && Data.Running.Contains(Act.Flush)
        && Scheduler.Held.SetEquals([Link.IndexFiles]) && StoppedStores.Count == 0 && Scheduler.Pending.Any(e => e.Link == Link.IndexFiles);

    private void Write(Step step)
    {
        Change[] changes = [.. Enumerable.Range(0, step.Count).Select(i => step.Act == Act.Insert
            ? new Change(Operation.Insert, step.Key == "" ? $"k{++_bulkInserts}" : step.Key, VectorOf(i), ++LastTimestamp)
            : new Change(Operation.Delete, step.Key == "" ? $"k{++_bulkDeletes}" : step.Key, default, ++LastTimestamp))];
        Writes.Add(changes);
        State.Append(changes);
        Trace.Add("client", $"{LifecycleDrawing.Describe(changes)} is acknowledged at t{LastTimestamp}");
        Data.CatchUp();
        Query.FollowLog();

        VectorHandle VectorOf(int i) => NewVector(i == 0 ? step.Point : null);
    }

    /// <summary>The budget holds only for the whole workload, so it is part of the final check, which is never shrunk.</summary>
    private IEnumerable<Step> Workload()
    {
        const int Rows = WorkloadRows + (WorkloadRounds * RowsPerRound);
        for (var round = 0; round <= WorkloadRounds && Data.RowsIndexed <= AmplificationMax * Rows; round++)
        {
            var before = Data.RowsIndexed;
            Step[] writes = [new(Act.Insert) { Count = round == 0 ? WorkloadRows : RowsPerRound }, new(Act.Delete)];
            Trace.IsMuted = true;
            foreach (var step in writes.Concat(LifecycleChapter.Jobs))
            {
                yield return step;
            }

            Trace.IsMuted = false;
            Trace.Add("data node", $"runs all jobs after {writes[0].Count} inserts and a delete: {Data.RowsIndexed - before} rows indexed, "
                + $"sealed segments of [{string.Join(", ", State.Segments.Select(segment => segment.Rows.Count))}] rows");
        }

        if (Data.RowsIndexed > AmplificationMax * Rows)
        {
            Fail(Rules.Rebuild, $"{Data.RowsIndexed} rows were inserted into graphs, at a cost of {Data.BuildCost} distances. The workload "
                + $"has {Rows} rows, so the limit is {AmplificationMax * Rows}. Leave a large, healthy sealed segment alone.");
        }
    }
}
