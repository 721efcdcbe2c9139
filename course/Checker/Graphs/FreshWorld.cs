using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>
/// Chapter 10: one growing segment behind a log that never fails. Each slice of indexing is an event, a pause stops the indexer, a flush
/// saves the graph, and a takeover moves the timestamps beyond 32 bits. The growing segment receives this world as its index, so that every
/// insert into the graph is seen.
/// </summary>
internal sealed partial class FreshWorld(Chapter chapter, RunOptions options) : IndexWorld(chapter, options), IGraphIndex
{
    private const string Indexer = "indexer";
    private const int SliceRowsMax = 16, DrawnRowsMax = 100;
    private readonly List<Change> _log = [], _inserts = [];
    private readonly List<long> _deletedAt = [];
    private SimulatedServer _indexer = null!;
    private IGraphIndex _index = null!;
    private IIndexedSegment _segment = null!;
    private (string Text, int Rows) _saved = (new Graph().Save(), 0);
    private (int Rows, long Cost) _indexed;
    private Failure? _wrongInsert;

    protected override Failure? Unfinished => null;

    protected override IEnumerable<Step> Ending => [new(Act.Search), new(Act.Kill, Events: 0), new(Act.Search)];

    private int TailRows => Math.Max(0, Rows.Count - Graph.Count);

    public override ReplayStep Draw(string node, string text)
    {
        NodeState[] nodes =
        [
            new(QueryNode, $"safe time t{LastTimestamp}", null, IsDown: false),
            new(Indexer, $"{Plural(TailRows, "row")} behind", null, IsDown: false) { IsPaused = _indexer.IsPaused },
        ];
        Block[] rows = [.. Some(Graph.Count, BlockState.Memory, "in the graph"), .. Some(TailRows, BlockState.Pending, "unindexed tail")];
        var graph = DrawGraph(row => _deletedAt[row] <= (_drawnAt ?? LastTimestamp));
        return new(node, text, [], nodes, [])
        {
            Panels =
            [
                new(QueryNode, [new("growing segment", rows, StripKind.Growing)]) { Graph = graph },
                new("bucket", [new("saved graph", Some(_saved.Rows, BlockState.Durable, null))]),
            ],
            Note = Note,
        };

        static Block[] Some(int count, BlockState state, string? detail) =>
            count == 0 ? [] : [new(Plural(count, "row"), state) { Detail = detail }];
    }

    void IGraphIndex.Insert(VectorHandle vector)
    {
        if (TailRows == 0 || vector != Rows[Graph.Count])
        {
            var row = Rows.IndexOf(vector);
            _wrongInsert ??= row < 0 ? new(Rules.Graph, "The graph was given a vector that belongs to no insert.")
                : row < Graph.Count ? new(Rules.Rebuild, $"{NameOf(row)} was inserted into the graph again. It is already node {row}.")
                : new(Rules.Graph, $"Node {Graph.Count} must be {NameOf(Graph.Count)}, but the graph was given {NameOf(row)}.");
        }

        var before = Space.Computations;
        _index.Insert(vector);
        _indexed = (_indexed.Rows + 1, _indexed.Cost + Space.Computations - before);
    }

