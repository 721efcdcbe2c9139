namespace MiniMilvus.Course.Checking;

/// <summary>
/// One process of chapter 14. It stands between the learner's database and the nodes of chapter 11, so it sees whether each call keeps
/// their contracts, and which work is still due.
/// </summary>
internal sealed class DatabaseWatch(DatabaseWorld world, SimulatedServer process) : Observer, ILifecycleDataNode, ILifecycleQueryNode
{
    private const int SegmentsMax = 4;
    private readonly List<string> _unanswered = [];
    private readonly HashSet<Act> _failed = [];
    private readonly TaskCompletionSource _opened = new();
    private ILifecycleDataNode _dataNode = null!;
    private ILifecycleQueryNode _queryNode = null!;

    /// <summary>The highest timestamp that a reader has passed on, and the checkpoint that the query node has last read.</summary>
    private long _delivered, _checkpointRead;
    private int _applied, _seals;
    private bool _isDelivering, _hasIndexedInThisEvent, _hasTail, _hasLogFailed;

    public SimulatedServer Process => process;

    public DatabaseServer Server { get; private set; } = null!;

    public List<Act> Running { get; } = [];

    /// <summary>The manifest at the start of the last handoff that has succeeded.</summary>
    public Manifest? HandedOver { get; private set; }

    public long DataPosition { get; private set; }

    public long QueryPosition { get; private set; }

    public bool HasUnrepeatedFailure => _failed.Count > 0 || !_opened.Task.IsCompleted;

    /// <summary>The process exits only after its clients have heard that their writes have failed.</summary>
    public bool OwesAnError => _hasLogFailed && _unanswered.Exists(request => request != DatabaseWorld.Search);

    public Manifest Manifest => Server.Files.Manifest;

    public Failure? Unfinished => this switch
    {
        _ when !_opened.Task.IsCompleted => new("W13", "No fault is left, but OpenAsync never completes."),
        _ when OwesAnError => new("W13", "The log has failed a write, but the client never gets the exception."),
        _ when _unanswered is [var request, ..] =>
            new(request == DatabaseWorld.Search ? "Q6" : "W13", $"No fault is left, but the client gets no answer to {request}."),
        _ when Running is [var job, ..] => new("W13", $"No fault is left, but {NodeWatch.NameOf(job)} never finishes."),
        _ when Unsealed >= DatabaseWorld.SealChanges => new("S3", $"{Unsealed} changes are above the checkpoint, and a seal is due at "
            + $"{DatabaseWorld.SealChanges}. The log will grow forever, and every restart will replay all of it."),
        _ when Next(Math.Min(DataPosition, QueryPosition)) is { } next =>
            new("T4", $"t{next.Timestamp} never reaches the {(DataPosition < QueryPosition ? "data" : "query")} node."),
        _ when Manifest.Segments.Find(entry => entry.IndexFile is null) is { } entry =>
            new(Rules.Index, $"{entry.RowFile} never gets an index, so every search scans it."),
        _ when Manifest.Segments.Count > SegmentsMax || Manifest.Segments.Exists(IsMostlyDeleted) =>
            new(Rules.Compaction, "The sealed segments are too many or mostly deleted, but no compaction follows."),
        _ when HandedOver?.Version != Manifest.Version =>
            new("Q8", $"The manifest has version {Manifest.Version}, but no handoff begins after version {HandedOver?.Version}."),
        _ when Server.Files.Names.Except(Manifest.Files).FirstOrDefault() is { } file =>
            new("F4", $"{file} is garbage, but no collection follows the job that left it."),
        _ when _hasTail => new(Rules.Background, "After a write or a handoff, IndexSome is not called until it returns false."),
        _ => null,
    };

    private int Unsealed => world.History.Count(change => change.Timestamp > Manifest.Checkpoint);

    public void Start() => _ = CatchAsync("the start", async () =>
    {
        Server = new(process, world.Parts, process.Epoch, this);
        DataPosition = QueryPosition = _delivered = Manifest.Checkpoint;
        await Server.OpenAsync(new(DatabaseWorld.SealChanges));
        _opened.SetResult();
    });

