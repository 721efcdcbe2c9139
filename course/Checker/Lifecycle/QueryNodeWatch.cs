namespace MiniMilvus.Course.Checking;

/// <summary>Searches the query node whenever it may have changed, and counts what its handoffs and searches cost.</summary>
internal sealed class QueryNodeWatch(LifecycleWorld world) : NodeWatch(world, Role, Link.QueryFiles, Link.QueryCatalog)
{
    private const string Role = "query node";
    private const int AllRows = 1000, Limit = 10, Queries = 8, CostRatioMax = 2, RecallLossMax = 5;
    private readonly long _sealedAtStart = world.State.SealedUpTo;
    private readonly VectorHandle _probe = world.NewVector();

    /// <summary>For each row that the node has inserted into a graph, the checkpoint at that time.</summary>
    private readonly Dictionary<long, long> _builds = [];
    private readonly List<Change> _rebuilt = [];
    private ILifecycleQueryNode _node = null!;

    /// <summary>The last manifest that the node has read, and the last one that it has switched to.</summary>
    private Snapshot _read = new(0, []), _loaded = new(0, []);
    private long _rebuildCost;
    private bool _isStarted, _isIdle;

    /// <summary>What the last search has visited.</summary>
    public List<WatchedSegment> Served { get; } = [];

    public bool IsProbing { get; private set; }

    /// <summary>Set while the trace shows a search.</summary>
    public (Vector2 Query, List<VectorHandle> Visits, IReadOnlyList<Hit> Hits)? Shown { get; private set; }

    /// <summary>A search waits until the log has caught up with the manifest, which says nothing about earlier moments.</summary>
    private bool CanSearch => _isStarted && Position >= _read.Checkpoint;

    public void Start()
    {
        _node = Create<ILifecycleQueryNode>();
        BeginHandOff();
    }

    public void BeginHandOff() => _ = Running.Count > 0 ? null : HandOffAsync();

    public void FollowLog()
    {
        if (_isStarted && Position < State.Log.Count)
        {
            World.Scheduler.Add(1, World.Process, Link.QueryTail, new("log", Role, $"up to t{State.Log.Count}"), () =>
            {
                Deliver(_node.Apply);
                Idle();
                CheckResults();
                CheckRebuilds();
            });
        }
    }

    /// <summary>The row file that these rows were loaded from, or null for a growing segment.</summary>
    public string? FileOf(WatchedSegment segment) => _loaded.Segments.Concat(_read.Segments)
        .FirstOrDefault(stored => segment.Rows.Count > 0 && segment.Rows.SequenceEqual(stored.Rows))?.Entry.RowFile;

    public List<Hit> Nearest(IEnumerable<Change> rows, VectorHandle query, int limit) =>
    [
        .. rows.Select(row => new Hit(row.Key, row.Timestamp, Vector2.Distance(World.Space[query], World.Space[row.Vector])))
            .OrderBy(hit => hit.Distance).Take(limit),
    ];

    public void Probe()
    {
        if (Running.Count > 0)
        {
            CheckResults();
        }
    }

    /// <summary>The budgets are relative to a plain search of the same index files, so they hold for any graph of chapter 9.</summary>
    public void Search(Vector2? point)
    {
        if (!CanSearch)
        {
            World.Trace.Add("client", "cannot search yet: the query node is catching up");
            return;
        }

        var (live, plain) = (State.RowsAt(Position), OpenLoaded());
        var (cost, plainCost, found, plainFound, total) = (0L, 0L, 0, 0, 0);
        var queries = live.Count > Limit ? Queries : 1;
        for (var i = 0; i < queries; i++)
        {
            var (query, visits) = (World.NewVector(i == 0 ? point : null), new List<VectorHandle>());
            Served.Clear();
            World.Space.Computing = (a, b) => visits.Add(a == query ? b : a);
            var hits = _node.Search(query, Limit, Position);
            World.Space.Computing = null;
            Shown ??= (World.Space[query], visits, hits);

            var (truth, before) = (Nearest(live, query, Limit).ConvertAll(hit => hit.Timestamp), World.Space.Computations);
            plainFound += plain.SelectMany(segment => segment.Search(query, Limit, Position)).Count(hit => truth.Contains(hit.Timestamp));
            plainCost += World.Space.Computations - before;
            (cost, found, total) = (cost + visits.Count, found + hits.Count(hit => truth.Contains(hit.Timestamp)), total + truth.Count);
        }

        var (recall, plainRecall) = total == 0 ? (100, 100) : (100 * found / total, 100 * plainFound / total);
        World.Trace.Add("client", $"searches {live.Count} live rows: {cost / queries} distances per search, recall {recall}%");
        Shown = null;
        var scanned = Served.Distinct().Sum(segment => segment.Rows.Count - segment.Graph.Count);
        var unindexed = _loaded.Segments.Where(segment => segment.Index is null).Sum(segment => segment.Rows.Count);
        if (Running.Count == 0 && _loaded == _read && scanned > unindexed)
        {
            World.Fail(Rules.Index, $"The search scanned {scanned} rows that are in no graph, but only {unindexed} await an index. "
                + "Load every index file, and let IndexSome continue the growing segment.");
        }
        else if (Position == _loaded.Checkpoint && queries > 1 && (cost > CostRatioMax * plainCost || recall < plainRecall - RecallLossMax))
        {
            World.Fail(Rules.Index, $"Searching each index once takes {plainCost / queries} distances, for a recall of {plainRecall}%.");
        }
    }