    IReadOnlyList<Neighbor> IGraphIndex.Search(VectorHandle query, int limit, Func<int, bool> accept)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        return _index.Search(query, limit, accept);
    }

    protected override string NameOf(int row) => $"{_inserts[row].Key}@t{_inserts[row].Timestamp}";

    protected override void Boot()
    {
        (Graph, _indexer) = (Graph.Load(_saved.Text, Rows), new(this, 1, new()) { Name = Indexer, IsPaused = _indexer?.IsPaused == true });
        Trace.Fault($"the query node restarts and loads a graph of {Plural(Graph.Count, "row")}");
        _index = Parts.Create<IGraphIndex>(Graph, new Distance(Space.Distance), new Random(_log.Count), _indexer);
        var before = Space.Computations;
        _segment = Parts.Create<IIndexedSegment>(Graph, this, new Distance(Space.Distance), _indexer);
        if (Space.Computations > before)
        {
            Fail(Rules.Rebuild, $"The constructor computed {Plural(Space.Computations - before, "distance")}. The graph is ready to use.");
        }

        Apply(_log);
    }

    protected override void Perform(Step step)
    {
        var random = new Random(step.Variant ^ (_log.Count << 12));
        var point = step.Point ?? Shapes.Anywhere(random);
        switch (step.Act)
        {
            case Act.Insert or Act.Delete when step.Count == 1 && step.Key != "":
                Write([new(step.Act == Act.Insert ? Operation.Insert : Operation.Delete, step.Key, point)]);
                break;
            case Act.Insert:
                var vectors = Enumerable.Range(1, step.Count - 1).Select(_ => Shapes.Anywhere(random)).Prepend(point);
                Write([.. vectors.Select((vector, i) => new Message(Operation.Insert, $"r{Rows.Count + i + 1}", vector))]);
                break;
            case Act.Delete:
                var nearest = Scan(point, step.Count, row => Exists(row, LastTimestamp));
                Write(nearest.ConvertAll(row => new Message(Operation.Delete, _inserts[row].Key)));
                break;
            case Act.Search when step.Count == 1:
                Search(point);
                break;
            case Act.Search:
                SearchMany(step.Count, random);
                break;
            case Act.Pause or Act.Resume when _indexer.IsPaused != (step.Act == Act.Pause):
                _indexer.IsPaused = step.Act == Act.Pause;
                Trace.Fault(_indexer.IsPaused ? "the indexer gets no more processor time" : "the indexer resumes");
                break;
            case Act.Workload:
                AddDimensions(step);
                break;
            case Act.TakeOver:
                Trace.Fault($"the oracle jumps to t{LastTimestamp += 5_000_000_000}");
                break;
            case Act.Flush:
                _saved = (Graph.Save(), Graph.Count);
                Trace.Add(QueryNode, $"saves its graph of {Plural(Graph.Count, "row")}");
                break;
            case Act.Kill or Act.PowerCut:
                Scheduler.Cancel(_indexer);
                Boot();
                break;
        }
    }

    private bool Exists(int row, long at) => _inserts[row].Timestamp <= at && at < _deletedAt[row];

    private void Write(List<Message> messages)
    {
        if (messages is not [var first, ..])
        {
            return;
        }

        var operation = $"{first.Operation}".ToLowerInvariant();
        Trace.Add("client", messages.Count == 1 ? $"sends {operation} {first.Key}" : $"sends {messages.Count} {operation}s");
        var changes = messages.ConvertAll(message => Space.Hide(message with { Timestamp = ++LastTimestamp }));
        _log.AddRange(changes);
        foreach (var change in changes)
        {
            if (change.Operation == Operation.Insert)
            {
                Rows.Add(change.Vector);
                _inserts.Add(change);
                _deletedAt.Add(long.MaxValue);
                continue;
            }

            for (var row = 0; row < Rows.Count; row++)
            {
                _deletedAt[row] = _inserts[row].Key == change.Key ? Math.Min(_deletedAt[row], change.Timestamp) : _deletedAt[row];
            }
        }

        Apply(changes);
    }

    private void Apply(List<Change> changes)
    {
        if (changes is not [var first, ..])
        {
            return;
        }

        var (before, nodes, links) = (Space.Computations, Graph.Count, LinkCount());
        changes.ForEach(_segment.Apply);
        var cost = Space.Computations - before;
        var range = changes.Count == 1 ? $"t{first.Timestamp}" : $"t{first.Timestamp} to t{changes[^1].Timestamp}";
        Trace.Add(QueryNode, $"applies {range} from the log: {Plural(cost, "distance")}");
        if (cost > 0 || Graph.Count != nodes)
        {
            Fail(Rules.Background, $"Apply indexed {Plural(Graph.Count - nodes, "row")} and computed {Plural(cost, "distance")}. "
                + "Until it returns, the server can neither acknowledge a write nor answer a search.");
        }
        else if (LinkCount() != links)
        {
            Fail(Rules.Graph, "Apply changed the links. Searches must still be able to pass through a deleted row.");
        }

        ScheduleSlice();
    }

    private int LinkCount() => Enumerable.Range(0, Graph.Count).Sum(node => Graph.Links(node, 0).Count);

    private void ScheduleSlice()
    {
        if (!Scheduler.Pending.Any(e => e.Message is not null))
        {
            Scheduler.Add(1, _indexer, null, new(QueryNode, Indexer, "index some rows"), IndexSlice);
        }
    }

    private void IndexSlice()
    {
        var (before, nodes) = (Space.Computations, Graph.Count);
        _indexed = default;
        var hasMore = _segment.IndexSome();
        var (cost, rows) = (Space.Computations - before, Graph.Count - nodes);
        var failure = _wrongInsert ?? rows switch
        {
            _ when cost > _indexed.Cost => new(Rules.Rebuild, "IndexSome computed distances other than by extending the given index."),
            _ when rows != _indexed.Rows => new(Rules.Graph, "IndexSome added a node without the index, so nothing links to it."),
            > SliceRowsMax => new(Rules.Background, $"Writes and searches waited for {rows} rows. A slice has at most {SliceRowsMax}."),
            0 when hasMore => new(Rules.Background, "IndexSome indexed nothing but returned true, so the server would call it forever."),
            _ when !hasMore && TailRows > 0 => new(
                Rules.Background, $"IndexSome returned false, so every search must scan {Plural(TailRows, "row")} until the next write."),
            _ => null,
        };
        if (failure is not null || (rows > 0 && (TailRows == 0 || Rows.Count <= DrawnRowsMax)))
        {
            Trace.Add(Indexer, $"indexes {Plural(rows, "row")}: {Plural(cost, "distance")}; the graph has {Graph.Count} of {Rows.Count}");
        }

        if (failure is not null)
        {
            Fail(failure.Rule, failure.Explanation);
        }
        else if (hasMore)
        {
            ScheduleSlice();
        }
    }
}