    public void Send(string text, Func<DatabaseServer, Task> request)
    {
        _unanswered.Add(text);
        world.Scheduler.Add(1, process, null, new("client", process.Name, text), () => _ = CatchAsync(text, async () =>
        {
            try
            {
                await _opened.Task;
                await request(Server);
            }
            finally
            {
                _unanswered.Remove(text);
            }
        }));
        world.Trace.Add("client", $"sends {text}");
    }

    public void EndEvent() => _hasIndexedInThisEvent = false;

    public void ReadingManifest() => _checkpointRead = Manifest.Checkpoint;

    /// <summary>Called after some seconds in which only these links did not work.</summary>
    public void RequireProgress(Link[] broken)
    {
        if (OwesAnError)
        {
            world.Fail(Unfinished!.Rule, Unfinished.Explanation);
        }
        else if (_opened.Task.IsCompleted && broken.All(DatabaseChapter.Storage.Contains) && _unanswered is [var request, ..])
        {
            world.Fail(Rules.Availability, $"The log is healthy, but the client has waited for seconds after sending {request}. "
                + "A request must not wait for a job.");
        }
        else if (_opened.Task.IsCompleted && broken is [Link.IndexFiles] && Unsealed >= DatabaseWorld.SealChanges)
        {
            world.Fail("S3", $"Only index uploads are stalled, but {Unsealed} changes wait for a seal. The log cannot be truncated.");
        }
    }

    public override void Failed(Exception error)
    {
        if (!process.MayFail)
        {
            world.Fail(error is IOException ? Rules.Availability : Rules.Exception, Errors.Describe(error));
        }
    }

    public override void Opened(IReadOnlyList<Message> recovered) => world.Trace.Add(
        process.Name, $"starts, and recovers {recovered.Count} change{(recovered.Count == 1 ? "" : "s")} from the log");

    public override void Published(Message message)
    {
        if (Server.Vectors.Unpack(message) is { Operation: not Operation.Tick } change)
        {
            world.Record(change, change.Operation == Operation.Insert ? Server.Vectors[change.Vector] : null);
        }
    }

    public override void Delivered(Link reader, Message message) =>
        (_delivered, _isDelivering) = (Math.Max(_delivered, message.Timestamp), true);

    public override void Appended(IReadOnlyList<Message> group, Exception? error) => _hasLogFailed |= error is not null;

    public override void Applied() => _isDelivering = false;

    public override void Truncating(long timestamp) => world.Truncated = Math.Max(world.Truncated, timestamp);

    public override IGraphIndex Created(IGraphIndex index, Graph graph) => new CompleteIndex(index, graph, Server.Vectors.Distance);

    public override ILifecycleDataNode Created(ILifecycleDataNode node)
    {
        _dataNode = node;
        return this;
    }

    public override ILifecycleQueryNode Created(ILifecycleQueryNode node)
    {
        _queryNode = node;
        return this;
    }

    void ILifecycleDataNode.Apply(Change change)
    {
        RequireNext("data node", change, DataPosition);
        (DataPosition, _applied) = (change.Timestamp, _applied + 1);
        _dataNode.Apply(change);
    }

    void ILifecycleQueryNode.Apply(Change change)
    {
        RequireStarted("Apply");

        // Chapter 11 ignores what its manifest already covers.
        if (change.Timestamp > HandedOver?.Checkpoint || change.Operation == Operation.Tick)
        {
            RequireNext("query node", change, QueryPosition);
            _hasTail |= change.Operation == Operation.Insert;
        }

        QueryPosition = Math.Max(QueryPosition, change.Timestamp);
        _queryNode.Apply(change);
    }

    public async Task SealAsync()
    {
        await RunAsync(Act.Flush, _dataNode.SealAsync);
        if (++_seals > 1 + (_applied / DatabaseWorld.SealChanges))
        {
            world.Fail(Rules.Price, $"{_applied} changes have caused {_seals} seals, but one is due only at {DatabaseWorld.SealChanges}.");
        }
    }

    public Task IndexAsync() => RunAsync(Act.BuildIndexes, _dataNode.IndexAsync);

    public Task CompactAsync() => RunAsync(Act.Compact, _dataNode.CompactAsync);

    public Task CollectGarbageAsync() => RunAsync(Act.Collect, _dataNode.CollectGarbageAsync);

