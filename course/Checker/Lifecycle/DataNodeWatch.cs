namespace MiniMilvus.Course.Checking;

/// <summary>Checks that each job of the data node has done its work when it returns, and has done it only once.</summary>
internal sealed class DataNodeWatch(LifecycleWorld world) : NodeWatch(world, "data node", Link.DataFiles, Link.DataCatalog)
{
    private const int SegmentsMax = 4;

    /// <summary>The circumstances in which each row was last inserted into a graph.</summary>
    private readonly Dictionary<long, Build> _builds = [];
    private ILifecycleDataNode _node = null!;
    private TaskCompletionSource _overtaken = new();
    private Act? _slowJob;
    private long _applied;
    private int _jobs, _buildJobs, _seals;

    public int RowsIndexed { get; private set; }

    public long BuildCost { get; private set; }

    public void Start()
    {
        _node = Create<ILifecycleDataNode>(new TruncateLog(TruncateAsync));
        CatchUp();
    }

    public void CatchUp() => Deliver(change =>
    {
        _applied = change.Timestamp;
        _node.Apply(change);
    });

    public void Begin(Act job)
    {
        if (!Running.Contains(job))
        {
            _jobs++;
            _buildJobs += job is Act.BuildIndexes or Act.Compact ? 1 : 0;
            _ = job switch
            {
                Act.Flush => SealAsync(),
                Act.BuildIndexes => IndexAsync(),
                Act.Compact => CompactAsync(),
                _ => CollectAsync(),
            };
        }
    }

    /// <summary>Makes each commit of this job wait until another commit has overtaken it. Null ends that.</summary>
    public void SlowDown(Act? job)
    {
        if (job != _slowJob)
        {
            World.Trace.Fault(job is { } slow ? $"other commits overtake each commit of {NameOf(slow)}" : "commits arrive in order again");
            _slowJob = job;
            ReleaseCommits();
        }
    }

    public override async Task<bool> TryCommitAsync(Manifest next)
    {
        // Only a seal moves the checkpoint, and a schedule lets only a seal race the other two jobs.
        if (_slowJob is { } job && (job == Act.Flush) == (next.Checkpoint > State.Manifest.Checkpoint))
        {
            await _overtaken.Task;
        }

        var isCommitted = await base.TryCommitAsync(next);
        if (isCommitted)
        {
            ReleaseCommits();
        }

        return isCommitted;
    }

    public override void Indexed(List<Change> rows, long distances)
    {
        (RowsIndexed, BuildCost) = (RowsIndexed + rows.Count, BuildCost + distances);
        if (Running.Contains(Act.BuildIndexes) == Running.Contains(Act.Compact))
        {
            return; // Two jobs may each build a graph of the same row.
        }

        var indexes = string.Join(' ', State.Manifest.Segments.Select(entry => entry.IndexFile).OfType<string>());
        var now = new Build(_buildJobs, Faults, indexes, State.Manifest.Version);
        foreach (var row in rows)
        {
            if (_builds.TryGetValue(row.Timestamp, out var last) && last != now && last with { Version = now.Version } == now)
            {
                World.Fail(Rules.Rebuild, $"A job builds a second graph with {SealedState.Show(row)} because the manifest has changed. "
                    + "With frequent seals it would never finish. Keep the first graph, and repeat only the commit.");
            }

            _builds[row.Timestamp] = now;
        }
    }

    private void ReleaseCommits()
    {
        var waiting = _overtaken;
        _overtaken = new();
        waiting.SetResult();
    }

    private async Task SealAsync()
    {
        var applied = _applied;
        _seals++;
        if (await RunAsync(Act.Flush, _node.SealAsync))
        {
            State.SealedUpTo = Math.Max(State.SealedUpTo, applied);
            Expect("S3", State.Truncated < applied ? $"The seal has finished, but the log must still keep t{applied}." : null);
        }
    }

    private async Task IndexAsync()
    {
        var due = State.Manifest.Files.ToList();
        if (await RunAsync(Act.BuildIndexes, _node.IndexAsync)
            && State.Manifest.Segments.Find(entry => entry.IndexFile is null && due.Contains(entry.RowFile)) is { } left)
        {
            Expect(Rules.Index, $"The index build has finished, but {left.RowFile} has no index. Every search will scan it.");
        }
    }

    private async Task CompactAsync()
    {
        var (checkpoint, due) = (State.Manifest.Checkpoint, State.Segments.Where(s => s.IsWasteful).Select(s => s.Entry.RowFile).ToList());
        var (seals, isAlone) = (_seals, !Running.Contains(Act.Flush));
        if (!await RunAsync(Act.Compact, _node.CompactAsync))
        {
            return;
        }

        isAlone &= seals == _seals;
        if (State.Segments.FirstOrDefault(s => s.IsWasteful && (isAlone || due.Contains(s.Entry.RowFile))) is { } left)
        {
            Expect(Rules.Compaction, $"After the compaction, {left.Live.Count} of the {left.Rows.Count} rows of {left.Entry.RowFile} are "
                + "live. Every search and every restart still pays for the whole file.");
        }

        var count = State.Segments.Count(segment => segment.Rows.Any(row => row.Timestamp <= checkpoint));
        Expect(Rules.Compaction, count <= SegmentsMax ? null
            : $"After the compaction, every search must still visit {count} sealed segments. The limit is {SegmentsMax}.");
    }

    private async Task CollectAsync()
    {
        var (jobs, due) = (_jobs, Running.Count > 0 ? [] : State.Files.Keys.Except(State.Manifest.Files).ToList());
        if (await RunAsync(Act.Collect, _node.CollectGarbageAsync) && jobs == _jobs && due.Find(State.Files.ContainsKey) is { } left)
        {
            Expect("F4", $"No other job is running and {left} is not in the manifest, but the garbage collection has left it.");
        }
    }

    /// <summary>The story shows what undone work costs, instead of stopping at the job that left it undone.</summary>
    private void Expect(string rule, string? undone)
    {
        if (undone is not null && !World.IsStory)
        {
            World.Fail(rule, undone);
        }
    }

    private Task TruncateAsync(long timestamp)
    {
        State.Truncated = Math.Max(State.Truncated, timestamp);
        World.Trace.Add("data node", $"truncates the log up to t{timestamp}");
        if (timestamp > State.Manifest.Checkpoint)
        {
            World.Fail("S3", $"The checkpoint is only t{State.Manifest.Checkpoint}. A crash now would lose the changes above it.");
        }

        return Task.CompletedTask;
    }

    private sealed record Build(int Job, int Faults, string Indexes, long Version);
}