    public override void Indexed(List<Change> rows, long distances)
    {
        var (checkpoint, count) = ((_isIdle ? _loaded : _read).Checkpoint, _rebuilt.Count);
        foreach (var row in rows)
        {
            if (row.Timestamp <= Math.Max(checkpoint, _sealedAtStart) || _builds.GetValueOrDefault(row.Timestamp, -1) == _read.Checkpoint)
            {
                _rebuilt.Add(row);
            }

            _builds[row.Timestamp] = checkpoint;
        }

        _rebuildCost += _rebuilt.Count > count ? distances : 0;
    }

    protected override Manifest ReadManifest()
    {
        _read = new(State.Manifest.Checkpoint, State.Segments);
        return State.Manifest;
    }

    protected override void Downloading(string file)
    {
        if (_loaded.Segments.Select(old => old.Entry).Any(old => (old.RowFile == file || old.IndexFile == file)
            && _read.Segments.Any(now => (now.Entry.RowFile, now.Entry.IndexFile) == (old.RowFile, old.IndexFile))))
        {
            World.Fail(Rules.Rebuild, $"The query node downloads {file}, which it already serves. A handoff should load only what is new.");
        }
    }

    private async Task HandOffAsync()
    {
        var due = new Snapshot(State.Manifest.Checkpoint, State.Segments);
        var before = _read;
        var isDone = await RunAsync(Act.HandOff, _node.HandOffAsync);
        try
        {
            if (isDone)
            {
                // A node that has not read the manifest at all is held to the one that it should have read.
                _loaded = _read = ReferenceEquals(before, _read) ? due : _read;
                _isStarted = true;
                FollowLog();
                Idle();
            }

            CheckResults();
            CheckRebuilds();
            if (isDone && CanSearch && _loaded.Checkpoint > 0)
            {
                World.Trace.Add(Role, $"serves the manifest of t{_loaded.Checkpoint}");
                CheckReleased();
            }
            else if (!_isStarted && World.Failure is null)
            {
                BeginHandOff();
            }
        }
        catch (Exception e)
        {
            World.Fail(Rules.Exception, Errors.Describe(e));
        }
    }

    private void Idle()
    {
        _isIdle = true;
        for (var calls = 0; World.Failure is null && _node.IndexSome(); calls++)
        {
            if (calls > State.Log.Count + AllRows)
            {
                World.Fail(Rules.Loop, "IndexSome never returns false.");
            }
        }

        _isIdle = false;
    }

    private void CheckRebuilds()
    {
        if (_rebuilt.Count > 0)
        {
            var deleted = _rebuilt.Count(row => State.DeletedAt(row.Timestamp) <= Position);
            World.Trace.Add(Role, $"builds a graph of {SealedState.Show(_rebuilt)}");
            World.Fail(Rules.Rebuild, $"The query node computed {_rebuildCost} distances to index {_rebuilt.Count} rows again, "
                + $"{deleted} of them deleted. Loading or keeping a graph takes none.");
        }
    }

    private void CheckReleased()
    {
        if (Served.Find(served => served.Rows.Exists(row => row.Timestamp <= _loaded.Checkpoint)
            && !_loaded.Segments.Any(stored => !served.Rows.Except(stored.Rows).Any())) is { } stale)
        {
            World.Fail("Q8", $"After the handoff, searches still visit an IIndexedSegment with {SealedState.Show(stale.Rows)}, "
                + "which the manifest has replaced.");
        }
    }

    private void CheckResults()
    {
        if (!CanSearch)
        {
            return;
        }

        IsProbing = true;
        if (_read.Checkpoint < Position)
        {
            CheckResult(AllRows, (_read.Checkpoint + Position) / 2);
        }

        CheckResult(AllRows, Position);
        CheckResult(2, Position);
        IsProbing = false;
    }

    private void CheckResult(int limit, long at)
    {
        Served.Clear();
        var (found, expected) = (_node.Search(_probe, limit, at), Nearest(State.RowsAt(at), _probe, int.MaxValue));

        // Rows at equal distances may come in any order.
        if (found.SequenceEqual(expected.Take(limit)) || (found.Intersect(expected).Count() == found.Count
            && found.Select(hit => hit.Distance).SequenceEqual(expected.Take(limit).Select(hit => hit.Distance))))
        {
            return;
        }

        World.Trace.Add(Role, $"searches as of t{at}{(limit == AllRows ? "" : $" with limit {limit}")}: "
            + (found.Count > Limit ? $"{found.Count} rows" : SearchRules.Show(found)));
        var (extra, missing) = (found.Except(expected).FirstOrDefault(), expected.Except(found).FirstOrDefault());
        var twice = found.FirstOrDefault(hit => found.Count(hit.Equals) > 1);
        var (rule, explanation) = limit != AllRows || (twice ?? extra ?? missing) is null
                ? (Rules.Nearest, $"The nearest rows are {SearchRules.Show(expected.Take(2))}.")
            : twice is not null ? ("Q2", $"{Show(twice)} appears twice.")
            : extra is null ? (State.DeletedAt(missing!.Timestamp) <= Position ? "Q1" : "Q2", $"{Show(missing)} is missing.")
            : State.DeletedAt(extra.Timestamp) is var deleted && deleted <= at ? ("Q3", $"{Show(extra)} was deleted at t{deleted}.")
            : ("Q1", $"{Show(extra)} does not exist at t{at}.");
        World.Fail(rule, explanation);

        static string Show(Hit hit) => $"{hit.Key}@t{hit.Timestamp}";
    }

    private List<IIndexedSegment> OpenLoaded() =>
    [
        .. _loaded.Segments.Select(stored =>
        {
            var segment = World.Open(stored.Index?.Load() ?? new());
            stored.Rows.Concat(stored.Entry.Deletes).OrderBy(change => change.Timestamp).ToList().ForEach(segment.Apply);
            return segment;
        }),
    ];

    private sealed record Snapshot(long Checkpoint, IReadOnlyList<StoredSegment> Segments);
}