    public async Task HandOffAsync()
    {
        var due = Manifest;
        await RunAsync(Act.HandOff, _queryNode.HandOffAsync);
        _hasTail |= due.Checkpoint > HandedOver?.Checkpoint && world.History.Exists(change =>
            change.Operation == Operation.Insert && change.Timestamp > _checkpointRead && change.Timestamp <= QueryPosition);
        (HandedOver, QueryPosition) = (due, Math.Max(QueryPosition, due.Checkpoint));
    }

    public bool IndexSome()
    {
        RequireStarted("IndexSome");
        if (_isDelivering || _hasIndexedInThisEvent)
        {
            world.Trace.Add("query node", "indexes a slice");
            world.Fail(Rules.Background, $"IndexSome was called {(_isDelivering ? "within the reader's callback" : "again at once")}. "
                + "Await the clock before each slice, so that writes and searches can run.");
        }

        return _hasTail = _hasIndexedInThisEvent = _queryNode.IndexSome();
    }

    public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at)
    {
        RequireStarted("Search");
        var defect = at < _checkpointRead ? $"it has read a manifest with the checkpoint t{_checkpointRead}, and cannot know earlier states"
            : Next(QueryPosition)?.Timestamp <= at ? $"it has not been given t{Next(QueryPosition)!.Timestamp}"
            : at > _delivered ? $"the log has been read only up to t{_delivered}"
            : null;
        if (defect is not null)
        {
            world.Trace.Add("query node", $"searches as of t{at}");
            world.Fail(Rules.Contract, $"The query node was searched as of t{at}, but {defect}.");
        }

        return _queryNode.Search(query, limit, at);
    }

    private Change? Next(long position) => world.History.Find(change => change.Timestamp > position);

    /// <summary>Each delete of an entry removes at least one row.</summary>
    private bool IsMostlyDeleted(SealedSegment entry) => 2 * entry.Deletes.Count > 1 + world[$"files/{entry.RowFile}"].AsSpan().Count(';');

    private void RequireStarted(string method)
    {
        if (HandedOver is null)
        {
            world.Fail(Rules.Contract, $"The query node's {method} was called before its first handoff had succeeded.");
        }
    }

    private void RequireNext(string node, Change change, long position)
    {
        if (Next(position)?.Timestamp != change.Timestamp)
        {
            world.Trace.Add(node, $"is given t{change.Timestamp}");
            world.Fail("T4", change.Operation == Operation.Tick ? $"The {node} takes only inserts and deletes, but was given a tick."
                : $"The {node} has everything up to t{position}, but was given t{change.Timestamp}, which is not the next change.");
        }
    }

    private async Task RunAsync(Act job, Func<Task> work)
    {
        if (Running.Contains(job))
        {
            world.Trace.Add(process.Name, $"begins {NodeWatch.NameOf(job)} again");
            world.Fail(Rules.Contract, $"Two calls of one job must not overlap, but {NodeWatch.NameOf(job)} was still running.");
        }

        Running.Add(job);
        _failed.Remove(job);
        try
        {
            await work();
        }
        catch (Exception e)
        {
            world.Trace.Add(process.Name, $"{NodeWatch.NameOf(job)} fails: {e.Message}");
            _failed.Add(job);
            if (e is not IOException)
            {
                Failed(e);
            }

            throw;
        }
        finally
        {
            Running.Remove(job);
        }
    }

    private async Task CatchAsync(string text, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e)
        {
            world.Trace.Add(process.Name, $"fails {text}: {e.Message}");
            Failed(e);
        }
    }

    /// <summary>Answers a request for all nodes by a scan, so that a missing row is never the fault of an approximate graph.</summary>
    private sealed class CompleteIndex(IGraphIndex index, Graph graph, Distance distance) : IGraphIndex
    {
        public void Insert(VectorHandle vector) => index.Insert(vector);

        public IReadOnlyList<Neighbor> Search(VectorHandle query, int limit, Func<int, bool> accept) => limit < graph.Count
            ? index.Search(query, limit, accept)
            : [.. Enumerable.Range(0, graph.Count).Where(accept).Select(node => new Neighbor(node, distance(query, graph.VectorOf(node))))
                .OrderBy(neighbor => neighbor.Distance)];
    }
}
